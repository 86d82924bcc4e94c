package edge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Each process has two files in the directory. Its record is named by a number and the
// binary. The process keeps it locked, so the kernel says whether it lives and what its pid
// is. The other is its socket.
const socketSuffix = ".socket"

const (
	callTimeout = 5 * time.Second
	stopTimeout = 5 * time.Second
)

// topic is the topic under which a process keeps its table.
var topic = table.OfGroup("")

// process is the agent's view of a running edge.
type process struct {
	record  string // the path
	number  int
	binary  string
	pid     int  // 0 unless this agent has started it
	retired bool // it serves only the connections that it has
	strikes int  // calls in a row that have failed

	conn    *net.UnixConn // nil if there is none
	items   table.Items   // what it has got on conn
	version int           // that of items, or 0
	sockets []netip.AddrPort
	hasBell bool
}

// findProcesses returns the processes that have records in a directory, the oldest first.
func findProcesses(dir string) ([]*process, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all []*process
	for _, e := range entries {
		number, binary, _ := strings.Cut(e.Name(), "-")
		if n, err := strconv.Atoi(number); err == nil && e.Type().IsRegular() {
			all = append(all, &process{record: filepath.Join(dir, e.Name()), number: n, binary: binary})
		}
	}
	slices.SortFunc(all, func(a, b *process) int { return cmp.Compare(a.number, b.number) })
	return all, nil
}

// identify returns a name for the content of a binary. No other file can have it while a
// process runs this one.
func identify(binary string) (string, error) {
	var st unix.Stat_t
	if err := unix.Stat(binary, &st); err != nil {
		return "", &fs.PathError{Op: "stat", Path: binary, Err: err}
	}
	return fmt.Sprintf("%x-%x", st.Dev, st.Ino), nil
}

// atSocket calls f with a path of the process' socket that is short enough for an address.
func (p *process) atSocket(f func(path string) error) error {
	dir, err := os.Open(filepath.Dir(p.record))
	if err != nil {
		return err
	}
	defer dir.Close()
	return f(fmt.Sprintf("/proc/self/fd/%d/%s%s", dir.Fd(), filepath.Base(p.record), socketSuffix))
}

// start starts the process. It can be called at once.
func (p *process) start(binary string) error {
	if err := os.MkdirAll(filepath.Dir(p.record), 0o700); err != nil {
		return err
	}
	record, err := os.OpenFile(p.record, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer record.Close()
	control, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer closeAll(control)
	if err := p.atSocket(func(path string) error { return unix.Bind(control, &unix.SockaddrUnix{Name: path}) }); err != nil {
		return err
	}
	if err := unix.Listen(control, 16); err != nil {
		return err
	}
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer null.Close()
	done := make(chan error)
	go func() { // its thread ends with it, since the flag cannot be taken back
		runtime.LockOSThread()
		err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
		if err == nil {
			p.pid, err = syscall.ForkExec(binary, []string{"dcos", ChildWord}, &syscall.ProcAttr{
				Dir: "/", Sys: &syscall.SysProcAttr{Setsid: true},
				Files: []uintptr{null.Fd(), null.Fd(), record.Fd(), uintptr(control)},
			})
		}
		done <- err
	}()
	return <-done
}

// holder returns the pid of the process, or 0 if it does not hold its lock.
func (p *process) holder() int {
	f, err := os.Open(p.record)
	if err != nil {
		return 0
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_RDLCK}
	if unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock) != nil || lock.Type == unix.F_UNLCK {
		return 0
	}
	return max(0, int(lock.Pid))
}

// remove kills the process if it lives, and removes its files. It returns what the process
// has written, which is nothing unless it has crashed.
func (p *process) remove(ctx context.Context) (lastWords string, err error) {
	p.hangUp()
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	if pid := cmp.Or(p.pid, p.holder()); pid != 0 {
		_ = unix.Kill(pid, unix.SIGKILL) // it may have ended
		for {
			// If it is a child, its ports are free once it is reaped. If not, the lock must do.
			if done, err := unix.Wait4(pid, nil, unix.WNOHANG, nil); done == pid || err != nil && p.holder() == 0 {
				break
			}
			if !sleep.For(ctx, time.Millisecond) {
				return "", fmt.Errorf("the edge's process %d does not end: %w", pid, ctx.Err())
			}
		}
		p.pid = 0
	}
	if f, err := os.Open(p.record); err == nil {
		text, _ := io.ReadAll(io.LimitReader(f, 2<<10)) // as much as there is
		lastWords = strings.TrimSpace(string(text))
		f.Close()
	}
	return lastWords, errors.Join(os.RemoveAll(p.record+socketSuffix), os.RemoveAll(p.record))
}

func (p *process) hangUp() {
	if p.conn != nil {
		p.conn.Close()
	}
	p.conn, p.items, p.version, p.sockets, p.hasBell = nil, nil, 0, nil, false
}

// errEnded says that nobody listens at the socket of a process.
var errEnded = errors.New("its process has ended")

// connect connects to the process unless that is done, and adds its sockets to held.
func (p *process) connect(ctx context.Context, held sockets) error {
	if p.conn != nil {
		return nil
	}
	err := p.atSocket(func(path string) (err error) {
		p.conn, err = new(net.Dialer).DialUnix(ctx, "unix", nil, &net.UnixAddr{Name: path, Net: "unix"})
		return err
	})
	if errors.Is(err, unix.ECONNREFUSED) || errors.Is(err, fs.ErrNotExist) {
		return errEnded
	}
	if err != nil {
		return err
	}
	_, err = p.talk(ctx, held, func() error { return nil })
	return err
}

// tell gives the process what it lacks of a table, the sockets to keep and the bell, and an order.
func (p *process) tell(ctx context.Context, items table.Items, version int, held sockets, bell int, o order) (*report, error) {
	return p.talk(ctx, held, func() error {
		if !p.hasBell && bell != noFile {
			if err := send(p.conn, message{Bell: true}, bell); err != nil {
				return err
			}
			p.hasBell = true
		}
		if p.version != version {
			for _, part := range difference(p.items, items) {
				if err := send(p.conn, message{Update: part}, noFile); err != nil {
					return err
				}
			}
		}
		for _, at := range o.Keep {
			if !slices.Contains(p.sockets, at) {
				if err := send(p.conn, message{Socket: &at}, held[at]); err != nil {
					return err
				}
			}
		}
		p.items, p.version, p.sockets = items, version, o.Keep
		return send(p.conn, message{Order: &o}, noFile)
	})
}

// talk calls say and reads up to the next report. After an error there is no connection.
func (p *process) talk(ctx context.Context, held sockets, say func() error) (*report, error) {
	conn := p.conn
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	err := conn.SetDeadline(time.Now().Add(callTimeout))
	if err == nil {
		err = say()
	}
	for err == nil {
		var m message
		var file int
		switch m, file, err = receive(conn); {
		case err != nil:
		case m.Socket != nil:
			held.adopt(*m.Socket, file)
			p.sockets = append(p.sockets, *m.Socket)
		case m.Bell: // only agents have one
			closeAll(file)
		case m.Report != nil:
			p.retired = m.Report.Retired
			return m.Report, nil
		}
	}
	p.hangUp()
	return nil, err
}

// difference returns the encoded updates that turn one table into another.
func difference(old, now table.Items) [][]byte {
	change := table.Change{Topic: topic, Whole: old == nil}
	for key := range old {
		if now[key] == nil {
			change.Drop = append(change.Drop, key)
		}
	}
	var put [][]byte
	for key, it := range now {
		if old[key] != it {
			put = append(put, table.Encode(it))
		}
	}
	return table.Parts(change, put)
}
