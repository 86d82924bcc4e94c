// Package access has the commands for logins, users, teams and secrets.
// Package cli puts them into the tree of commands.
package access
