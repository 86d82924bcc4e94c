// Package batch is what the command line, masters and agents agree on for gangs and batch scripts.
//
// It owns the names of the files that such a task gets, and reads what is written for Slurm: the
// #SBATCH lines of a script, the arguments of srun, and the patterns of file names. Whatever it
// does not understand becomes a warning or an error. It has no effects.
package batch

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Paths in the sandbox. Starter, Rsh and Srun are the agent's program, which acts by its name.
const (
	Dir = ".dcos"
	Bin = Dir + "/bin"
	// Starter runs before the task's command. Its first argument is OwnShm or "", and the command follows.
	Starter = Bin + "/dcos-start"
	Rsh     = Bin + "/dcos-rsh"
	Srun    = Bin + "/srun"
	// Key is the secret that the members of one attempt share.
	Key = Dir + "/key"
	// Hosts and HydraHosts list the members and their slots, for Open MPI and for MPICH.
	Hosts      = Dir + "/hosts"
	HydraHosts = Dir + "/hosts.hydra"
	// Scripts begins the first argument of a run that is a batch script, and the path of its file.
	Scripts = Dir + "/script/"
)

// OwnShm tells the Starter that /dev/shm ends with the task.
const OwnShm = "own-shm"

// Variables for the Starter.
const (
	// PeersVariable lists HOST:PORT of the members that run commands for each other.
	PeersVariable = "DCOS_PEERS"
	// These have the values of sbatch's --output, --error and --chdir.
	OutputVariable = "SBATCH_OUTPUT"
	ErrorVariable  = "SBATCH_ERROR"
	DirVariable    = "SBATCH_CHDIR"
	// TimeVariable has the --time of each element of an array, as a Go duration.
	TimeVariable = "DCOS_ELEMENT_TIME"
	// NumbersVariable has Options.Numbers.
	NumbersVariable = "SBATCH_ARRAY_INX"
)

// TasksVariable tells masters the number of a script's tasks. SLURM_NTASKS is set only if the script
// names one: libraries take it to mean that srun has started all their processes.
const TasksVariable = "DCOS_SCRIPT_TASKS"

// Share returns how many of some tasks run on one of some nodes. The first nodes take the remainder.
func Share(tasks, nodes, node int) int { return (tasks + nodes - 1 - node) / nodes }

// FileName fills in a pattern of sbatch, such as "%x-%4a.out". value returns the text for a
// letter, and false if it stands for nothing.
func FileName(pattern string, value func(letter byte) (string, bool)) string {
	if strings.Contains(pattern, `\`) {
		return strings.ReplaceAll(pattern, `\`, "")
	}
	return regexp.MustCompile(`%%|%[0-9]{0,2}[A-Za-z]`).ReplaceAllStringFunc(pattern, func(symbol string) string {
		last := len(symbol) - 1
		if symbol == "%%" {
			return "%"
		}
		text, known := value(symbol[last])
		if !known {
			return symbol
		}
		width, _ := strconv.Atoi(symbol[1:last]) // most have none
		if n, err := strconv.ParseUint(text, 10, 32); err == nil && width > 0 {
			return fmt.Sprintf("%0*d", width, n)
		}
		return text
	})
}
