// Package cli implements the dcos command line: commands, flags, tables, prompts
// and exit codes.
//
// Data goes to standard output, everything else to standard error. --json prints
// what the API returned. Errors tell the user what to do next. The package makes
// no decisions about the cluster: it calls the API like any other client, or
// passes a configuration to pkg/node.
package cli
