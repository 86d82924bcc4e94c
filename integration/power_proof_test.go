//go:build proof

package integration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// blackout cuts the power of hosts at the same moment, and boots them when all are off.
func blackout(ctx context.Context, all ...*hosts.Host) error {
	errs := make([]error, len(all))
	var cuts sync.WaitGroup
	for i, h := range all {
		cuts.Go(func() { errs[i] = h.PowerOff() })
	}
	cuts.Wait()
	for _, h := range all {
		errs = append(errs, h.Boot(ctx))
	}
	return errors.Join(errs...)
}

// survives cuts the power of hosts, and waits until dcos works on them again.
func (c *cluster) survives(t *testing.T, all ...*hosts.Host) {
	t.Helper()
	must(t, blackout(t.Context(), all...))
	c.http.CloseIdleConnections()
	for _, h := range all {
		eventually(t, time.Minute, "dcos works on "+h.Name(), func() error {
			return matchesAll(mustRun(t, h, "systemctl", "show", "-p", "StatusText,LoadState,UnitFileState", "dcos"), "=healthy")
		})
	}
	c.mustBeHealthy(t)
}

// cutCommits cuts the power of all masters right after an acknowledgement, while a number of
// other writers go on. It adds the outcomes to seen.
func (c *cluster) cutCommits(t *testing.T, seen *writes, others int) {
	t.Helper()
	before := len(seen.acknowledged) // also keeps the writers of all calls apart
	for w := range others {
		defer meanwhile(t, func(ctx context.Context) {
			c.write(ctx, t, seen, 1<<30, before+1+w, rand.New(rand.NewPCG(2, uint64(w))))
		})()
	}
	seen.grow(t, 5*others)
	last := fmt.Sprint("/last", before)
	c.create(t, map[string]any{"id": last, "cmd": "true", "instances": 0})
	c.survives(t, c.masters...)
	seen.mu.Lock()
	defer seen.mu.Unlock()
	seen.acknowledged[last] = true
}

func TestPowerCutLosesNoAcknowledgedCommit(t *testing.T) {
	parallel(t)
	c := newClusterOn(t, 3, 0, forgetful)
	c.survives(t, c.masters...) // right after the installation
	for _, h := range c.masters {
		mustRun(t, h, "test", "!", "-e", "/etc/dcos/join-token")
	}
	seen := &writes{acknowledged: map[string]bool{}, unknown: map[string]error{}}
	for _, others := range []int{0, 16, 16} {
		c.cutCommits(t, seen, others)
		for _, h := range c.masters {
			c.holdsAll(t, h, seen)
		}
	}
	t.Logf("%d acknowledged, %d with unknown outcome", len(seen.acknowledged), len(seen.unknown))
}

// It is not parallel, since other tests sync the whole machine.
func TestPowerCutCatchesAPlantedMissingFsync(t *testing.T) {
	bad := readPlanted(t, "commit-unsynced").build(t)
	c := newClusterOn(t, 1, 0, forgetfulWith(bad))
	seen := &writes{acknowledged: map[string]bool{}, unknown: map[string]error{}}
	for cut := range 3 { // the kernel may write a page back just in time
		mustRun(t, c.masters[0], "sync", "-f", "/var/lib") // the admin must survive, to ask
		c.cutCommits(t, seen, 0)
		for id := range seen.acknowledged {
			if _, err := c.app(t.Context(), id); isNotFound(err) {
				t.Logf("caught by cut %d: %v", cut+1, err)
				return
			}
		}
	}
	t.Error("no acknowledged write was lost")
}

// forgetfulWith is forgetful for hosts that install another binary.
func forgetfulWith(binary string) func(context.Context, *hosts.Host) error {
	return func(ctx context.Context, h *hosts.Host) error {
		return cmp.Or(h.Copy(binary, installer), forgetful(ctx, h))
	}
}

// awaitScript waits until a script succeeds on a host.
func awaitScript(t *testing.T, h *hosts.Host, script string) {
	t.Helper()
	eventually(t, 2*time.Minute, h.Name()+": "+script, func() error {
		_, _, err := h.Run(t.Context(), "sh", "-c", script)
		return err
	})
}

// The target is on the agent's system disk, which no sync of the data directory saves.
func TestPowerCutLeavesBackupsInADirectoryWhole(t *testing.T) {
	parallel(t)
	c := newClusterOn(t, 1, 1, forgetful)
	agent := c.agents[0]
	for _, h := range c.all() {
		mustRun(t, h, "sh", "-ec", "mkdir -m 777 /srv/b; sync -f /srv")
	}
	for h, role := range map[*hosts.Host]string{c.masters[0]: "master", agent: "agent"} {
		_, err := install(t.Context(), h, "--role", role, "--set", "host_paths=[/srv/b]")
		must(t, err)
	}
	c.survives(t, c.all()...) // all that follows needs the new configuration

	dcos := func(line string) string { t.Helper(); return c.mustDcos(t, strings.Fields(line)...) }
	ledger := ledgerPackage(t, 1, 1<<20)
	rewrite(t, filepath.Join(ledger, "service.yaml"), "&& $STORE put sum", "&& if mv /data/hold /data/held; then sleep 3600; fi && $STORE put sum")
	dcos("package install --yes " + ledger)
	want := dcos("task exec ledger/node-0 md5sum /data/db/rows")
	dcos("backup set ledger --to /srv/b --keep 1 --schedule never")
	newest := func() string { return regexp.MustCompile(`\d{8}T\d{6}Z`).FindString(dcos("backup list ledger")) }
	check := func() string { return mustRun(t, agent, "dcos", "backup", "check", "/srv/b") }
	first := newest()

	// Between two parts of a backup.
	dcos("task exec ledger/node-0 touch /data/hold")
	dcos("backup now ledger --no-wait")
	awaitScript(t, agent, "sync -f "+agentVolumes+"/*/data/held")
	must(t, blackout(t.Context(), agent))
	must(t, matchesAll(check(), " good$"))
	c.says(t, "backup list ledger --json", `"idle"`)
	(&service{c, "ledger"}).ready(t, time.Minute, 1)

	// Right after a backup, which has pushed out the others.
	dcos("backup now ledger")
	c.survives(t, c.all()...)
	if newest() == first {
		t.Errorf("the newest backup is still %s", first)
	}
	must(t, matchesAll(check(), `\AFOLDER.*\n.*`+newest()+` .* good\s*\z`))

	dcos("backup restore ledger --as copy")
	c.survives(t, c.all()...)
	c.says(t, "task exec copy/node-0 md5sum /data/db/rows", want)
}

const agentVolumes = "/var/lib/dcos/agent/volumes"

// The app writes a file when it is stopped, which only the last step of a move can bring over.
func TestPowerCutInTheLastStepOfAMoveLosesNothing(t *testing.T) {
	parallel(t)
	c := newClusterOn(t, 1, 2, forgetful)
	app := scribe("/db", 0, map[string]any{"size": 64})
	app["cmd"] = `cd data; trap 'f=$MESOS_TASK_ID; head -c 2M /dev/urandom >$f; sync $f .; echo left $(sha256sum $f); exit' TERM
		echo found $(echo | sha256sum); while :; do sleep 0.2; done`
	c.create(t, app)
	var sums []string
	for _, victim := range []string{"target", "source", "all", "all, afterwards"} {
		t.Log("the power cut hits:", victim)
		task, id := c.running(t, time.Minute, "/db", 1)[0], c.soleVolume(t).ID
		c.scribeSum(t, task, "found")
		from, to := c.agents[0], c.agents[1]
		if c.nodes[task.Node] == to {
			from, to = to, from
		}
		cut := map[string][]*hosts.Host{"target": {to}, "source": {from}, "all": c.all()}[victim]
		file := agentVolumes + "/*/data/" + task.ID
		if cut != nil { // the earlier files pass, and the new one gets stuck half-way
			mustRun(t, from, "nft", fmt.Sprintf("table ip stuck { chain out { type filter hook output priority 0; ip daddr %s ip length > 1400 quota over %d mbytes drop; }; }",
				to.IP(), 2*len(strings.Fields(mustRun(t, from, "sh", "-c", "ls "+agentVolumes+"/*/data")))+1))
			c.mustDcos(t, "volume", "move", id)
			sums = append(sums, c.scribeSum(t, task, "left"))
			awaitScript(t, to, "test -s "+file)
			c.says(t, "volume moves", "finishing")
			c.survives(t, cut...)
			mustRun(t, from, "nft", "add table ip stuck; delete table ip stuck")
		}
		c.mustDcos(t, "volume", "move", id, "--wait")
		if cut == nil {
			sums = append(sums, c.scribeSum(t, task, "left"))
			c.survives(t, c.all()...)
		}
		if v := c.soleVolume(t); v.Hostname != to.Name() {
			t.Fatalf("the volume is %+v, want it on %s", v, to.Name())
		}
		must(t, matchesAll(mustRun(t, to, "sh", "-c", "sha256sum "+agentVolumes+"/*/data/*"), sums...))
		awaitScript(t, from, `test -z "$(ls -A `+agentVolumes+`)"`)
	}
}

func TestPowerCutUndoesNoUpgrade(t *testing.T) {
	parallel(t)
	old := binaryOf(t, "level4", level4)
	built, err := builtBinary()
	must(t, err)
	c := newClusterOn(t, 1, 1, forgetfulWith(old))
	for _, h := range c.all() {
		mustRun(t, h, "sync", "-f", "/etc") // that release does not sync its installation
	}
	c.create(t, sleeper("/steady", 1))
	d := newDesk(t, c.masters[0])
	d.hostsFile(c)
	d.setUp(c.masters[0], string(c.ca))
	stays := func(binary string, command ...string) {
		t.Helper()
		d.must(command...)
		c.survives(t, c.all()...)
		for _, h := range c.all() {
			mustRunBinary(t, h, binary)
		}
	}
	forth := []string{"upgrade", "--to", built, "--hosts", "cluster.yaml", "--accept-new"}
	err = errors.New("the upgrade has ended before the power cut")
	d.interrupted("connecting", 0, strike{"a power cut while the binary is replaced", func(p *os.Process) {
		_, _, err = c.masters[0].Run(t.Context(), "timeout", "300", "sh", "-c", "until test -e /usr/local/bin/dcos.previous*; do sleep 0.01; done")
		err = errors.Join(err, p.Kill(), blackout(t.Context(), c.all()...))
	}}, forth...)
	must(t, err)
	c.mustBeHealthy(t)
	stays(built, forth...)
	stays(old, "upgrade", "back", "--hosts", "cluster.yaml")
	d.must(forth...)
	stays(built, "upgrade", "finish") // the old binary could not read the data any more
	if s, err := c.status(t.Context()); err != nil || s.Level != newestLevel {
		t.Errorf("the cluster is %+v, %v; want level %d", s, err, newestLevel)
	}
	c.running(t, time.Minute, "/steady", 1)
}
