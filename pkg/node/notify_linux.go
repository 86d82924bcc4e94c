package node

import (
	"net"
	"os"
	"strings"
	"sync"
)

// notifier reports the state of the process to systemd (see sd_notify(3)).
// Without systemd it does nothing. Failures are ignored.
type notifier struct{ addr string }

// newNotifier returns the notifier of this process.
var newNotifier = sync.OnceValue(func() notifier {
	addr := os.Getenv("NOTIFY_SOCKET")
	_ = os.Unsetenv("NOTIFY_SOCKET") // tasks must not inherit it
	if strings.HasPrefix(addr, "@") {
		addr = "\x00" + addr[1:]
	}
	return notifier{addr}
})

func (n notifier) send(lines ...string) {
	if n.addr == "" {
		return
	}
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: n.addr, Net: "unixgram"})
	if err != nil {
		return
	}
	_, _ = c.Write([]byte(strings.Join(lines, "\n")))
	_ = c.Close()
}

// status sets the line that `systemctl status` shows and that install waits
// for.
func (n notifier) status(text string) {
	n.send("STATUS=" + strings.ReplaceAll(text, "\n", "; ")) // a newline ends the field
}

// ready reports that the process has started. Its health is reported by status.
func (n notifier) ready() { n.send("READY=1") }

func (n notifier) stopping() { n.send("STOPPING=1") }
