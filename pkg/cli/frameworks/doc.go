// Package frameworks has the commands for Mesos frameworks.
// Package cli puts them into the tree of commands.
package frameworks
