// Package scheduling has the commands for scaling, sizes, roles and rebalancing.
// Package cli puts them into the tree of commands.
package scheduling
