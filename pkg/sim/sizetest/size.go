// Package sizetest lets a test be small in the short run and large under the build tag proof.
// Both runs must make the same checks. Only tests may import it.
package sizetest

// Pick returns full under the build tag proof, and short without it.
func Pick[T any](short, full T) T {
	if proof {
		return full
	}
	return short
}
