//go:build !linux

package main

// runHelper does nothing: tasks, which the helpers serve, need Linux.
func runHelper() {}
