// Package starter runs inside the members of gangs and in batch scripts.
//
// It owns the variables that only the task's own node can tell, and the way in which members run
// commands in each other for mpirun and srun. Only holders of the attempt's key can ask for a
// command or answer for one. It must not write that key anywhere, or put it into a variable, which
// mpirun would pass on in the clear.
package starter
