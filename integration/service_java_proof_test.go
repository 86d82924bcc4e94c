//go:build proof

package integration

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// clusterAcross creates a cluster with one master, and an agent in each of the given zones.
func clusterAcross(t *testing.T, zones ...string) *cluster {
	t.Helper()
	c := newCluster(t, 1, 0)
	for _, zone := range zones {
		c.joinIn(t, zone)
	}
	return c
}

// joinIn adds an agent in a zone.
func (c *cluster) joinIn(t *testing.T, zone string) {
	t.Helper()
	h := c.more(t, fmt.Sprintf("a%d", len(c.agents)+1))[0]
	c.agents = append(c.agents, h)
	if _, err := install(t.Context(), h, slices.Concat(c.joinArgs["agent"], c.mirror(), []string{"--set", "zone=" + zone})...); err != nil {
		t.Fatal(err)
	}
	if err := c.waitHealthy(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// hangJava stops the Java process with a main class on the host of an instance, as kill -STOP does.
func (s *service) hangJava(t *testing.T, p client.ServicePod, class string) {
	t.Helper()
	h := s.host(t, p)
	all, err := h.Processes()
	at := slices.IndexFunc(all, func(p hosts.Process) bool {
		return p.Name == "java" && slices.ContainsFunc(p.Args, func(arg string) bool { return strings.HasSuffix(arg, class) })
	})
	if at < 0 {
		t.Fatalf("no %s runs on %s: %v", class, h.Name(), err)
	}
	if err := h.Kill(all[at].PID, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
}

// waitsFor waits until a hung instance works again in a new process. It fails the test if
// another one is stopped before.
func (s *service) waitsFor(t *testing.T, limit time.Duration, before map[string]client.ServicePod, hung string) {
	t.Helper()
	began := time.Now()
	eventually(t, limit, hung+" is restarted", func() error {
		pods, err := s.pods(t.Context())
		if err != nil {
			return err
		}
		same := func(name string) bool { return slices.Equal(pods[name].Tasks, before[name].Tasks) }
		if !same(hung) && pods[hung].Ready {
			return nil
		}
		for name, p := range pods {
			if name != hung && !same(name) {
				t.Fatalf("%s was stopped (%v, then %v) while %s did not work (%s)", name, before[name].Tasks, p.Tasks, hung, pods[hung].Message)
			}
		}
		return fmt.Errorf("it is %+v", pods[hung])
	})
	t.Logf("%s worked again after %v", hung, time.Since(began).Round(time.Second))
}

// slowly is like mustDcos, for commands that wait for Java.
func slowly(t *testing.T, c *cluster, args ...string) string {
	t.Helper()
	out, err := c.dcosWithin(t, 10*time.Minute, args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// saysAll fails the test unless a text has all the parts.
func saysAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if part == "" || !strings.Contains(text, part) {
			t.Errorf("no %q in:\n%s", part, text)
		}
	}
}

// logJavaOnFailure prints the end of every task's output if the test fails.
func logJavaOnFailure(t *testing.T, c *cluster) {
	t.Helper()
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		for _, h := range c.agents {
			out, err := h.Enter("sh", "-c", `find /var/lib/dcos/agent/sandboxes -type f -size +0 '(' -name stdout -o -name stderr ')' | xargs -r tail -n 15 | cut -c 1-300`)
			t.Logf("%s: %v\n%s", h.Name(), err, out)
		}
	})
}

// shows fails the test unless the service's figures soon match all patterns.
func (s *service) shows(t *testing.T, patterns ...string) {
	t.Helper()
	err := until(t.Context(), 30*time.Second, func() error {
		out := s.c.mustDcos(t, "service", "figures", s.name)
		for _, p := range patterns {
			if !regexp.MustCompile(p).MatchString(out) {
				return errors.Join(fmt.Errorf("no %s in:\n%s", p, out), pause(t.Context(), 2*time.Second))
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
