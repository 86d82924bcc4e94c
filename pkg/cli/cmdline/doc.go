// Package cmdline has what all commands share: the environment, the connection, names, tables,
// errors, exit codes and waiting. It defines no command.
package cmdline
