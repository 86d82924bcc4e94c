package container

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/network"
)

// A task's shim does not create the task's network namespaces: it is started
// inside them, and everything it starts is in them too. So nothing on disk holds
// the namespaces, and they vanish with their last process, whoever is killed.

const networkDir = ".network" // in Config.Dir; owned by package network

// openNetwork restores the networks of existing tasks and removes those that no
// task owns.
func (r *Runtime) openNetwork(c Config) error {
	switch {
	case !c.Subnet.IsValid():
		r.noNet = "it has no bridge_subnet"
		return nil
	case r.caps.CgroupVersion == 0:
		r.noNet = strings.Join(r.caps.NotEnforced, "; ")
		return nil
	}
	n, err := network.New(network.Config{
		Dir: filepath.Join(r.dir, networkDir), Agent: r.agent, Subnet: c.Subnet, Open: c.Open, Closed: c.Closed, NoOffload: c.NoOffload, PathMTU: c.PathMTU, Boot: r.boot, Log: r.log,
	})
	if err != nil {
		return err
	}
	err = n.Restore(func(key string) bool {
		_, err := os.Lstat(filepath.Join(r.dir, key))
		return err == nil
	})
	if err != nil {
		// Tasks that need no network of their own can still run.
		r.noNet = err.Error()
		r.log.Warn("tasks cannot have networks of their own on this machine", "why", err)
		return nil
	}
	r.net = n
	return nil
}

// RunNetwork keeps the firewall rules of the tasks' networks in place until ctx
// is done.
func (r *Runtime) RunNetwork(ctx context.Context) error {
	if r.net == nil {
		<-ctx.Done()
		return nil
	}
	return r.net.Run(ctx)
}

// Address returns a task's IP address on this machine's network, or "" if it has
// no network of its own.
func (r *Runtime) Address(id dcos.TaskID) string {
	if r.net == nil {
		return ""
	}
	p, ok := r.net.Lookup(filepath.Base(r.taskDir(id.Row())))
	if !ok {
		return ""
	}
	return p.IP.String()
}

// NetworkNamespace returns the path of a running task's network namespace, or "" if it has
// no network of its own.
func (r *Runtime) NetworkNamespace(id dcos.TaskID) (string, error) {
	if r.Address(id) == "" {
		return "", nil
	}
	p, err := readPids(r.taskDir(id))
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("/proc/%d/ns/net", p.task), nil
}

func (r *Runtime) unplug(key string) error {
	if r.net == nil {
		return nil
	}
	return r.net.Unplug(key)
}

// inNetwork starts a shim in the network that its task asks for.
func (r *Runtime) inNetwork(ctx context.Context, dir string, s dcos.Spec, start func() (int, error)) (int, error) {
	switch pod := s.Kind == dcos.KindPod && r.caps.Root; {
	case s.Bridge != nil:
	case pod:
		return startIn(ownIPC, start)
	default:
		return start()
	}
	p, ns, err := r.plug(ctx, filepath.Base(dir), s.Bridge, s.Process.Isolated)
	if err != nil {
		return 0, err
	}
	defer ns.Close()
	host := hostnameOf(s)
	if err := os.WriteFile(filepath.Join(dir, namesDir, "hosts"), r.hosts(host, p.IP), 0o644); err != nil {
		return 0, err
	}
	if r.names != nil {
		switch err := r.names.Serve(r.net.Gateway()); {
		case errors.Is(err, unix.EADDRINUSE): // another start would find the same
			r.log.Warn("a task cannot resolve the names of the cluster", "task", s.Task, "why", err)
		case err != nil:
			return 0, err
		default:
			if err := os.WriteFile(filepath.Join(dir, namesDir, "resolv.conf"), resolvedBy(r.net.Gateway(), s.Bridge.Networks, s.Env), 0o644); err != nil {
				return 0, err
			}
		}
	}
	return startIn(func() error {
		if s.Kind == dcos.KindPod {
			if err := ownIPC(); err != nil {
				return err
			}
		}
		return enterNetwork(ns, host)
	}, start)
}

// startIn calls start, which starts a shim, on a thread that has entered other
// namespaces.
func startIn(enter func() error, start func() (int, error)) (int, error) {
	type answer struct {
		pid int
		err error
	}
	done := make(chan answer)
	go func() { // until the answer is received
		pid, restored, err := startOnThread(enter, start)
		if restored { // otherwise the thread ends with this goroutine
			runtime.UnlockOSThread()
		}
		done <- answer{pid, err}
	}()
	a := <-done
	return a.pid, a.err
}

// threadNamespaces are the namespaces that a thread enters to start a shim in
// them.
var threadNamespaces = []string{"net", "uts", "ipc"}

// openNamespaces opens the namespaces of a process, given its directory in /proc.
func openNamespaces(proc string) ([]*os.File, error) {
	var all []*os.File
	for _, name := range threadNamespaces {
		f, err := os.Open(filepath.Join(proc, "ns", name))
		if err != nil {
			closeAll(all)
			return nil, err
		}
		all = append(all, f)
	}
	return all, nil
}

// enterNamespaces moves this thread into namespaces.
func enterNamespaces(all []*os.File) error {
	for _, f := range all {
		if err := unix.Setns(int(f.Fd()), 0); err != nil {
			return fmt.Errorf("enter %s: %w", f.Name(), err)
		}
	}
	return nil
}

// startOnThread locks the goroutine to a thread, calls enter and start on it, and
// then returns the thread to its own namespaces. restored reports whether that
// succeeded.
func startOnThread(enter func() error, start func() (int, error)) (pid int, restored bool, err error) {
	runtime.LockOSThread()
	home, err := openNamespaces("/proc/thread-self")
	if err != nil {
		return 0, true, err
	}
	defer closeAll(home)
	defer func() { restored = enterNamespaces(home) == nil }() // a failure does not affect the task
	if err := enter(); err != nil {
		return 0, true, err
	}
	pid, err = start()
	return pid, true, err
}

// enterNetwork moves this thread into a network namespace and into a new UTS
// namespace with the given host name.
func enterNetwork(ns *os.File, hostname string) error {
	if err := unix.Unshare(unix.CLONE_NEWUTS); err != nil {
		return fmt.Errorf("create UTS namespace: %w", err)
	}
	if err := unix.Sethostname([]byte(hostname)); err != nil {
		return fmt.Errorf("host name %s: %w", hostname, err)
	}
	if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter the task's network: %w", err)
	}
	return allowAllPorts()
}

// allowAllPorts lets every user in this thread's network listen on any port, and
// ping: nobody else uses the ports of a task's own network. Docker does the same.
func allowAllPorts() error {
	for name, value := range map[string]string{"ip_unprivileged_port_start": "0", "ping_group_range": "0 2147483647"} {
		if err := os.WriteFile(filepath.Join("/proc/sys/net/ipv4", name), []byte(value), 0o644); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("set up the task's network: %w", err)
		}
	}
	return nil
}

// hostnameOf returns the host name of a task with its own network. Unless the
// task asks for another one, it is derived from the instance, so all attempts at
// an instance have the same name.
func hostnameOf(s dcos.Spec) string {
	if s.Process.Hostname != "" {
		return s.Process.Hostname
	}
	name := strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-' {
			return c
		}
		return '-'
	}, strings.ToLower(dcos.InstanceOf(s.Task)))
	const most = 63
	return strings.Trim(name[max(0, len(name)-most):], "-")
}
