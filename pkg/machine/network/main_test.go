package network

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"go.uber.org/goleak"
)

// The first thread represents the process in /proc and must stay in its namespace, so
// no other goroutine may run on it.
func init() { runtime.LockOSThread() }

// TestMain runs the tests in a network namespace of their own if they run as root,
// because they must not change the machine's.
func TestMain(m *testing.M) {
	if os.Getenv("DCOS_TEST_OWN_NETWORK") == "" && os.Geteuid() == 0 {
		cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
		cmd.Env = append(os.Environ(), "DCOS_TEST_OWN_NETWORK=1")
		cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
		runtime.LockOSThread()
		err := cmd.Run()
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	goleak.VerifyTestMain(m)
}
