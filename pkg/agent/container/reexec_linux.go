package container

import (
	"os"
	"syscall"

	_ "github.com/opencontainers/cgroups/devices" // device rules need it linked
	"github.com/opencontainers/runc/libcontainer"
	_ "github.com/opencontainers/runc/libcontainer/nsenter" // enters namespaces before the Go runtime starts
)

// The words in argv[1] with which this binary is executed again to start a
// container.
const (
	initWord   = "init" // libcontainer's own
	helperWord = "shim-image"
)

// init takes over processes that help to start a container. They never reach
// main: initializing all packages of the program takes longer than their work.
func init() {
	if len(os.Args) < 2 {
		return
	}
	switch os.Args[1] {
	case initWord:
		if os.Getenv("_LIBCONTAINER_INITPIPE") != "" { // otherwise it is the user's `dcos init`
			awaitFilter()
			libcontainer.Init()
		}
	case freezeWord:
		syscall.Exit(runFreezer(freezer(os.Args[len(os.Args)-1])))
	case helperWord:
		syscall.Exit(runImageHelper(os.Args[2:])) // os.Exit waits for a second under the race detector
	}
}
