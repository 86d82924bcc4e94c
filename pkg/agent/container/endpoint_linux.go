package container

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// An endpoint is a socket on which the agent listens for one task. It lies on the loopback
// of the task's network, at an address of its own that the run directory records. In a
// network of the task's own nobody else can reach it. On the machine's network every
// connection is traced to its process.

const endpointFile = "endpoint" // in a run directory

// No service is registered for these ports. They are privileged, so that no other task can
// take an endpoint's place while the agent restarts.
const firstEndpointPort, endpointPorts = 1002, 6

// endpoint is the endpoint of a task that is being started.
type endpoint struct {
	env      func(netip.AddrPort) map[string]string
	addr     netip.AddrPort
	listener net.Listener
}

// StartServed is Start for a task with an endpoint, which listens before the program runs.
// env returns the variables that tell the task its address. The listener accepts only the
// task's own connections, and the caller must close it.
func (r *Runtime) StartServed(ctx context.Context, s dcos.Spec, env func(netip.AddrPort) map[string]string) (int, net.Listener, error) {
	e := &endpoint{env: env}
	pid, err := r.startTask(ctx, s, e)
	if err != nil {
		if e.listener != nil {
			e.listener.Close()
		}
		return 0, nil, err
	}
	return pid, r.guard(s.Task, e.listener), nil
}

// Listen opens the endpoint of a running task that an earlier process has started.
func (r *Runtime) Listen(ctx context.Context, id dcos.TaskID) (net.Listener, error) {
	e := &endpoint{}
	if err := r.reopen(ctx, id, e); err != nil {
		return nil, fmt.Errorf("endpoint of %s: %w", id, err)
	}
	return r.guard(id, e.listener), nil
}

func (r *Runtime) reopen(ctx context.Context, id dcos.TaskID, e *endpoint) error {
	text, err := os.ReadFile(filepath.Join(r.taskDir(id), endpointFile))
	if err != nil {
		return err
	}
	if e.addr, err = netip.ParseAddrPort(string(text)); err != nil {
		return err
	}
	path, err := r.NetworkNamespace(id)
	if err != nil {
		return err
	}
	if path == "" {
		return e.listen(ctx)
	}
	ns, err := os.Open(path)
	if err != nil {
		return err
	}
	defer ns.Close()
	_, err = startIn(func() error { return enterNamespaces([]*os.File{ns}) }, func() (int, error) { return 0, e.listen(ctx) })
	return err
}

// prepare chooses and records the address, and returns the task's environment with it. On
// the machine's network it listens, too. A nil endpoint changes nothing.
func (e *endpoint) prepare(ctx context.Context, dir string, s dcos.Spec) ([]string, error) {
	if e == nil {
		return s.Env, nil
	}
	//nolint:gosec // the address is no secret
	ip := netip.AddrFrom4([4]byte{127, 51, byte(rand.IntN(256)), byte(1 + rand.IntN(254))})
	e.addr = netip.AddrPortFrom(ip, firstEndpointPort)
	if s.Bridge == nil {
		if err := e.listenOnFreePort(ctx, ip); err != nil {
			return nil, fmt.Errorf("open the task's endpoint: %w", err)
		}
	}
	return withEnv(slices.Clone(s.Env), e.env(e.addr)), replaceFile(filepath.Join(dir, endpointFile), []byte(e.addr.String()))
}

func (e *endpoint) listenOnFreePort(ctx context.Context, ip netip.Addr) (err error) {
	for i := range uint16(endpointPorts) {
		e.addr = netip.AddrPortFrom(ip, firstEndpointPort+i)
		if err = e.listen(ctx); !errors.Is(err, unix.EADDRINUSE) {
			break
		}
	}
	if errors.Is(err, unix.EACCES) { // without root, tasks are not protected from each other anyway
		e.addr = netip.AddrPortFrom(ip, 0)
		if err = e.listen(ctx); err == nil {
			e.addr, err = netip.ParseAddrPort(e.listener.Addr().String())
		}
	}
	return err
}

// listen listens in the network of the calling thread, unless e is nil or listens already.
func (e *endpoint) listen(ctx context.Context) (err error) {
	if e == nil || e.listener != nil {
		return nil
	}
	var c net.ListenConfig
	c.SetMultipathTCP(false)
	e.listener, err = c.Listen(ctx, "tcp4", e.addr.String())
	return err
}

// guard returns a listener that accepts only the connections of a task.
func (r *Runtime) guard(id dcos.TaskID, l net.Listener) net.Listener {
	if r.Address(id) != "" {
		return l
	}
	return guarded{l, r, id}
}

type guarded struct {
	net.Listener
	runtime *Runtime
	task    dcos.TaskID
}

const strangerAnswer = "HTTP/1.1 403 Forbidden\r\nConnection: close\r\n\r\nThis endpoint answers only the executor that it belongs to.\n"

// Accept implements net.Listener.
func (g guarded) Accept() (net.Conn, error) {
	for {
		c, err := g.Listener.Accept()
		if err != nil {
			return nil, err
		}
		own, err := g.runtime.madeBy(g.task, c.RemoteAddr(), c.LocalAddr())
		if own {
			return c, nil
		}
		if err != nil {
			g.runtime.log.Warn("a connection to an executor's endpoint is refused, because its origin is unknown", "task", g.task, "why", err)
		}
		_, _ = c.Write([]byte(strangerAnswer)) // fits into the socket's buffer; a courtesy to people who try
		c.Close()
	}
}
