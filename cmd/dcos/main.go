// Command dcos turns a set of Linux machines into one computer.
package main

import (
	"os"

	"github.com/dcos-go/dcos/pkg/cli"
)

func main() {
	runHelper()
	os.Exit(cli.Main())
}
