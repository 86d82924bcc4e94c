// Package cluster has the commands for installing, running and maintaining machines.
// Package cli puts them into the tree of commands.
package cluster
