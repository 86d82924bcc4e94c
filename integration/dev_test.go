package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// lockedBuffer is a buffer that can be read while a process writes to it.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

// Write adds to the buffer.
func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

// String returns everything that was written.
func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// program is a long-running command that the test stops.
type program struct {
	cmd  *exec.Cmd
	out  *lockedBuffer
	done chan struct{}
	err  error // set before done is closed
}

// start starts a command in its own process group, so that stop can signal the
// whole group, like Ctrl-C in a terminal.
func start(t *testing.T, dir string, env []string, name string, args ...string) *program {
	t.Helper()
	p := &program{cmd: exec.Command(name, args...), out: &lockedBuffer{}, done: make(chan struct{})}
	p.cmd.Dir, p.cmd.Env = dir, env
	p.cmd.Stdout, p.cmd.Stderr = p.out, p.out
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	started := make(chan error, 1)
	onInterrupt(t, func() {
		if <-started == nil {
			_ = p.stop(syscall.SIGTERM) // it may have exited
		}
	})
	err := p.cmd.Start()
	if started <- err; err != nil {
		t.Fatalf("start %s: %v", name, err)
	}
	go func() { // ends with the process
		p.err = p.cmd.Wait()
		close(p.done)
	}()
	t.Cleanup(func() {
		select {
		case <-p.done:
		default:
			_ = p.stop(syscall.SIGKILL) // the test has already failed
		}
		if t.Failed() {
			t.Logf("output of %s %s:\n%s", name, strings.Join(args, " "), p.out)
		}
	})
	return p
}

// stop signals the process group and waits until the command has exited.
func (p *program) stop(sig syscall.Signal) error {
	if err := syscall.Kill(-p.cmd.Process.Pid, sig); err != nil {
		return fmt.Errorf("signal: %w", err)
	}
	select {
	case <-p.done:
		return p.err
	case <-time.After(patient(30 * time.Second)):
		return errors.New("the process does not exit")
	}
}

// says waits until the output matches a pattern, and returns the submatches.
func (p *program) says(t *testing.T, limit time.Duration, pattern string) []string {
	t.Helper()
	re := regexp.MustCompile(pattern)
	var found []string
	eventually(t, limit, "output matches "+pattern, func() error {
		if found = re.FindStringSubmatch(p.out.String()); found != nil {
			return nil
		}
		select {
		case <-p.done:
			if found = re.FindStringSubmatch(p.out.String()); found == nil {
				t.Fatalf("output does not match %s: the process exited (%v) with output:\n%s", pattern, p.err, p.out)
			}
			return nil
		default:
			return errors.New("not yet")
		}
	})
	return found
}

// plainEnv returns the environment without variables for the tests, since dcos
// treats every DCOS_ variable as a configuration key.
func plainEnv() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "DCOS_") })
}

// dev is a running `dcos dev`, with its own configuration of the command line.
type dev struct {
	*program
	binary  string
	env     []string
	dataDir string // "" for a temporary one
	url     string
	login   string // one-time token of the printed link
	api     *client.Client
}

var urlLine = `(http://127\.0\.0\.1:\d+)\S*[#/]login\?token=(\S+)`

// startDev starts `dcos dev` and waits until it has printed its login link.
func startDev(t *testing.T, args ...string) *dev {
	t.Helper()
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	dataDir := ""
	if i := slices.Index(args, "--data-dir"); i >= 0 && i+1 < len(args) {
		dataDir = args[i+1]
		t.Cleanup(func() { noGroups(t, dataDir) }) // after the process has exited
		onInterrupt(t, func() { noGroups(t, dataDir) })
	}
	d := &dev{dataDir: dataDir, binary: binary, env: []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "TMPDIR=" + t.TempDir()}}
	d.program = start(t, "", d.env, binary, append([]string{"dev"}, args...)...)
	t.Cleanup(func() { // killing it would leave its tasks and their cgroups
		select {
		case <-d.done:
		default:
			if err := d.stop(syscall.SIGINT); err != nil {
				t.Errorf("stop dcos dev: %v", err)
			}
		}
	})
	found := d.says(t, time.Minute, urlLine)
	d.url, d.login = found[1], found[2]
	d.api = d.admin(t)
	return d
}

// groups returns the cgroups of the node with a data directory, one in each
// hierarchy.
func groups(dataDir string) []string {
	id, err := os.ReadFile(filepath.Join(dataDir, "agent", "id"))
	if err != nil {
		return nil // there was no agent
	}
	var out []string
	for _, tree := range []string{"/sys/fs/cgroup/dcos/", "/sys/fs/cgroup/*/dcos/"} {
		found, _ := filepath.Glob(tree + strings.TrimSpace(string(id))) // fails only for a bad pattern
		out = append(out, found...)
	}
	return out
}

// groupsOfTasks returns the cgroups of the tasks on that node.
func groupsOfTasks(dataDir string) []string {
	var out []string
	for _, g := range groups(dataDir) {
		below, _ := filepath.Glob(g + "/*")
		for _, b := range below {
			if info, err := os.Stat(b); err == nil && info.IsDir() && filepath.Base(b) != ".shims" {
				out = append(out, b)
			}
		}
	}
	return out
}

// noGroups removes the cgroups of the node with a data directory, which the agent
// keeps for its next start. It kills and reports everything that is left in them.
func noGroups(t *testing.T, dataDir string) {
	t.Helper()
	leaked := groupsOfTasks(dataDir)
	for _, g := range leaked {
		t.Errorf("leaked: cgroup %s", g)
	}
	for _, g := range append(leaked, groups(dataDir)...) {
		for _, file := range []string{g + "/cgroup.procs", g + "/.shims/cgroup.procs"} {
			pids, _ := os.ReadFile(file)
			for pid := range strings.FieldsSeq(string(pids)) {
				if n, err := strconv.Atoi(pid); err == nil {
					t.Errorf("leaked: process %d in %s", n, g)
					_ = syscall.Kill(n, syscall.SIGKILL) // it may have exited
				}
			}
		}
	}
	// The test's own context is already done.
	err := until(context.Background(), 10*time.Second, func() error {
		var errs []error
		for _, g := range groups(dataDir) {
			for _, below := range append(groupsOfTasks(dataDir), filepath.Join(g, ".shims")) {
				_ = os.Remove(below) // if this fails, so does removing the parent
			}
			errs = append(errs, os.Remove(g))
		}
		return errors.Join(errs...)
	})
	if err != nil {
		t.Error(err)
	}
}

// admin returns a client with the token that `dcos dev` has stored for the command
// line.
func (d *dev) admin(t *testing.T) *client.Client {
	t.Helper()
	var token string
	eventually(t, 10*time.Second, "the command line is configured", func() error {
		files, err := filepath.Glob(filepath.Join(d.home(), ".dcos", "clusters", "*", "dcos.toml"))
		if err != nil || len(files) != 1 {
			return fmt.Errorf("%d clusters are configured, %w", len(files), errors.Join(err, errors.New("want 1")))
		}
		b, err := os.ReadFile(files[0])
		if err != nil {
			return err
		}
		m := regexp.MustCompile(`dcos_acs_token\s*=\s*["']([^"']+)`).FindStringSubmatch(string(b))
		if m == nil {
			return errors.New("no token in " + files[0])
		}
		token = m[1]
		return nil
	})
	api, err := client.New(client.Config{URL: d.url, Token: token})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(api.Close)
	return api
}

func (d *dev) home() string {
	for _, v := range d.env {
		if home, ok := strings.CutPrefix(v, "HOME="); ok {
			return home
		}
	}
	return ""
}

// run runs a dcos command against the dev cluster.
func (d *dev) run(t *testing.T, input string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, d.binary, args...)
	cmd.Env, cmd.Stdin = d.env, strings.NewReader(input)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatalf("dcos %s: %v", strings.Join(args, " "), err)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// must is like run, but fails the test if the exit code is not 0.
func (d *dev) must(t *testing.T, args ...string) string {
	t.Helper()
	out, errs, code := d.run(t, "", args...)
	if code != 0 {
		t.Fatalf("dcos %s: exit code %d\n%s%s", strings.Join(args, " "), code, out, errs)
	}
	return out
}

// send sends an HTTP request and returns status and body of the response.
func (d *dev) send(t *testing.T, method, path, token, body string) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, d.url+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	if token != "" {
		r.Header.Set("Authorization", "token="+token)
	}
	res, err := (&http.Client{Timeout: 30 * time.Second}).Do(r)
	if err != nil {
		t.Fatalf("%s %s: %v", method, path, err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
	if err != nil {
		t.Fatalf("%s %s: %v", method, path, err)
	}
	return res.StatusCode, string(b)
}

// runningTasks waits until exactly n tasks of an app are running.
func (d *dev) runningTasks(t *testing.T, app string, n int) []client.Task {
	t.Helper()
	var tasks []client.Task
	eventually(t, time.Minute, fmt.Sprintf("%d tasks of %s are running", n, app), func() error {
		l, err := d.api.Tasks(t.Context(), client.Query{Filter: "app=" + app + ",state=running"})
		if err != nil {
			return err
		}
		if tasks = l.Items; len(tasks) != n {
			return fmt.Errorf("%d are running", len(tasks))
		}
		return nil
	})
	return tasks
}

// allEnded waits until all tasks have ended and the node has cleaned up. If dev
// stops earlier, processes that it is about to kill survive.
func (d *dev) allEnded(t *testing.T) {
	t.Helper()
	eventually(t, time.Minute, "every task has ended", func() error {
		all, err := client.All(t.Context(), d.api.Tasks, client.Query{})
		for _, k := range all {
			if !ended(k) {
				err = errors.Join(err, fmt.Errorf("%s is %s", k.ID, k.State))
			}
		}
		for _, g := range groupsOfTasks(d.dataDir) {
			err = errors.Join(err, fmt.Errorf("cgroup %s still exists", g))
		}
		return err
	})
}

// page reads the web page of a task.
func page(ctx context.Context, port int) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/", port), http.NoBody)
	if err != nil {
		return "", err
	}
	res, err := (&http.Client{Timeout: 5 * time.Second}).Do(r)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
	return string(b), err
}
