package balancer

import (
	"errors"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// bearSilence makes the kernel end a connection whose other side has not answered for so long.
// A peer that does not read what waits for it counts as silent too.
func bearSilence(c *net.TCPConn, limit time.Duration) {
	// These calls fail only if the connection has ended, which its user finds out.
	_ = c.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: limit / 2, Interval: limit / 5, Count: 3})
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
		})
	}
}

// isQuiet reports whether an idle connection is open and has nothing to read. Bytes that wait
// there would be taken for the answer to the next request.
func isQuiet(raw syscall.RawConn) (quiet bool) {
	_ = raw.Control(func(fd uintptr) { // a closed one is not quiet
		var b [1]byte
		_, err := unix.Read(int(fd), b[:])
		quiet = errors.Is(err, unix.EAGAIN)
	})
	return quiet
}
