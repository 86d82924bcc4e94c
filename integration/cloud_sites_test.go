//go:build proof

package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// atBothDistances runs a test with the cloud next door, and with a round trip of 40 ms to it.
func atBothDistances(t *testing.T, test func(t *testing.T, delay time.Duration)) {
	t.Helper()
	t.Run("near", func(t *testing.T) { test(t, 0) })
	t.Run("40ms", func(t *testing.T) { test(t, 40*time.Millisecond) })
}

// away puts the machines of a site behind a link with a round trip of delay, unless that is 0.
func away(s *site, delay time.Duration) *site {
	s.prepare = func(_ string, h *hosts.Host) error {
		if delay == 0 {
			return nil
		}
		return s.net.Delay(h, delay)
	}
	return s
}

// ownHosts returns a cluster with one master and agents of one CPU each.
func ownHosts(t *testing.T, names ...string) *cluster {
	t.Helper()
	c := newCluster(t, 1, 0)
	for _, h := range c.more(t, names...) {
		if _, err := install(t.Context(), h, slices.Concat(c.joinArgs["agent"], []string{"--set", "resources=" + oneCPU})...); err != nil {
			t.Fatal(err)
		}
		c.agents = append(c.agents, h)
	}
	if err := c.waitHealthy(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c
}

// onRented returns the tasks that do not run on the cluster's own hosts.
func (c *cluster) onRented(tasks []client.Task) []client.Task {
	return slices.DeleteFunc(slices.Clone(tasks), func(k client.Task) bool { return c.nodes[k.Node] != nil })
}

// shopWithCloud returns a storefront on three own hosts, and a cloud whose image has the web server.
func shopWithCloud(t *testing.T, delay time.Duration) (*storefront, *moto) {
	t.Helper()
	program, err := os.ReadFile(buildWebapp(t))
	if err != nil {
		t.Fatal(err)
	}
	c := ownHosts(t, "a1", "a2", "a3")
	for _, h := range c.agents {
		if err := h.WriteFile(webappPath, program, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	s := away(newSite(t, c), delay)
	wire := s.prepare
	s.prepare = func(instance string, h *hosts.Host) error {
		return errors.Join(wire(instance, h), h.Put(webappPath, string(program), 0o755))
	}
	return storefrontOn(t, c), newMoto(t, c, s)
}

func TestCloudFullHostsGrowIntoAWSAndWorkMovesHomeWithoutAFailedRequest(t *testing.T) {
	// Not parallel: two machines run cloud-init at once, under a load of requests, and need the processors.
	atBothDistances(t, func(t *testing.T, delay time.Duration) {
		s, m := shopWithCloud(t, delay)
		s.mustDcos(t, "pool", "add", burstFile(t, awsPool(m, fmt.Sprintf("limit: {month: 300}, settings: {resources: %q}", oneCPU))))
		shop := func(instances int) {
			s.create(t, map[string]any{
				"id": "/shop", "cmd": "exec " + webappPath, "instances": instances, "cpus": 0.5, "mem": 32,
				"routes": []map[string]any{{"host": "shop.test", "redirect": false}},
			})
		}
		s.create(t, wholeCPUs("/batch", 2))
		s.settled(t, "/batch", 2)
		shop(2)
		s.settled(t, "/shop", 2)
		load := s.load(t)
		if n := m.called("RunInstances"); n > 0 {
			t.Fatalf("%d launches for work that fits on own hosts", n)
		}

		shop(6)
		s.prints(t, "why /shop", "waiting for 2 machines from pool burst")
		s.rented(t, "burst", 2)
		s.settled(t, "/shop", 6)
		far := s.onRented(s.running(t, time.Minute, "/shop", 6))
		eventually(t, time.Minute, "4 tasks on rented machines serve requests", func() error {
			load.mu.Lock()
			defer load.mu.Unlock()
			if len(far) != 4 || slices.ContainsFunc(far, func(k client.Task) bool { return !load.tasks[k.ID] }) {
				return fmt.Errorf("of %+v these have answered: %v", far, load.tasks)
			}
			return nil
		})
		s.prints(t, "pool list", m.instances()...)
		throughout(t, 12*time.Second, "machines that are needed stay", func() error {
			now, err := s.live(t.Context(), "/shop")
			if err != nil || len(s.onRented(now)) != 4 || m.called("TerminateInstances") > 0 {
				return errors.Join(err, fmt.Errorf("the tasks are %+v", now))
			}
			return nil
		})

		s.mustDcos(t, "marathon", "app", "remove", "/batch")
		shop(5) // three of them have to move
		p := s.rented(t, "burst", 0)
		m.has(0, time.Minute)
		s.settled(t, "/shop", 5)
		s.mustBeHealthy(t)
		if failures := load.goesOn(t, 60); len(failures) > 0 {
			t.Errorf("requests failed:\n%s", strings.Join(failures, "\n"))
		}
		if m.called("RunInstances") != 2 || len(p.Returned) != 2 || p.Spending.Spent <= 0 || p.Spending.Hourly != 0 {
			t.Errorf("%d launches, and the pool is %+v", m.called("RunInstances"), p)
		}
		s.prints(t, "report", "burst")
	})
}

// The job may not be retried, and its first task never ends by itself.
func TestCloudASpotNoticeLosesNoJob(t *testing.T) {
	parallel(t)
	atBothDistances(t, func(t *testing.T, delay time.Duration) {
		c := newCluster(t, 1, 0)
		m := newMoto(t, c, away(newQuickSite(t, c), delay))
		metadata := c.net.Metadata(t)
		c.mustDcos(t, "pool", "add", burstFile(t, awsPool(m, fmt.Sprintf("spot: true, settings: {resources: %q, spot_notices: %q}", oneCPU, metadata.Setting()))))
		c.create(t, sleeper("/careful", 1))
		c.prints(t, "why /careful", "spot")
		c.mustDcos(t, "job", "add", c.file(t, `{"id": "render", "run": {"cmd": "until [ -e /finish ]; do sleep 0.2; done", "cpus": 0.8, "mem": 32, "spot": true}}`))
		run, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) (client.Run, error) {
			return api.StartRun(ctx, client.RunRequest{Job: "render"})
		})
		if err != nil {
			t.Fatal(err)
		}
		runIs := func(what string, is func(client.Run) bool) {
			t.Helper()
			eventually(t, 4*time.Minute, what, func() error {
				now, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) (client.Run, error) { return api.Run(ctx, run.ID) })
				if now.State == "failed" {
					t.Fatalf("the run has failed: %+v", now)
				}
				if err == nil && !is(now) {
					err = fmt.Errorf("%+v", now)
				}
				return err
			})
		}
		runsOn := func(machine client.PoolMachine) func(client.Run) bool {
			return func(r client.Run) bool {
				return slices.ContainsFunc(r.Tasks, func(k client.RunTask) bool { return k.Node == machine.Node && k.State == "running" })
			}
		}
		first := c.rented(t, "burst", 1).Machines[0]
		runIs("the job runs on a spot machine", runsOn(first))
		if listed := m.do("ec2", "DescribeInstances"); !strings.Contains(listed, "<instanceLifecycle>spot<") {
			t.Errorf("it is no spot instance: %s", listed)
		}

		end := time.Now().Add(patient(30 * time.Second))
		metadata.Notice(m.host(first.Instance), end)
		m.has(2, time.Minute) // the replacement does not wait for the end
		c.prints(t, "pool list", first.Instance, "leaving")
		_ = pause(t.Context(), time.Until(end))
		m.do("ec2", "TerminateInstances", "InstanceId.1", first.Instance)

		second := c.rented(t, "burst", 1).Machines[0]
		runIs("the job runs on the replacement", runsOn(second))
		mustRun(t, m.host(second.Instance), "touch", "/finish")
		runIs("the run succeeds", func(r client.Run) bool { return r.State == "succeeded" })
		c.rented(t, "burst", 0)
		if tasks, err := c.tasks(t.Context(), "/careful"); err != nil || len(tasks) != 1 || tasks[0].PlacedAt != "" || m.started() != 2 {
			t.Errorf("%d machines were started, and the app that allows no spot has %+v, %v", m.started(), tasks, err)
		}
	})
}
