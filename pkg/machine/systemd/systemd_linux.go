// Package systemd tells systemd how this process is doing (see sd_notify(3)). Without systemd it
// does nothing, and failures are ignored. It never changes units: package installer does.
package systemd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"time"
)

// socket is the address at which systemd listens, or "".
var socket = sync.OnceValue(func() string {
	addr := os.Getenv("NOTIFY_SOCKET")
	_ = os.Unsetenv("NOTIFY_SOCKET") // tasks must not inherit it
	if strings.HasPrefix(addr, "@") {
		addr = "\x00" + addr[1:]
	}
	return addr
})

// Supervised reports whether systemd has started this process. Call it before the first child
// starts, which could otherwise speak for this process.
func Supervised() bool { return socket() != "" }

func send(lines ...string) {
	if socket() == "" {
		return
	}
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: socket(), Net: "unixgram"})
	if err != nil {
		return
	}
	_, _ = c.Write([]byte(strings.Join(lines, "\n")))
	_ = c.Close()
}

// Status sets the line that `systemctl status` shows and that install waits
// for.
func Status(text string) {
	send("STATUS=" + strings.ReplaceAll(text, "\n", "; ")) // a newline ends the field
}

// Ready reports that the process has started. Its health is reported by Status.
func Ready() { send("READY=1") }

// Stopping reports that the process has begun to end.
func Stopping() { send("STOPPING=1") }

// Extend asks for more time to end.
func Extend(d time.Duration) { send(fmt.Sprint("EXTEND_TIMEOUT_USEC=", d.Microseconds())) }

// hungAfter is how long the process may stand still before systemd starts it again.
const hungAfter = 2 * time.Minute

// FeedWatchdog turns systemd's watchdog on for this process alone. In the unit, it would also apply
// to the older binary that a rollback brings back, which does not feed it.
func FeedWatchdog(ctx context.Context) error {
	send(fmt.Sprint("WATCHDOG_USEC=", hungAfter.Microseconds()))
	for tick := time.Tick(hungAfter / 6); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
			send("WATCHDOG=1")
		}
	}
}

// permanent marks an error that the next start would run into again.
type permanent struct{ error }

// Unwrap returns the marked error.
func (p permanent) Unwrap() error { return p.error }

// Permanent marks an error after which it is pointless to start the process again.
func Permanent(err error) error { return permanent{err} }

// IsPermanent reports whether err has that mark.
func IsPermanent(err error) bool { return errors.As(err, new(permanent)) }
