//go:build proof

package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/hosts/cache"
)

// addDisk gives an agent a further disk. While it is frozen, every write to it hangs.
func addDisk(t *testing.T, h *hosts.Host) (fsfreeze func(flag string) error) {
	t.Helper()
	must(t, cache.Need(t.Context(), cache.Tool{Program: "mkfs.ext4", Package: "e2fsprogs"}))
	dir := filepath.Join(t.TempDir(), "disk")
	must(t, os.Mkdir(dir, 0o755))
	shell := func(script string) error {
		return cache.Run(exec.CommandContext(context.WithoutCancel(t.Context()), "sh", "-ec", script, dir))
	}
	must(t, shell(`truncate -s 4G "$0.img"; mkfs.ext4 -q "$0.img"; mount -o loop "$0.img" "$0"`))
	fsfreeze = func(flag string) error { return shell(`mountpoint -q "$0"; fsfreeze ` + flag + ` "$0"`) }
	t.Cleanup(func() {
		_ = fsfreeze("--unfreeze") // fails unless it is frozen
		must(t, syscall.Unmount(dir, syscall.MNT_DETACH))
	})
	must(t, h.Share(dir))
	mustRun(t, h, "sh", "-ec", `echo 'disks: ["path:`+dir+`"]' >>/etc/dcos/config.yaml; systemctl restart dcos`)
	return fsfreeze
}

func TestDataPostgresOfFiveOutlastsAHungDiskAndTwoMachines(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 5)
	c.offer(t, postgresImage)
	fsfreeze := map[*hosts.Host]func(string) error{}
	for _, h := range c.agents {
		fsfreeze[h] = addDisk(t, h)
	}
	c.mustBeHealthy(t)
	p := installPostgres(t, c, `{"users": ["app", "former"], "nodes": {"cpus": 0.9, "mem": 384, "disk": 1024, "disk_type": "path"}}`)
	old := p.write(t)
	p.update(t, `{"nodes": {"count": 5}}`)
	pods := p.ready(t, 5*time.Minute, 5)
	c.mustDcos(t, "task", "exec", "postgres/node-0", "--", "psql", "-c", "ALTER ROLE former NOLOGIN")

	must(t, fsfreeze[old]("--freeze"))
	primary := p.resumes(t, "a hung disk", old)
	if p.query(t, primary, "SELECT rolcanlogin FROM pg_roles WHERE rolname = 'former'")[0] != "f" {
		t.Error("the failover has let in a user who was locked out")
	}
	c.awaitOutput(t, "check-servers of /postgres has failed", "status")
	c.awaitOutput(t, "node-0 does not answer its peers", "service", "plan", "status", "postgres", "check-servers")
	must(t, fsfreeze[old]("--unfreeze"))
	c.awaitOutput(t, `(?s)(true +5.*){5}`, "task", "exec", "postgres/node-0", "/opt/dcos/bin/dcos", "keeper", "status")

	must(t, errors.Join(p.host(t, pods["node-0"]).PowerOff(), primary.PowerOff()))
	p.resumes(t, "two power cuts", primary)
	p.verify(t)
	eventually(t, 6*time.Minute, "the check runs without node-0", func() error {
		out, _ := c.dcos(t, "service", "plan", "status", "postgres", "check-servers") // it fails with the plan
		return errors.Join(matchesAll(out, `node-[1-4].*does not answer its peers`), pause(t.Context(), 2*time.Second))
	})
}

func TestDataPostgresComesBackFromAScheduledBackupInS3AfterItsUninstall(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.logPostgres(t)
	c.offer(t, postgresImage)
	store := []string{"--endpoint", c.objectStore(t), "--secret", "/key"}
	options := c.file(t, `{"nodes": {"count": 1, "cpus": 0.5, "mem": 384, "disk": 1024}}`)
	sql := func(service, query string) string {
		return strings.TrimSpace(c.mustDcos(t, "task", "exec", service+"/node-0", "--", "psql", "app", "-Atc", query))
	}
	c.mustDcos(t, "secret", "set", "/key", "--file", c.file(t, "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=secret"))
	slowly(t, c, "package", "install", "postgres", "--yes", "--options", options)
	slowly(t, c, append([]string{"backup", "set", "postgres", "--to", "s3://backups", "--schedule", "never"}, store...)...)
	sql("postgres", "CREATE TABLE rows AS SELECT n, random() FROM generate_series(1, 10000) n")
	const digest = "SELECT md5(string_agg(rows::text, '' ORDER BY n)) FROM rows"
	want := sql("postgres", digest)
	c.mustDcos(t, "backup", "set", "postgres", "--schedule", "* * * * *", "--no-wait")
	c.awaitOutput(t, `^/postgres +\d{8}T.*\n/postgres +\d{8}T`, "backup", "list", "postgres")
	slowly(t, c, "package", "uninstall", "postgres", "--yes")

	list := c.mustDcos(t, "backup", "list", "postgres")
	newest := ""
	for _, name := range regexp.MustCompile(`\d{8}T\d{6}Z`).FindAllString(list, -1) {
		newest = max(newest, name)
	}
	folder := regexp.MustCompile(`s3://backups/\S+`).FindString(list)
	for i, from := range [][]string{{"postgres"}, append([]string{"--from", folder, "--package", "postgres", "--options", options}, store...)} {
		as := fmt.Sprint("copy", i)
		slowly(t, c, append(append([]string{"backup", "restore"}, from...), newest, "--as", as)...)
		if got := sql(as, digest); got != want {
			t.Errorf("%v: the rows have the digest %s, want %s", from, got, want)
		}
	}
}
