// Package workloads has the commands for apps, jobs, services and their tasks.
// Package cli puts them into the tree of commands.
package workloads
