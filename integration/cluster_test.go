package integration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/images"
	"github.com/dcos-go/dcos/pkg/client"
)

// setupLimit is the time limit for each step of creating a cluster. It is
// generous, since a loaded CI machine is many times slower than an idle one.
const setupLimit = 3 * time.Minute

// builtBinary returns a copy of bin/dcos made at the first call, so that a
// concurrent build does not mix two versions in one cluster.
var builtBinary = sync.OnceValues(func() (string, error) {
	built := os.Getenv("DCOS_TEST_BINARY") // to test another build
	if built == "" {
		built = "../bin/dcos"
	}
	if _, err := os.Stat(built); err != nil {
		return "", fmt.Errorf("the tests need the built binary: run `make build` first: %w", err)
	}
	dir, err := os.MkdirTemp("", "dcos-test-binary-")
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "dcos")
	return path, copyProgram(built, path)
})

// copyProgram leaves the writing to another process. One that a parallel test forks from this
// one would hold the file open, and the kernel would refuse to execute it (ETXTBSY).
func copyProgram(from, to string) error {
	if out, err := exec.Command("cp", "-f", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("copy %s: %w: %s", from, err, out)
	}
	return os.Chmod(to, 0o755)
}

// cluster is a cluster on test hosts, set up with `dcos install`.
type cluster struct {
	net      *hosts.Net
	site     *hosts.Site // of new hosts, or nil
	registry *images.Registry
	masters  []*hosts.Host
	agents   []*hosts.Host
	joinArgs map[string][]string // by role, the arguments of `dcos install`
	ca       []byte
	http     *http.Client
	token    string // the first admin's
	nodes    map[string]*hosts.Host
}

// sharing is a cluster that tests use one after the other. Each test must restore
// its initial state. After a failure the next test gets a new cluster.
type sharing struct {
	masters, agents int

	mu sync.Mutex
	c  *cluster // guarded by mu
}

var (
	shared        = sharing{masters: 3, agents: 3}
	sharedMasters = sharing{masters: 3} // without agents
)

// sharedCluster returns the shared cluster with 3 masters and 3 agents.
func sharedCluster(t *testing.T) *cluster {
	t.Helper()
	return shared.use(t)
}

func (s *sharing) use(t *testing.T) *cluster {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.c == nil {
		began := time.Now()
		c, err := openClusterOn(context.Background(), s.masters, s.agents, unprepared)
		if err != nil {
			t.Fatal(err)
		}
		s.c = c
		t.Logf("created a cluster of %d hosts in %v", s.masters+s.agents, time.Since(began).Round(time.Millisecond))
	}
	c := s.c
	t.Cleanup(func() {
		if t.Failed() {
			c.logState(t)
			if err := s.drop(); err != nil {
				t.Error(err)
			}
		}
	})
	return c
}

func (s *sharing) drop() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.c == nil {
		return nil
	}
	err := s.c.close()
	s.c = nil
	return err
}

// parallel marks a test as parallel. It is for tests that mostly wait, have their
// own cluster and do not measure time. Parallel tests run after all others, so it
// removes the shared clusters.
func parallel(t *testing.T) {
	t.Helper()
	t.Parallel()
	if err := dropShared(); err != nil {
		t.Error(err)
	}
}

func dropShared() error { return errors.Join(shared.drop(), sharedMasters.drop()) }

// newCluster creates a cluster for one test.
func newCluster(t *testing.T, masters, agents int) *cluster {
	t.Helper()
	return newClusterOn(t, masters, agents, unprepared)
}

// newClusterOn is like newCluster, but calls prepare for each host before the
// installation.
func newClusterOn(t *testing.T, masters, agents int, prepare func(context.Context, *hosts.Host) error) *cluster {
	t.Helper()
	t.TempDir() // as in hosts.NewNet
	c, err := openClusterOn(t.Context(), masters, agents, prepare)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			c.logState(t)
		}
		if err := c.close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

func unprepared(context.Context, *hosts.Host) error { return nil }

// openClusterOn boots and prepares all hosts, installs the first master, and then
// the other hosts with the commands that it printed. It waits until the cluster
// is ready.
func openClusterOn(ctx context.Context, masters, agents int, prepare func(context.Context, *hosts.Host) error) (_ *cluster, err error) {
	c := &cluster{nodes: map[string]*hosts.Host{}}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("create a cluster: %w\n%s", err, c.lastWords()), c.close())
		}
	}()
	if c.net, err = hosts.OpenNet(ctx); err != nil {
		return nil, err
	}
	if c.registry, err = images.Start(ctx, c.net.OutsideIP()+":0", "redis:7.0", "redis:7.2", "busybox:1"); err != nil {
		return nil, err
	}
	var names []string
	for i := range masters + agents {
		if i < masters {
			names = append(names, fmt.Sprintf("m%d", i+1))
		} else {
			names = append(names, fmt.Sprintf("a%d", i-masters+1))
		}
	}
	all, err := c.boot(ctx, names...)
	if err != nil {
		return nil, err
	}
	c.masters, c.agents = all[:masters], all[masters:]
	for _, h := range all {
		if err := prepare(ctx, h); err != nil {
			return nil, err
		}
	}
	out, err := install(ctx, c.masters[0], "--role", "master")
	if err != nil {
		return nil, err
	}
	if err := c.login(ctx); err != nil {
		return nil, err
	}
	if c.joinArgs, err = c.readJoinArgs(ctx, out); err != nil {
		return nil, err
	}
	var wg sync.WaitGroup
	errs := make([]error, len(all))
	for i, h := range all[1:] {
		wg.Go(func() { errs[i] = c.add(ctx, h, i+1 < masters) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return c, c.waitHealthy(ctx)
}

// boot starts hosts concurrently and copies the binary to them.
func (c *cluster) boot(ctx context.Context, names ...string) ([]*hosts.Host, error) {
	binary, err := builtBinary()
	if err != nil {
		return nil, err
	}
	all := make([]*hosts.Host, len(names))
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i, name := range names {
		wg.Go(func() {
			if all[i], errs[i] = c.net.NewHost(ctx, hosts.Options{Name: name, Site: c.site}); errs[i] == nil {
				errs[i] = all[i].Copy(binary, installer)
			}
		})
	}
	wg.Wait()
	return all, errors.Join(errs...)
}

// more boots additional hosts in the cluster's network.
func (c *cluster) more(t *testing.T, names ...string) []*hosts.Host {
	t.Helper()
	all, err := c.boot(t.Context(), names...)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// installer is the path of the binary on hosts before the installation.
const installer = "/root/dcos"

// install runs `dcos install` on a host and returns its output.
func install(ctx context.Context, h *hosts.Host, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, setupLimit)
	defer cancel()
	out, _, err := h.Run(ctx, append([]string{installer, "install"}, args...)...)
	if err != nil {
		return out, fmt.Errorf("%s: dcos install %s: %w", h.Name(), strings.Join(args, " "), err)
	}
	return out, nil
}

// readJoinArgs returns the arguments with which hosts join, by role. Those for
// agents are in the output of the first master's installation; for masters it
// requests a token.
func (c *cluster) readJoinArgs(ctx context.Context, out string) (map[string][]string, error) {
	args, err := printedJoinArgs(out)
	if err != nil || args["master"] != nil { // version 0.1 prints both
		return args, err
	}
	token, err := answer(ctx, c, func(ctx context.Context, api *client.Client) (client.JoinToken, error) {
		return api.CreateToken(ctx, "master")
	})
	if err != nil {
		return nil, err
	}
	args["master"] = parseJoinCommand(token.Command)
	return args, nil
}

// printedJoinArgs finds the join commands in the output of `dcos install`.
func printedJoinArgs(out string) (map[string][]string, error) {
	args := map[string][]string{}
	for line := range strings.Lines(out) {
		if role, command, ok := strings.Cut(line, ": "); ok {
			args[role] = parseJoinCommand(command)
		}
	}
	if args["agent"] == nil {
		return nil, fmt.Errorf("dcos install --role master printed no join command for agents:\n%s", out)
	}
	return args, nil
}

// parseJoinCommand returns the arguments of `dcos install`, including the token,
// for a command like: echo TOKEN | dcos install ARGUMENTS --token-file -.
func parseJoinCommand(line string) []string {
	before, command, ok := strings.Cut(line, "dcos install ")
	command, _, _ = strings.Cut(command, "\n")
	if !ok {
		return nil
	}
	args, piped := strings.CutSuffix(command, " --token-file -")
	if _, token, _ := strings.Cut(before, "echo "); piped {
		args += " --token " + strings.TrimSuffix(token, " | ")
	}
	return strings.Fields(args)
}

// add installs dcos on a host and joins it to the cluster.
func (c *cluster) add(ctx context.Context, h *hosts.Host, master bool) error {
	role := "agent"
	if master {
		role = "master"
	}
	args := slices.Clone(c.joinArgs[role])
	if !master {
		args = append(args, c.mirror()...)
	}
	_, err := install(ctx, h, args...)
	return err
}

// mirror returns arguments of `dcos install` that make an agent pull images from
// the test's registry.
func (c *cluster) mirror() []string {
	return []string{"--set", "image_mirrors=[" + c.registry.URL() + "]"}
}

// login reads the CA from the first master and logs in as the first admin.
func (c *cluster) login(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, setupLimit)
	defer cancel()
	account, err := c.masters[0].ReadFile("/var/lib/dcos/admin")
	if err != nil {
		return fmt.Errorf("read the first admin's password: %w", err)
	}
	words := strings.Fields(string(account))
	if len(words) != 2 {
		return errors.New("the file of the first admin does not contain a name and a password")
	}
	// The CA is not known yet, so this request cannot verify the certificate.
	first := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer first.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, apiURL(c.masters[0])+"/ca/dcos-ca.crt", nil)
	if err != nil {
		return err
	}
	answer, err := first.Do(req)
	if err != nil {
		return fmt.Errorf("read the CA: %w", err)
	}
	defer answer.Body.Close()
	if c.ca, err = io.ReadAll(io.LimitReader(answer.Body, 1<<20)); err != nil {
		return fmt.Errorf("read the CA: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(c.ca) {
		return fmt.Errorf("/ca/dcos-ca.crt responded with status %d and no certificate", answer.StatusCode)
	}
	// No proxy: it could not reach the test's network.
	c.http = &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}, TLSHandshakeTimeout: 5 * time.Second,
		DialContext: dialer.DialContext, ResponseHeaderTimeout: 60 * time.Second, IdleConnTimeout: 10 * time.Second,
	}}
	on, err := c.on(c.masters[0])
	if err != nil {
		return err
	}
	c.token, err = on.Login(ctx, words[0], words[1])
	return err
}

func apiURL(h *hosts.Host) string { return "https://" + net.JoinHostPort(h.IP(), "8443") }

// on returns a client for one master.
func (c *cluster) on(h *hosts.Host) (*client.Client, error) {
	return client.New(client.Config{URL: apiURL(h), Token: c.token, HTTP: c.http})
}

// ask calls f with one master after the other until one responds, at most for a
// minute. f must be safe to repeat. A 4xx error counts as a response.
func (c *cluster) ask(ctx context.Context, f func(ctx context.Context, api *client.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		var last error
		for _, h := range c.masters {
			if h.PID1() == 0 {
				continue
			}
			api, err := c.on(h)
			if err != nil {
				return err
			}
			one, stop := context.WithTimeout(ctx, 15*time.Second)
			last = f(one, api)
			stop()
			var refusal *client.Error
			if last == nil || errors.As(last, &refusal) && refusal.Status < 500 {
				return last
			}
		}
		if err := pause(ctx, 200*time.Millisecond); err != nil {
			return fmt.Errorf("no master responds: %w", last)
		}
	}
}

// answer is like ask for functions that return a value.
func answer[T any](ctx context.Context, c *cluster, f func(ctx context.Context, api *client.Client) (T, error)) (T, error) {
	var out T
	err := c.ask(ctx, func(ctx context.Context, api *client.Client) (err error) {
		out, err = f(ctx, api)
		return err
	})
	return out, err
}

func (c *cluster) status(ctx context.Context) (client.ClusterStatus, error) {
	return answer(ctx, c, func(ctx context.Context, api *client.Client) (client.ClusterStatus, error) { return api.Cluster(ctx) })
}

// waitHealthy waits until all masters vote and all agents are active.
func (c *cluster) waitHealthy(ctx context.Context) error {
	return until(ctx, setupLimit, func() error {
		s, err := c.status(ctx)
		if err != nil {
			return err
		}
		voters := 0
		for _, m := range s.Masters {
			if m.Voter && m.Alive {
				voters++
			}
		}
		if voters != len(c.masters) || s.Nodes["active"] != len(c.agents) || len(s.Nodes) > 1 || s.Leader == "" {
			return fmt.Errorf("%d of %d masters vote, nodes %v, want %d active, leader %q, problems %v", voters, len(c.masters), s.Nodes, len(c.agents), s.Leader, s.Problems)
		}
		return c.knowNodes(ctx)
	})
}

// knowNodes records the host of each node.
func (c *cluster) knowNodes(ctx context.Context) error {
	nodes, err := answer(ctx, c, func(ctx context.Context, api *client.Client) (client.List[client.Node], error) {
		return api.Nodes(ctx, client.Query{})
	})
	if err != nil {
		return err
	}
	for _, n := range nodes.Items {
		for _, h := range append(slices.Clone(c.agents), c.masters...) {
			if n.IP == h.IP() {
				c.nodes[n.ID] = h
			}
		}
	}
	return nil
}

// leader returns the host of the leader.
func (c *cluster) leader(ctx context.Context) (*hosts.Host, error) {
	s, err := c.status(ctx)
	if err != nil {
		return nil, err
	}
	for _, h := range c.masters {
		if s.Leader == net.JoinHostPort(h.IP(), "8443") {
			return h, nil
		}
	}
	return nil, fmt.Errorf("no master has the leader's address %q", s.Leader)
}

func (c *cluster) close() error {
	var errs []error
	if c.http != nil {
		c.http.CloseIdleConnections()
	}
	if c.registry != nil {
		errs = append(errs, c.registry.Down())
	}
	if c.net != nil {
		errs = append(errs, c.net.Close())
	}
	return errors.Join(errs...)
}

// all returns the cluster's hosts.
func (c *cluster) all() []*hosts.Host { return slices.Concat(c.masters, c.agents) }

// logState logs the state of the cluster and the ends of the journals, to explain
// a failure. It logs a single entry, so that the test's own messages are easy to
// find.
func (c *cluster) logState(t *testing.T) {
	t.Helper()
	var out strings.Builder
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	s, err := c.status(ctx)
	fmt.Fprintf(&out, "cluster: %+v, %v\n", s, err)
	nodes, err := answer(ctx, c, func(ctx context.Context, api *client.Client) (client.List[client.Node], error) {
		return api.Nodes(ctx, client.Query{})
	})
	for _, n := range nodes.Items {
		fmt.Fprintf(&out, "node %s %s %s %s since %s\n", n.ID, n.IP, n.State, n.Why, n.Since)
	}
	tasks, taskErr := c.tasks(ctx, "")
	for _, k := range tasks {
		fmt.Fprintf(&out, "task %s of %s: %s on %s, %s %s %+v\n", k.ID, k.App, k.State, k.Hostname, k.Reason, k.Message, k.Exit)
	}
	if err := errors.Join(err, taskErr); err != nil {
		fmt.Fprintln(&out, err)
	}
	t.Log(out.String() + c.lastWords())
}

// lastWords returns the end of dcos's journal on each host.
func (c *cluster) lastWords() string {
	var out strings.Builder
	for _, h := range c.all() {
		if h == nil || h.PID1() == 0 {
			continue
		}
		fmt.Fprintf(&out, "=== %s\n", h.Name())
		text, err := h.Enter("journalctl", "-u", "dcos", "-n", "60", "--no-pager", "-o", "short-precise", "--no-hostname")
		if err != nil {
			text = h.LastWords()
		}
		out.WriteString(text)
	}
	return out.String()
}

// mustDcos is like dcos, but fails the test on errors.
func (c *cluster) mustDcos(t *testing.T, args ...string) string {
	t.Helper()
	out, err := c.dcos(t, args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// restarted waits until systemd has replaced the process with pid old.
func (c *cluster) restarted(t *testing.T, h *hosts.Host, old int, limit time.Duration) {
	t.Helper()
	eventually(t, limit, "dcos on "+h.Name()+" is restarted", func() error {
		pid, err := mainPid(h)
		if err == nil && pid == old {
			err = errors.New("the old process is still running")
		}
		return err
	})
}

// replace replaces a host's binary and restarts dcos.
func replace(t *testing.T, h *hosts.Host, binary string) {
	t.Helper()
	if err := h.Copy(binary, installer); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	const script = "install -m 755 " + installer + " /usr/local/bin/dcos.new && mv /usr/local/bin/dcos.new /usr/local/bin/dcos && systemctl restart --no-block dcos"
	if out, errs, err := h.Run(ctx, "sh", "-c", script); err != nil {
		t.Fatalf("%s: replace the binary: %v %s%s", h.Name(), err, out, errs)
	}
}
