//go:build proof

package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// shifted is a desk whose machines run a dcos with a clock that the test sets.
type shifted struct {
	*desk
	binary string
	days   int // by which the clock of the desk is ahead
}

// newShifted builds that dcos, see testdata/clock.
func newShifted(t *testing.T, h *hosts.Host) *shifted {
	t.Helper()
	s := &shifted{desk: newDesk(t, h)}
	s.binary = filepath.Join(s.home, "dcos")
	top, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	overlay := fmt.Sprintf(`{"Replace": {%q: %q}}`, top+"/cmd/dcos/clock.go", top+"/integration/testdata/clock/clock.go")
	if err := os.WriteFile(s.binary+".json", []byte(overlay), 0o600); err != nil {
		t.Fatal(err)
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-overlay", s.binary+".json", "-buildvcs=false", "-tags", "seccomp,netgo,osusergo,runc_nocriu", "-o", s.binary,
		"-ldflags", "-s -w -checklinkname=0 -linkmode external -extldflags '-static -no-pie'", "./cmd/dcos")
	build.Dir = top
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build dcos with another clock: %v\n%s", err, out)
	}
	return s
}

// later runs dcos on the desk, at its time.
func (s *shifted) later(args ...string) (string, error) {
	cmd := exec.CommandContext(s.t.Context(), s.binary, args...)
	cmd.Dir, cmd.Env = s.home, append(s.env(), "CLOCK_AHEAD="+strconv.Itoa(s.days))
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("dcos %s: %w\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return string(out), nil
}

func (s *shifted) mustLater(args ...string) string {
	s.t.Helper()
	out, err := s.later(args...)
	if err != nil {
		s.t.Fatal(err)
	}
	return out
}

func setClock(t *testing.T, h *hosts.Host, days int) {
	t.Helper()
	if err := h.WriteFile("/etc/clock-ahead", []byte(strconv.Itoa(days)), 0o644); err != nil {
		t.Fatal(err)
	}
}

// awaitStatus waits until systemd shows a text for dcos.
func awaitStatus(t *testing.T, h *hosts.Host, text string) {
	t.Helper()
	eventually(t, 2*time.Minute, h.Name()+" says "+text, func() error {
		if out, err := h.Enter("systemctl", "show", "-P", "StatusText", "dcos"); !strings.Contains(out, text) {
			return fmt.Errorf("%q, %w", out, err)
		}
		return nil
	})
}

// stateTime returns the time of the cluster's last change.
func (s *shifted) stateTime() time.Time {
	s.t.Helper()
	var info struct {
		Time time.Time `json:"time"`
	}
	if err := json.Unmarshal([]byte(s.mustLater("master", "snapshot", "save", "now.snap", "--json")), &info); err != nil {
		s.t.Fatal(err)
	}
	return info.Time
}

func TestMachinesThatWereOffForMonthsComeBackWithTheirVolumes(t *testing.T) {
	parallel(t)
	all := bareHosts(t, "h1", "h2", "h3")
	s := newShifted(t, all[0])
	s.must("install", "init", all[0].IP())
	s.list("masters: [" + all[0].IP() + "]\nagents: [" + all[1].IP() + ", " + all[2].IP() + "]")
	s.mustLater(installAll...)
	volume := s.keep(all[1])
	third := mustRun(t, all[2], "cat", "/var/lib/dcos/agent/id")

	s.days = 70
	for _, h := range all {
		mustRun(t, h, "systemctl", "stop", "dcos")
	}
	for _, h := range all {
		setClock(t, h, s.days)
		if err := h.PowerOff(); err != nil {
			t.Fatal(err)
		}
	}
	for _, h := range all {
		if err := h.Boot(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	awaitStatus(t, all[0], "healthy")
	awaitStatus(t, all[1], "too long ago to be renewed")
	eventually(t, time.Minute, "the desk logs in", func() error {
		_, err := s.later("cluster", "setup", "--hosts", "cluster.yaml")
		return err
	})
	if at := s.stateTime(); at.Before(time.Now().AddDate(0, 0, s.days-1)) {
		t.Errorf("the cluster's time is %v, %d days from now", at, s.days)
	}

	// One by hand, after its certificate was deleted, and one by the list.
	mustContain(t, "without a token", mustRun(t, all[2], "sh", "-c", "dcos install 2>&1 || true"), "dcos token create agent")
	var token client.JoinToken
	if err := json.Unmarshal([]byte(s.mustLater("token", "create", "agent", "--json")), &token); err != nil {
		t.Fatal(err)
	}
	eventually(t, 3*time.Minute, "the nodes are lost", func() error {
		if out, err := s.later("node", "list", "--json"); strings.Count(out, `"state": "lost"`) != 2 {
			return fmt.Errorf("%s, %w", out, err)
		}
		return nil
	})
	mustRun(t, all[2], "rm", "/var/lib/dcos/agent/agent.pem")
	mustRun(t, all[2], "dcos", "install", "--join", all[0].IP(), "--token", token.Token)
	s.mustLater(installAll...)
	awaitStarts(t, all[1], 2)
	mustContain(t, "the nodes", s.mustLater("node", "list", "--json"), volume.Node, strings.TrimSpace(third))
	mustRun(t, all[1], "test", "!", "-e", "/etc/dcos/join-token")
}

func TestMachineWhoseClockWasAheadIssuesItsCertificatesAgain(t *testing.T) {
	parallel(t)
	all := bareHosts(t, "h1", "h2")
	s := newShifted(t, all[0])
	s.must("install", "init", all[0].IP())
	s.list("masters: [" + all[0].IP() + "]\nagents: [" + all[0].IP() + ", " + all[1].IP() + "]")
	s.mustLater(installAll...)
	for _, restart := range []bool{true, false} {
		setClock(t, all[0], 400)
		mustRun(t, all[0], "systemctl", "restart", "dcos")
		awaitStatus(t, all[0], "healthy")
		awaitStatus(t, all[1], "looking for the leading master")
		if restart {
			mustRun(t, all[0], "systemctl", "stop", "dcos")
		}
		setClock(t, all[0], 0)
		mustRun(t, all[0], "systemctl", "start", "dcos")
		awaitStatus(t, all[1], "healthy")
		s.members(1, 2)
		t.Logf("the cluster's time is %v ahead", time.Until(s.stateTime()).Round(time.Hour))
	}
	if at := s.stateTime(); at.After(time.Now().AddDate(0, 0, 200)) {
		t.Errorf("the cluster's time has followed the wrong clock to %v", at)
	}
}
