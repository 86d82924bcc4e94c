// Package data has the commands for volumes and backups.
// Package cli puts them into the tree of commands.
package data
