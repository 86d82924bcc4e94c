// Package traffic has the commands for routes, certificates and networks.
// Package cli puts them into the tree of commands.
package traffic
