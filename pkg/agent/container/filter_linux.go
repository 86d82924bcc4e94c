package container

// #include "shim_linux.h"
import "C"

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/opencontainers/runc/libcontainer"
	"golang.org/x/sys/unix"
)

// libcontainer would compile the seccomp profile for each container, which takes a
// quarter of its start, and accepts no compiled one. So a thread of the container's first
// process waits for the agent's program, and loads it for all threads. The helper sends
// it when the container is set up, and lets the image's program run only after the answer.

// awaitFilter starts that thread. It is written in C, because libcontainer leaves Go one
// processor and blocks it.
func awaitFilter() { C.shim_await_filter() }

// filterFor prepares a container's first process for the program in a file; "" means none.
// The result must be called, and succeed, between the container's Start and Exec.
func filterFor(p *libcontainer.Process, file string) (load func() error, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("socket for the seccomp filter: %w", err)
	}
	near, far := os.NewFile(uintptr(fds[0]), "filter"), os.NewFile(uintptr(fds[1]), "filter")
	p.ExtraFiles = []*os.File{far}
	return func() error {
		far.Close()
		defer near.Close()
		if file == "" {
			return nil
		}
		err := sendFilter(near, file)
		if errors.Is(err, io.EOF) {
			_ = p.Signal(unix.SIGKILL) // a process that is already ending keeps its status
			state, _ := p.Wait()
			err = fmt.Errorf("the container's first process ended without an answer (%v)", state)
		}
		if err != nil {
			return fmt.Errorf("load the seccomp filter: %w", err)
		}
		return nil
	}, nil
}

func sendFilter(to *os.File, file string) error {
	program, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if _, err := to.Write(program); err != nil {
		return err
	}
	var errno [1]byte
	if _, err := to.Read(errno[:]); err != nil || errno[0] == 0 {
		return err
	}
	return unix.Errno(errno[0])
}
