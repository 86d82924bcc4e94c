// Package capacity has the commands for pools, prices and reports.
// Package cli puts them into the tree of commands.
package capacity
