//go:build proof

package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

func TestRunbookMasters(t *testing.T) {
	parallel(t)
	c := newCluster(t, 3, 0)
	page := readRunbook(t, "reference/machines.md#masters-by-hand")
	if out, _ := page.anywhere(t, c); strings.Count(out, "true") < 3 {
		t.Errorf("want three voters in the list: %s", out)
	}
	out, _ := page.anywhere(t, c)
	fresh := c.more(t, "m4")[0]
	if _, err := install(t.Context(), fresh, parseJoinCommand(out)...); err != nil {
		t.Fatal(err)
	}
	c.masters = append(c.masters, fresh)
	c.mustBeHealthy(t)

	page.using(t, "10.0.0.4", fresh.IP()).anywhere(t, c)
	eventually(t, 10*time.Second, "the new master leads", func() error { return c.leads(t.Context(), fresh) })
	page.using(t, "10.0.0.2", c.masters[1].IP()).anywhere(t, c) // demotes and promotes it
	c.mustBeHealthy(t)
	page.using(t, "10.0.0.4", fresh.IP()).anywhere(t, c) // the leader leaves
	page.on(t, fresh, "on that master")
	c.masters = c.masters[:3]
	c.mustBeHealthy(t)
}

// leads returns nil if want is the host of the leader.
func (c *cluster) leads(ctx context.Context, want *hosts.Host) error {
	h, err := c.leader(ctx)
	if err == nil && h != want {
		err = fmt.Errorf("the leader is %s, want %s", h.Name(), want.Name())
	}
	return err
}

func TestRunbookDeadDisk(t *testing.T) {
	parallel(t)
	c := newCluster(t, 3, 0)
	page := readRunbook(t, "ops/dead-disk.md")
	seen := &writes{acknowledged: map[string]bool{"/kept": true}}
	c.create(t, map[string]any{"id": "/kept", "cmd": "true", "instances": 0})
	hurt := c.follower(t)
	mustRun(t, hurt, "sh", "-c", `systemctl stop dcos; f=$(ls /var/lib/dcos/master/raft/*.seg | head -1)
		dd if=/dev/zero of=$f bs=1 count=100 seek=60 conv=notrunc 2>/dev/null; systemctl start --no-block dcos`)
	failed(t, hurt, "is damaged at offset")
	page.on(t, hurt, "on the machine of the damaged master")
	c.mustBeHealthy(t)
	if out, _ := page.anywhere(t, c); strings.Contains(out, "false") && strings.Count(out, "\n") > 6 {
		t.Errorf("the list: %s", out)
	}
	c.holdsAll(t, hurt, seen)

	// The first master, whose configuration tells it to create a new cluster.
	first := c.masters[0]
	id := c.masterID(t, first)
	mustRun(t, first, "sh", "-c", "systemctl stop dcos; cd /var/lib/dcos/master && mv secrets.pem /root/ && rm master.pem; systemctl start --no-block dcos")
	failed(t, first, "secrets.pem is gone", "docs/ops/dead-disk.md")
	page.on(t, first, "on the master that has lost its secrets, with secrets.pem in /root")
	c.mustBeHealthy(t)
	if now := c.masterID(t, first); now != id {
		t.Errorf("the master's id is %s, was %s", now, id)
	}

	dead := c.follower(t)
	id = c.masterID(t, dead)
	if err := dead.PowerOff(); err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, "all other masters report it as dead", func() error {
		for _, h := range c.masters {
			if h == dead {
				continue
			}
			s, err := c.own(t, h).Cluster(t.Context())
			if err != nil {
				return err
			}
			for _, m := range s.Masters {
				if m.ID == id && m.Alive {
					return fmt.Errorf("%s is alive according to %s", m.Name, h.Name())
				}
			}
		}
		return nil
	})
	out, _ := page.using(t, "10.0.0.2", dead.IP()).anywhere(t, c)
	fresh := c.more(t, "m4")[0]
	if _, err := install(t.Context(), fresh, parseJoinCommand(out)...); err != nil {
		t.Fatal(err)
	}
	for i, h := range c.masters {
		if h == dead {
			c.masters[i] = fresh
		}
	}
	c.mustBeHealthy(t)
	c.holdsAll(t, fresh, seen)
}

func TestRunbookLostQuorum(t *testing.T) {
	parallel(t)
	c := newCluster(t, 3, 1)
	page := readRunbook(t, "ops/lost-quorum.md")
	c.create(t, sleeper("/runs", 2))
	tasks := c.running(t, time.Minute, "/runs", 2)
	pids := c.mustPids(t, tasks)
	seen := &writes{acknowledged: map[string]bool{"/runs": true}}

	// The remaining master lacks the last changes when the two others fail. It runs
	// the commands for both "left" and "kept" masters. One of the two others comes
	// back later with its old data.
	kept, back := c.masters[0], c.masters[1]
	c.create(t, sleeper("/retried", 2))
	c.running(t, time.Minute, "/retried", 2)
	mustRun(t, kept, "systemctl", "stop", "dcos")
	c.masters = c.masters[1:]
	c.goOn(t, "/retried", 2)
	c.masters = append([]*hosts.Host{kept}, c.masters...)
	for _, h := range c.masters[1:] {
		if err := h.PowerOff(); err != nil {
			t.Fatal(err)
		}
	}
	all := c.masters
	c.masters = all[:1]
	mustRun(t, kept, "systemctl", "start", "--no-block", "dcos")
	eventually(t, time.Minute, "the status reports the lost majority", func() error {
		out, err := c.dcos(t, "cluster", "status")
		if err == nil && !strings.Contains(out, "1 of 3 masters answer and 2 are needed") {
			err = errors.New(out)
		}
		return err
	})
	out, _ := page.anywhere(t, c)
	mustContain(t, "without a majority", out, "Stale", "as of 20", "docs/ops/lost-quorum.md", "does not answer")
	if out := page.on(t, kept, "on each master that is left"); !strings.Contains(out, "its log ends at index") || !strings.Contains(out, "becomes the only master") {
		t.Errorf("dry run: want the end of the log and the consequence: %s", out)
	}
	page.on(t, kept, "on the master that is kept")
	c.mustBeHealthy(t)
	c.holdsAll(t, kept, seen)
	c.running(t, time.Minute, "/runs", 2)
	if got := c.mustPids(t, tasks); fmt.Sprint(got) != fmt.Sprint(pids) {
		t.Errorf("processes are %v, were %v", got, pids)
	}
	c.obeys(t, "/retried", 2)

	if err := back.Boot(t.Context()); err != nil {
		t.Fatal(err)
	}
	failed(t, back, "was removed from the cluster")
	if s, err := c.status(t.Context()); err != nil || len(s.Masters) != 1 {
		t.Errorf("masters are %+v, %v", s.Masters, err)
	}
	mustRun(t, back, "systemctl", "stop", "dcos")
	page.on(t, back, "on each other master that is left")
	c.masters = all[:2]
	c.mustBeHealthy(t)
	c.holdsAll(t, back, seen)

	out, _ = page.anywhere(t, c)
	fresh := c.more(t, "m4")[0]
	if _, err := install(t.Context(), fresh, parseJoinCommand(out)...); err != nil {
		t.Fatal(err)
	}
	c.masters = append(c.masters[:2:2], fresh)
	c.mustBeHealthy(t)
	c.masters = append(c.masters, all[2])
}

func TestRunbookRestore(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	page := readRunbook(t, "ops/restore.md")
	c.create(t, sleeper("/runs", 2))
	tasks := c.running(t, time.Minute, "/runs", 2)
	pids := c.mustPids(t, tasks)
	c.create(t, sleeper("/retried", 2))
	c.running(t, time.Minute, "/retried", 2)
	_, dir := page.anywhere(t, c)
	backup, err := os.ReadFile(filepath.Join(dir, "backup.snap"))
	if err != nil {
		t.Fatal(err)
	}
	c.create(t, map[string]any{"id": "/later", "cmd": "true", "instances": 0})
	c.goOn(t, "/retried", 2)
	old := c.masters[0]
	page.on(t, old, "on a master")
	secrets, err := old.ReadFile("/root/secrets.pem")
	if err != nil {
		t.Fatal(err)
	}
	// A restore must not overwrite an existing master.
	mustWrite(t, old, "/root/backup.snap", backup)
	out := mustRun(t, old, "sh", "-c", "systemctl stop dcos; /usr/local/bin/dcos master snapshot restore /root/backup.snap --secrets /root/secrets.pem 2>&1; echo code $?")
	mustContain(t, "restore over a master", out, "holds master", "empty data directory", "code 5")
	if err := old.PowerOff(); err != nil {
		t.Fatal(err)
	}

	fresh := c.more(t, "m2")[0]
	mustWrite(t, fresh, "/root/backup.snap", backup)
	mustWrite(t, fresh, "/root/secrets.pem", secrets)
	page.on(t, fresh, "on the new master, with backup.snap and secrets.pem in /root")
	page.using(t, "10.0.0.9", fresh.IP()).on(t, c.agents[0], "on each agent")
	c.masters = []*hosts.Host{fresh}
	c.mustBeHealthy(t)
	c.running(t, time.Minute, "/runs", 2)
	if got := c.mustPids(t, tasks); fmt.Sprint(got) != fmt.Sprint(pids) {
		t.Errorf("processes are %v, were %v", got, pids)
	}
	c.obeys(t, "/retried", 2)
	c.holdsAll(t, fresh, &writes{acknowledged: map[string]bool{"/runs": true}})
	if _, err := c.dcos(t, "marathon", "app", "show", "/later"); err == nil || !strings.Contains(err.Error(), "exit status 3") {
		t.Errorf("an app that was created after the backup exists, or the error is another: %v", err)
	}
	c.clear(t)
}

// goOn creates tasks that an earlier state of the masters does not contain, and
// whose ids masters with that state will assign again: further attempts, ended and
// running, and another instance.
func (c *cluster) goOn(t *testing.T, app string, instances int) {
	t.Helper()
	for range 2 {
		old := c.running(t, time.Minute, app, instances)
		for _, k := range old {
			c.mustDcos(t, "task", "kill", k.ID)
		}
		c.renewed(t, app, old)
	}
	c.create(t, sleeper(app, instances+1))
	c.running(t, time.Minute, app, instances+1)
}

// renewed waits until all old tasks are replaced by running ones.
func (c *cluster) renewed(t *testing.T, app string, old []client.Task) {
	t.Helper()
	eventually(t, time.Minute, "the tasks of "+app+" are replaced", func() error {
		now, err := c.live(t.Context(), app)
		if err != nil {
			return err
		}
		for _, k := range now {
			if k.State != "running" || slices.ContainsFunc(old, func(o client.Task) bool { return o.ID == k.ID }) {
				return fmt.Errorf("%s is %s: %s", k.ID, k.State, k.Message)
			}
		}
		if len(now) != len(old) {
			return fmt.Errorf("%d tasks are live, want %d", len(now), len(old))
		}
		return nil
	})
}

// obeys checks that an app has the number of instances of the restored state, and
// can be scaled, restarted and removed.
func (c *cluster) obeys(t *testing.T, app string, instances int) {
	t.Helper()
	c.running(t, time.Minute, app, instances)
	c.create(t, sleeper(app, instances+1))
	old := c.running(t, time.Minute, app, instances+1)
	c.mustDcos(t, "marathon", "app", "restart", app)
	c.renewed(t, app, old)
	c.mustDcos(t, "marathon", "app", "remove", app)
	eventually(t, time.Minute, app+" has no task", func() error {
		live, err := c.live(t.Context(), app)
		if isNotFound(err) {
			return nil
		}
		if err == nil && len(live) > 0 {
			err = fmt.Errorf("%d are live", len(live))
		}
		return err
	})
}

func mustWrite(t *testing.T, h *hosts.Host, name string, data []byte) {
	t.Helper()
	if err := h.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

// follower returns the host of a master that is not the leader.
func (c *cluster) follower(t *testing.T) *hosts.Host {
	t.Helper()
	leader := c.mustLeader(t)
	for _, h := range c.masters {
		if h != leader {
			return h
		}
	}
	t.Fatal("there is no other master")
	return nil
}

func (c *cluster) masterID(t *testing.T, h *hosts.Host) string {
	t.Helper()
	s, err := c.status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range s.Masters {
		if strings.HasPrefix(m.API, h.IP()+":") {
			return m.ID
		}
	}
	t.Fatalf("no master on %s: %+v", h.Name(), s.Masters)
	return ""
}

// staysDown checks that systemd does not restart a process that needs the help of
// an operator.
func staysDown(t *testing.T, h *hosts.Host) {
	t.Helper()
	eventually(t, 20*time.Second, h.Name()+" stays down", func() error {
		got := mustRun(t, h, "systemctl", "show", "--property=ActiveState,ExecMainStatus,NRestarts", "dcos.service")
		if !strings.Contains(got, "ActiveState=failed") || !strings.Contains(got, "ExecMainStatus=8") {
			return fmt.Errorf("the unit has %s", got)
		}
		return nil
	})
}

// failed waits until the status of a host's systemd unit contains all words.
func failed(t *testing.T, h *hosts.Host, words ...string) {
	t.Helper()
	eventually(t, time.Minute, h.Name()+" reports "+strings.Join(words, ", "), func() error {
		status := mustRun(t, h, "systemctl", "show", "--property=StatusText", "--value", "dcos.service")
		for _, w := range words {
			if !strings.Contains(status, w) {
				return fmt.Errorf("want %q in the status: %s", w, status)
			}
		}
		return nil
	})
}

func TestMastersWithoutALeaderReachOnlyAgentsWithoutOne(t *testing.T) {
	parallel(t)
	c := newCluster(t, 3, 1)
	app := sleeper("/runs", 1)
	app["constraints"] = [][]string{{"hostname", "IS", c.agents[0].Name()}}
	c.create(t, app)
	k := c.running(t, time.Minute, "/runs", 1)[0]
	alone, leader := c.follower(t), c.mustLeader(t)
	api := c.own(t, alone)
	answers := func(when string, refused bool) {
		t.Helper()
		eventually(t, time.Minute, when, func() error {
			for _, err := range api.Log(t.Context(), k.ID, client.Logs{Node: k.Node}) {
				if err == nil {
					continue
				}
				if refused && strings.Contains(err.Error(), "cut off from the leader") {
					return nil
				}
				return err
			}
			if refused {
				return errors.New("the log is served")
			}
			return nil
		})
	}
	answers("a follower serves the log", false)
	for _, h := range c.masters {
		if h == alone {
			continue
		}
		if err := errors.Join(c.net.Cut(h, alone), c.net.Cut(alone, h)); err != nil {
			t.Fatal(err)
		}
	}
	answers("the agent refuses a master that is cut off", true)
	if err := leader.PowerOff(); err != nil {
		t.Fatal(err)
	}
	answers("without a majority, the log is served again", false)
}
