//go:build proof

package integration

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// strike is what happens to an operator's command at some moment.
type strike struct {
	name string
	do   func(command *os.Process)
}

// strikes returns the ways to disturb work on hosts. victim chooses one of them, and cut
// is told which one has lost its power.
func strikes(t *testing.T, victim func() *hosts.Host, cut func(*hosts.Host)) []strike {
	return []strike{
		{"Ctrl-C", func(p *os.Process) { _ = p.Signal(syscall.SIGINT) }},
		{"kill -9", func(p *os.Process) { _ = p.Kill() }},
		{"sshd dies", func(*os.Process) {
			_, _, _ = victim().Run(t.Context(), "sh", "-c", "pkill -9 sshd; systemctl restart ssh")
		}},
		{"a host crashes", func(*os.Process) {
			h := victim()
			cut(h)
			if err := errors.Join(h.PowerOff(), h.Boot(t.Context())); err != nil {
				t.Errorf("power cut: %v", err)
			}
		}},
	}
}

// screen is what a command prints. shown is closed once that contains a text.
type screen struct {
	strings.Builder
	until string
	shown chan struct{}
	once  sync.Once
}

func (s *screen) Write(b []byte) (int, error) {
	n, err := s.Builder.Write(b)
	if strings.Contains(s.String(), s.until) {
		s.once.Do(func() { close(s.shown) })
	}
	return n, err
}

// interrupted runs dcos on the desk, and strikes some time after it has printed a text. It
// returns once both have ended.
func (d *desk) interrupted(text string, after time.Duration, s strike, args ...string) {
	d.t.Helper()
	binary, err := builtBinary()
	if err != nil {
		d.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(d.t.Context(), 8*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Dir, cmd.Env = d.home, []string{"HOME=" + d.home, "PATH=" + os.Getenv("PATH")}
	out := &screen{until: text, shown: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		d.t.Fatal(err)
	}
	ended := make(chan struct{})
	var striking sync.WaitGroup
	striking.Go(func() {
		select {
		case <-out.shown:
		case <-ended:
		}
		select {
		case <-time.After(after):
			s.do(cmd.Process)
		case <-ended:
			d.t.Logf("%s: dcos had ended before", s.name)
		}
	})
	_ = cmd.Wait() // it may fail; the next run counts
	close(ended)
	striking.Wait()
	if ctx.Err() != nil {
		d.t.Fatalf("dcos %s does not end:\n%s", strings.Join(args, " "), out)
	}
	d.t.Logf("%s %v after %q:\n%s", s.name, after, text, lastLines(out.String(), 12))
}

// Whatever is killed at whatever moment of an installation, running it again completes
// it.
func TestMachineInstallationIsCompletedAfterAnyInterruption(t *testing.T) {
	parallel(t)
	all := bareHosts(t, "h1", "h2", "h3", "h4")
	d := newDesk(t, all[0])
	d.must(append([]string{"install", "init", "--user", "root"}, addresses(all)...)...)
	random := seeded(t)
	victim := func() *hosts.Host { return all[random.IntN(len(all))] }
	ways := strikes(t, victim, func(*hosts.Host) {})
	for _, i := range random.Perm(len(ways)) {
		d.interrupted("connecting", time.Duration(random.IntN(30_000))*time.Millisecond, ways[i], "install", "--hosts", "cluster.yaml", "--accept-new")
	}
	d.must("install", "--hosts", "cluster.yaml", "--accept-new")
	d.members(3, 4)
}

// seeded returns random numbers whose seed is in the log.
func seeded(t *testing.T) *rand.Rand {
	t.Helper()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 1))
}

// Whatever is killed at whatever moment of an upgrade or of the return from it, the same
// command completes it, and only the host that has lost its power has lost its tasks.
func TestMachineUpgradeSurvivesAnyInterruption(t *testing.T) {
	parallel(t)
	old := binaryOf(t, "promised", promised)
	built, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	const tasks = 12
	c := newClusterOn(t, 3, 2, func(_ context.Context, h *hosts.Host) error { return h.Copy(old, installer) })
	c.create(t, sleeper("/steady", tasks))
	running := c.running(t, time.Minute, "/steady", tasks)
	pids := c.mustPids(t, running)
	d := newDesk(t, c.masters[0])
	d.hostsFile(c)

	random := seeded(t)
	var crashed *hosts.Host
	ways := strikes(t, func() *hosts.Host { return c.all()[random.IntN(len(c.all()))] }, func(h *hosts.Host) { crashed = h })
	forth := []string{"upgrade", "--to", built, "--hosts", "cluster.yaml", "--accept-new"}
	back := []string{"upgrade", "back", "--hosts", "cluster.yaml"}
	for n, i := range random.Perm(len(ways)) {
		crashed = nil
		command, want, text := forth, built, "upgrading"
		if n%2 == 1 {
			command, want, text = back, old, "returning"
		}
		if random.IntN(4) == 0 {
			text = "connecting"
		}
		d.interrupted(text, time.Duration(random.IntN(15_000))*time.Millisecond, ways[i], command...)
		began := time.Now()
		out := d.must(command...)
		t.Logf("again: %v\n%s", time.Since(began).Round(time.Second), out)

		c.mustBeHealthy(t)
		for _, h := range c.all() {
			mustRunBinary(t, h, want)
		}
		now := c.running(t, 3*time.Minute, "/steady", tasks)
		nowPids := c.mustPids(t, now)
		for _, k := range running {
			if c.nodes[k.Node] != crashed && !slices.Equal(pids[k.ID], nowPids[k.ID]) {
				t.Errorf("task %s on %s has the processes %v, had %v", k.ID, c.nodes[k.Node].Name(), nowPids[k.ID], pids[k.ID])
			}
		}
		running, pids = now, nowPids
	}
	d.must(forth...)
	c.mustBeHealthy(t)
	for _, h := range c.all() {
		mustRunBinary(t, h, built)
		if out := mustRun(t, h, "sh", "-c", "ls -d /var/lib/dcos-* || true"); out != "" {
			t.Errorf("%s: copies of the binary are left: %s", h.Name(), out)
		}
	}
}

// mustRunBinary fails unless dcos runs a binary on a host.
func mustRunBinary(t *testing.T, h *hosts.Host, want string) {
	t.Helper()
	file, err := os.ReadFile(want)
	if err != nil {
		t.Fatal(err)
	}
	out := mustRun(t, h, "sh", "-c", "sha256sum /proc/$(systemctl show -P MainPID dcos)/exe")
	if sum := fmt.Sprintf("%x", sha256.Sum256(file)); !strings.HasPrefix(out, sum) {
		t.Errorf("%s runs %s, want %s", h.Name(), strings.TrimSpace(out), sum)
	}
}

func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// Each machine with a fault is named with its cause, and the others are installed.
func TestMachineFaultsAreNamedAndTheOthersGoOn(t *testing.T) {
	parallel(t)
	all := bareHosts(t, "h1", "h2", "h3", "h4", "h5", "h6", "h7")
	d := newDesk(t, all[0])
	d.must(append([]string{"install", "init", "--user", "root"}, addresses(all)...)...)
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	if err := all[6].Copy(binary, installer); err != nil {
		t.Fatal(err)
	}
	if _, err := install(t.Context(), all[6], "--role", "both"); err != nil {
		t.Fatal(err)
	}
	faults := []struct {
		h           *hosts.Host
		plant, cure string
		want        string
	}{
		{all[3], "/usr/sbin/sshd -p 7445", "pkill -f '[s]shd -p 7445'", "port 7445 is in use"},
		{all[4], "mkdir -p /var/lib/dcos && mount -t tmpfs -o size=20m tmpfs /var/lib/dcos", "umount /var/lib/dcos", "MiB free for data"},
		{all[5], "mv /root/.ssh /root/.ssh.off", "mv /root/.ssh.off /root/.ssh", "accepts none of your keys"},
		{all[6], "true", installer + " uninstall --yes", "belongs to cluster"},
	}
	for _, f := range faults {
		mustRun(t, f.h, "sh", "-c", f.plant)
	}
	out, stderr, err := d.run("install", "--hosts", "cluster.yaml", "--accept-new")
	if err == nil {
		t.Error("an installation with faults succeeded")
	}
	for _, f := range faults {
		found := false
		for line := range strings.Lines(out) {
			found = found || strings.Contains(line, f.h.IP()+" ") && strings.Contains(line, "failed") && strings.Contains(line, f.want)
		}
		if !found {
			t.Errorf("%s: want %q in\n%s", f.h.Name(), f.want, out)
		}
	}
	t.Log(lastLines(stderr, 3))
	d.members(3, 0) // the desk is connected in spite of the failures
	for _, f := range faults {
		if out, err := f.h.Enter("sh", "-c", f.cure); err != nil { // ssh may not be possible
			t.Errorf("%s: %s: %v %s", f.h.Name(), f.cure, err, out)
		}
	}
	d.must("install", "--hosts", "cluster.yaml")
	d.members(3, len(all)-3) // of so many, the masters run no tasks
}
