package integration

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/integration/hosts"
)

// marked is in all data and secrets, and must be nowhere in a target.
const marked = "marked-8c1f5e"

// premises are machines that mount a target, and the desk of their operator.
type premises struct {
	*cluster
	desk   *desk
	target string
}

// newPremises boots machines in the network of a cluster, which are each master and agent.
func newPremises(t *testing.T, near *cluster, target string, all []*hosts.Host) *premises {
	t.Helper()
	slices.SortFunc(all, func(a, b *hosts.Host) int { return strings.Compare(a.IP(), b.IP()) }) // the first has the password
	p := &premises{&cluster{net: near.net, registry: near.registry, masters: all, agents: all, nodes: map[string]*hosts.Host{}}, newDesk(t, all[0]), target}
	for _, h := range all {
		must(t, h.Share(target))
	}
	t.Cleanup(func() {
		if t.Failed() && all[0].PID1() != 0 {
			p.logState(t)
		}
		if p.http != nil {
			p.http.CloseIdleConnections()
		}
	})
	return p
}

func (p *premises) settings() string {
	return fmt.Sprintf("settings: {resources: 'cpus:6;mem:8192', image_mirrors: [%q], host_paths: [%s], snapshot_paths: [%[2]s]}", p.registry.URL(), p.target)
}

// list writes the file of the machines.
func (p *premises) list(t *testing.T) {
	t.Helper()
	p.desk.must(append([]string{"install", "init", "--user", "root"}, addresses(p.agents)...)...)
	rewrite(t, filepath.Join(p.desk.home, "cluster.yaml"), "settings: {}", p.settings())
}

// enter logs the test in to a cluster that has been installed.
func (p *premises) enter(t *testing.T) {
	t.Helper()
	must(t, p.login(t.Context()))
	p.mustBeHealthy(t)
}

func (p *premises) burnDown(t *testing.T) {
	t.Helper()
	for _, h := range p.agents {
		must(t, h.Crash())
	}
}

// refuses runs a command that must fail with these words.
func (d *desk) refuses(words string, args ...string) {
	d.t.Helper()
	if out, errs, err := d.run(args...); err == nil || !strings.Contains(errs, words) {
		d.t.Fatalf("%v: got %v, want a failure with %q:\n%s%s", args, err, words, out, errs)
	}
}

// sealedFiles returns the checksums of the files in a target, none of which may show a marked value.
func sealedFiles(t *testing.T, target string) map[string][32]byte {
	t.Helper()
	sums := map[string][32]byte{}
	must(t, filepath.WalkDir(target, func(name string, e fs.DirEntry, err error) error {
		var data []byte
		if err == nil && !e.IsDir() {
			data, err = os.ReadFile(name)
		}
		const zstdFrame = "\x28\xb5\x2f\xfd" // compression alone would hide the others
		if bytes.Contains(data, []byte(marked)) || bytes.Contains(data, []byte("PRIVATE KEY")) || bytes.Contains(data[:min(len(data), 80)], []byte(zstdFrame)) {
			t.Errorf("%s is not encrypted", name)
		}
		sums[name] = sha256.Sum256(data)
		return err
	}))
	return sums
}

func logbook(id string) string {
	return fmt.Sprintf(`{"id": %q, "cmd": "echo $WORD >>data/starts; echo $(cat data/starts); sleep 3600", "cpus": 0.1, "mem": 32, "taskKillGracePeriodSeconds": 1,
		"secrets": {"w": {"source": "/word"}}, "env": {"WORD": {"secret": "w"}},
		"container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 8}}]}}`, id)
}

func TestStorageClusterComesBackAsTheManualSays(t *testing.T) {
	parallel(t)
	c, target, book := bareCluster(t, "old"), t.TempDir(), readRunbook(t, "ops/disaster.md")
	old := newPremises(t, c, target, c.agents)
	old.list(t)
	old.desk.must("install", "--hosts", "cluster.yaml", "--accept-new")
	old.enter(t)
	old.desk.must("secret", "set", "/word", "--file", c.file(t, marked))
	old.desk.must("package", "install", ledgerPackage(t, 1, 1<<20), "--yes", "--options", c.file(t, `{"word": "`+marked+`"}`))
	mustContain(t, "the status", old.desk.must("status"), "No backup covers the data of /ledger")
	old.desk.follow(book, "anywhere", "/mnt/nfs/backups", target)
	old.desk.must("marathon", "app", "add", c.file(t, logbook("/later")))
	old.awaitOutput(t, marked, "task", "log", "/later")
	old.desk.must("image", "push", savedShop(t, marked), "shop/web:1")
	must(t, matchesAll(old.desk.follow(book, "anywhere"), `^/later +\d{8}T`, `^/ledger +\d{8}T`, `^masters +\d{8}T`))
	rows := old.mustDcos(t, "task", "exec", "ledger/node-0", "md5sum", "/data/db/rows", "/word")

	key, next := filepath.Join(old.desk.home, "recovery.key"), newPremises(t, c, target, c.more(t, "new"))
	next.list(t)
	next.desk.refuses("still runs", "install", "--hosts", "cluster.yaml", "--accept-new", "--restore", target, "--recovery-key", key)
	old.burnDown(t)
	before := sealedFiles(t, target)
	must(t, matchesAll(next.desk.follow(book, "anywhere", "/mnt/nfs/backups", target, "recovery.key", key), `^/later +\d{8}T\d{6}Z +\d+m +restored`, `^/ledger .* restored`))
	next.enter(t)
	next.awaitOutput(t, "^"+marked+" "+marked+"$", "task", "log", "/later")
	if got := next.mustDcos(t, "task", "exec", "ledger/node-0", "md5sum", "/data/db/rows", "/word"); got != rows {
		t.Errorf("the service has %q, want %q", got, rows)
	}
	mustContain(t, "the restored image", next.desk.must("run", "--image", "images.dcos/shop/web:1", "--", "env"), marked)
	next.desk.must("backup", "cluster", "now")
	next.burnDown(t)
	after := sealedFiles(t, target)
	for name, sum := range before {
		if after[name] != sum {
			t.Errorf("the new cluster has changed %s", name)
		}
	}

	trial := newPremises(t, c, target, c.more(t, "trial"))
	h := trial.agents[0]
	must(t, h.Copy(key, "/root/recovery.key"))
	out, err := install(t.Context(), h, append(c.mirror(), "--role", "both", "--set", "host_paths="+target, "--restore", target, "--recovery-key", "/root/recovery.key", "--rehearsal")...)
	must(t, err)
	must(t, matchesAll(out, `^/ledger .* restored`))
	trial.enter(t)
	trial.awaitOutput(t, "^"+marked+" "+marked+" "+marked+"$", "task", "log", "/later")
	if !maps.Equal(after, sealedFiles(t, target)) {
		t.Error("the rehearsal has written to the target")
	}
	next.desk.refuses("--recovery-key", "backup", "check", target)
	must(t, matchesAll(next.desk.follow(book, "anywhere", "/mnt/nfs/backups", target, "recovery.key", key), `masters .* good`, `volumes .* good`))
}
