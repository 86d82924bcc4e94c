package pause

import (
	"os"
	"syscall"
)

// fileIn returns the file in a socket's control message, or nil.
func fileIn(control []byte) *os.File {
	all, err := syscall.ParseSocketControlMessage(control)
	if err != nil || len(all) == 0 {
		return nil
	}
	fds, err := syscall.ParseUnixRights(&all[0])
	if err != nil || len(fds) == 0 {
		return nil
	}
	return os.NewFile(uintptr(fds[0]), "scratch file")
}
