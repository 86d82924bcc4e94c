package starter

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// killWait is how long a process may take to end after its caller has gone, as in Slurm.
const killWait = 30 * time.Second

// untilStopped returns a context that ends when this process is asked to.
func untilStopped() (context.Context, func()) {
	return signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
}

// serve runs commands for the other members until the task is stopped.
func (g gang) serve() (int, error) {
	ctx, done := untilStopped()
	defer done()
	_, port, _ := net.SplitHostPort(g.peers[g.rank]) // the launch wrote it
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", ":"+port)
	if err == nil {
		err = g.serveOn(ctx, l)
	}
	return 128 + int(syscall.SIGTERM), err
}

// serveOn passes the end of ctx on to its processes, and returns when they have ended.
func (g gang) serveOn(ctx context.Context, l net.Listener) error {
	config, err := g.secure()
	if err != nil {
		return err
	}
	var stops sync.Map // by the ids of commands
	mux := http.NewServeMux()
	mux.HandleFunc("POST /run", func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		if !query.Has("arg") {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		own, stop := context.WithCancel(ctx)
		defer stop()
		stops.Store(query.Get("id"), stop)
		defer stops.Delete(query.Get("id"))
		_ = http.NewResponseController(w).Flush() // the caller may stop it from now on
		mu := new(sync.Mutex)
		p := process{query["arg"], inMember(query["env"], os.Environ()), query.Get("dir"), r.Body, frames{mu, w, frameOutput}, frames{mu, w, frameErrors}}
		if _, err := os.Stat(p.dir); err != nil {
			p.dir = ""
		}
		_ = frames{mu, w, frameExit}.send(p.run(own, r.Context().Done()), nil) // the caller may be gone
	})
	mux.HandleFunc("POST /stop", func(_ http.ResponseWriter, r *http.Request) {
		value, _ := stops.Load(r.URL.Query().Get("id"))
		if stop, runs := value.(context.CancelFunc); runs {
			stop()
		}
	})
	s := &http.Server{
		Handler: mux, TLSConfig: config, Protocols: onlyHTTP2(), ReadHeaderTimeout: time.Minute,
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), // strangers must not write to the task's log
	}
	failed := make(chan error, 1)
	go func() { failed <- s.ServeTLS(l, "", "") }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return s.Shutdown(context.WithoutCancel(ctx)) // the agent ends the grace period
	}
}

// ownVariable lists the variables that describe a member, as they were at its start.
const ownVariable = "DCOS_MEMBER_VARIABLES"

func describes(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return strings.HasPrefix(name, "MESOS_") || strings.HasSuffix(name, "_VISIBLE_DEVICES") || slices.Contains(strings.Fields(`HOST HOSTNAME HOME PORT PORT0 PORTS
		DCOS_BINARY DCOS_RANK DCOS_ARRAY_INDEX NODE_RANK PET_NODE_RANK GLOO_SOCKET_IFNAME NCCL_SOCKET_IFNAME SLURM_NODEID SLURMD_NODENAME`), name)
}

// ownList returns the value of ownVariable.
func ownList(env []string) string {
	return url.Values{"v": slices.DeleteFunc(env, func(v string) bool { return !describes(v) })}.Encode()
}

// inMember returns a caller's variables, with this member's own in place of those that describe a
// member. One that the caller has changed comes last, and so counts.
func inMember(callers, own []string) []string {
	var atStart url.Values
	callers = slices.DeleteFunc(callers, func(v string) bool {
		list, found := strings.CutPrefix(v, ownVariable+"=")
		if found {
			atStart, _ = url.ParseQuery(list) // ownList wrote it
		}
		return found
	})
	own = slices.DeleteFunc(own, func(v string) bool { return !describes(v) && !strings.HasPrefix(v, ownVariable+"=") })
	// Shells set HOSTNAME by themselves.
	return append(own, slices.DeleteFunc(callers, func(v string) bool { return slices.Contains(atStart["v"], v) || strings.HasPrefix(v, "HOSTNAME=") })...)
}

// frames writes the frames of one kind.
type frames struct {
	mu   *sync.Mutex // guards to
	to   http.ResponseWriter
	kind byte
}

// Write implements io.Writer. It drops what a caller that has gone cannot take, so that no broken
// pipe ends a process before its time.
func (f frames) Write(p []byte) (int, error) {
	_ = f.send(len(p), p)
	return len(p), nil
}

func (f frames) send(number int, p []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, err := f.to.Write(append(binary.BigEndian.AppendUint32([]byte{f.kind}, uint32(number)), p...)); err != nil {
		return err
	}
	return http.NewResponseController(f.to).Flush()
}

// process is a command with its surroundings.
type process struct {
	args, env      []string
	dir            string
	input          io.Reader
	output, errors io.Writer
}

// run runs the process here, and returns its exit code as a shell would. Its group gets SIGTERM
// when ctx ends. If the caller is gone first, it gets that too, and SIGKILL later.
func (p process) run(ctx context.Context, gone <-chan struct{}) int {
	// env finds the program by the caller's PATH. A shell would drop the functions that bash exports.
	cmd := exec.CommandContext(context.WithoutCancel(ctx), "env", p.args...)
	if len(p.args) > 0 && strings.Contains(p.args[0], "=") { // env would take such a program for a variable
		cmd = exec.CommandContext(context.WithoutCancel(ctx), "/bin/sh", append([]string{"-c", `exec "$@"`, "sh"}, p.args...)...)
	}
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = p.env, p.dir, p.output, p.errors
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		fmt.Fprintf(p.errors, "dcos: start %s: %v\n", p.args[0], err)
		return exitNoProgram
	}
	go pour(input, p.input)
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // its state tells how it has ended
		close(ended)
	}()
	var late <-chan time.Time
	for asked := ctx.Done(); ; {
		sig := syscall.SIGTERM
		select {
		case <-ended:
			if status, _ := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signaled() {
				return 128 + int(status.Signal())
			}
			return cmd.ProcessState.ExitCode()
		case <-gone:
			late = time.After(killWait)
		case <-asked:
		case <-late:
			sig = syscall.SIGKILL
		}
		asked, gone = nil, nil
		_ = syscall.Kill(-cmd.Process.Pid, sig) // it may have ended
	}
}

// pour copies input until either side ends.
func pour(to io.WriteCloser, from io.Reader) {
	_, _ = io.Copy(to, from) // a process need not read it
	to.Close()
}
