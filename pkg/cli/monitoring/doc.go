// Package monitoring has the commands for status, events, alerts and `why`.
// Package cli puts them into the tree of commands.
package monitoring
