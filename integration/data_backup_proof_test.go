//go:build proof

package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

const seaweedVersion = "4.18"

// seaweed is an S3 store that checks signatures. It has the bucket
// "backups", and the secret /backup-key has its key.
type seaweed struct {
	host     *hosts.Host
	endpoint string
}

func (c *cluster) seaweed(t *testing.T) *seaweed {
	t.Helper()
	return c.seaweedOn(t, c.masters[0])
}

const seaweedKey = "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=open/sesame+"

func (c *cluster) seaweedOn(t *testing.T, h *hosts.Host) *seaweed {
	t.Helper()
	dir := filepath.Dir(condaPrograms(t, "seaweedfs="+seaweedVersion))
	s := &seaweed{h, "http://" + h.IP() + ":8333"}
	const users = `{"identities": [{"name": "u", "credentials": [{"accessKey": "id", "secretKey": "open/sesame+"}], "actions": ["Read", "Write", "List"]}]}`
	if err := errors.Join(s.host.Share(dir), s.host.WriteFile("/srv/users.json", []byte(users), 0o600)); err != nil {
		t.Fatal(err)
	}
	weed := dir + "/bin/weed"
	s.sh(t, "ip route del default; systemd-run -u weed "+weed+" server -dir=/srv -ip=127.0.0.1 -ip.bind=0.0.0.0 -master.telemetry=false "+
		"-master.volumeSizeLimitMB=200 -volume.max=30 -volume.port=8380 -s3 -s3.config=/srv/users.json")
	eventually(t, 2*time.Minute, "the store has its bucket", func() error {
		out, _, err := s.host.Run(t.Context(), "sh", "-c", "ss -ltn | grep -q :8333 && echo s3.bucket.create -name backups | timeout 60 "+weed+" shell")
		return errors.Join(err, matchesAll(out, "created bucket"))
	})
	c.mustDcos(t, "secret", "set", "/backup-key", "--file", c.file(t, seaweedKey))
	return s
}

func (s *seaweed) sh(t *testing.T, script string) {
	t.Helper()
	if out, errs, err := s.host.Run(t.Context(), "sh", "-ec", script); err != nil {
		t.Fatalf("%s: %v: %s%s", script, err, out, errs)
	}
}

func TestPowerCutDelaysBackupsToS3AndRestores(t *testing.T) {
	parallel(t)
	c := newClusterOn(t, 1, 2, forgetful)
	store := c.seaweed(t)
	dcos := func(line string) string { t.Helper(); return c.mustDcos(t, strings.Fields(line)...) }
	await := func(line, pattern string) {
		t.Helper()
		eventually(t, 3*time.Minute, line, func() error {
			out, err := c.dcos(t, strings.Fields(line)...)
			return errors.Join(err, matchesAll(out, pattern))
		})
	}
	cutPower := func() { // while the frozen store holds the work up
		t.Helper()
		for _, h := range c.agents {
			if err := errors.Join(h.PowerOff(), h.Boot(t.Context())); err != nil {
				t.Fatal(err)
			}
		}
		store.sh(t, "systemctl kill -s CONT weed")
	}
	dcos("package install " + ledgerPackage(t, 2, 35<<20) + " --yes")
	dcos("marathon app add " + c.file(t, `{"id": "/files", "instances": 2, "cpus": 0.1, "mem": 32, "taskKillGracePeriodSeconds": 1,
		"cmd": "set -e; cd $MESOS_SANDBOX/Data; test -f f || { head -c 99999 /dev/urandom >f; chown 7:8 f; chmod 600 f; sync; }; echo $(stat -c %u:%g:%a f) $(md5sum f); sleep 3600",
		"container": {"docker": {"image": "busybox:1"}, "volumes": [{"containerPath": "Data", "mode": "RW", "persistent": {"size": 8}}]}}`))
	dcos("secret set /wrong --file " + c.file(t, "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=wrong"))
	to := " --endpoint " + store.endpoint + " --keep 1 --to s3://"
	for flags, want := range map[string]string{"backups --secret /wrong": "refuses the access key", "other --secret /backup-key": "no bucket other"} {
		if _, err := c.dcos(t, strings.Fields("backup set ledger"+to+flags)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", flags, err, want)
		}
	}
	to += "backups/site=a --secret /backup-key"
	dcos("backup set files" + to)
	dcos("backup set ledger" + to)
	for _, h := range c.agents {
		if _, _, err := h.Run(t.Context(), "sync"); err != nil { // the package does not
			t.Fatal(err)
		}
	}

	c.mustDcos(t, "backup", "set", "ledger", "--schedule", "* * * * *")
	await("service plan status ledger save-backup", `\[save\].*STARTING`)
	store.sh(t, "systemctl kill -s STOP weed")
	dcos("backup set ledger --schedule never --no-wait")
	dcos("backup restore files --as files2 --no-wait")
	c.running(t, time.Minute, "/files2", 2)
	await("marathon pod list", "files2/restore")
	await("backup list ledger --json", `"running"`)
	cutPower()
	await("backup list ledger --json", `"idle"`)
	t.Log(dcos("backup list ledger --json"))
	dcos("backup restore ledger --as copy")
	for _, pod := range []string{"/node-0", "/node-1"} {
		if got, want := dcos("task exec copy"+pod+" md5sum /data/db/rows"), dcos("task exec ledger"+pod+" md5sum /data/db/rows"); got != want {
			t.Errorf("%s has %s, want %s", pod, got, want)
		}
	}
	await("marathon app list", "/files2")
	sums := map[string]int{}
	for _, k := range append(c.running(t, time.Minute, "/files", 2), c.running(t, time.Minute, "/files2", 2)...) {
		await("task log "+k.ID, "^7:8:600 ")
		sums[dcos("task log "+k.ID)]++
	}
	for sum, n := range sums {
		if n != 2 {
			t.Errorf("%d instances have %s, want the old one and its copy", n, sum)
		}
	}
	dcos("backup now ledger")
	key := c.file(t, `{"AccessKeyId": "id", "SecretAccessKey": "open/sesame+"}`)
	await("backup check s3://backups --endpoint "+store.endpoint+" --key-file "+key, `\AFOLDER.*\n.* volumes .* good\n.* ledger .* good\n\z`)
}

func TestDataEmptyVolumesPushOutNoBackups(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	target := c.postgresTarget(t)
	must(t, os.Chown(target, 1000, 1000))
	c.mustDcos(t, "package", "install", ledgerPackage(t, 1, 1<<10), "--yes")
	c.mustDcos(t, "backup", "set", "ledger", "--to", target, "--keep", "1")
	good := regexp.MustCompile(`\d{8}T\d{6}Z`).FindString(c.mustDcos(t, "backup", "list", "ledger"))
	want := c.mustDcos(t, "task", "exec", "ledger/node-0", "md5sum", "/data/db/rows")

	s := &service{c, "ledger"}
	must(t, s.host(t, s.ready(t, time.Minute, 1)["node-0"]).Crash())
	c.awaitOutput(t, `(?i)\blost\b`, "node", "list")
	c.mustDcos(t, "service", "pod", "replace", "ledger", "node-0", "--wait")
	_, err := c.dcos(t, "backup", "now", "ledger")
	must(t, matchesAll(fmt.Sprint(err), "empty volumes since backup "+good))
	c.mustDcos(t, "backup", "set", "ledger")
	c.mustDcos(t, "backup", "now", "ledger")
	c.mustDcos(t, "backup", "restore", "ledger", good, "--as", "copy")
	if got := c.mustDcos(t, "task", "exec", "copy/node-0", "md5sum", "/data/db/rows"); got != want {
		t.Errorf("the copy has %s, want %s", got, want)
	}
}

func TestDataOneEmptyVolumeOfAnAppPushesOutNoBackup(t *testing.T) {
	parallel(t)
	target := backupDisk(t)
	l := &lesson{dev: startDev(t, "--data-dir", t.TempDir(), "--host-paths", target)}
	scale := func(n int) {
		t.Helper()
		l.must(t, "marathon", "app", "update", "/db", fmt.Sprint("instances=", n))
		l.runningTasks(t, "/db", n)
	}
	l.define(t, keeper("/db", 1, nil))
	l.runningTasks(t, "/db", 1)
	l.backupFails(t, "--to", "set", "/db")
	l.must(t, "backup", "set", "/db", "--to", target, "--keep", "1")
	scale(2)
	l.must(t, "backup", "now", "/db")
	good := l.onlySeries(t, 1).Backups[0].Name
	scale(0)
	volumes, err := client.All(t.Context(), l.api.Volumes, client.Query{})
	must(t, err)
	eventually(t, time.Minute, "a volume is destroyed", func() error { return l.api.DestroyVolume(t.Context(), volumes[0].ID, false) })
	scale(2)
	l.backupFails(t, "empty volumes since backup "+good, "now", "/db")
	l.await(t, "backup check "+target, good+" .* good")
	l.end(t)
}
