//go:build proof

package integration

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/hosts/cache"
	"github.com/dcos-go/dcos/integration/images"
)

// offerPostgres offers the look-alike with conda-forge's build of a major version in place of its own, and with pgvector.
func (c *cluster) offerPostgres(t *testing.T, major string) {
	t.Helper()
	dir, err := cache.Build(t.Context(), "postgresql-"+major+"-with-vector", func(ctx context.Context, dir string) error {
		cmd := exec.CommandContext(ctx, "sh", "-ec", `micromamba create -qy -p "$PWD/opt/pg$0" --relocate-prefix /opt/pg$0 -c conda-forge pgvector postgresql=$0
			mkdir -p usr/lib usr/share; touch usr/lib/.wh.postgresql usr/share/.wh.postgresql
			for name in dl.so.2 rt.so.1 pthread.so.0; do cp -L /usr/lib/$(uname -m)-linux-gnu/lib$name opt/pg$0/lib; done
			tar --exclude '*.a' --exclude include --exclude terminfo --exclude man --exclude doc -cf - opt usr | gzip -1 >layer.tgz
			rm -r opt usr`, major)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("install PostgreSQL with micromamba: %w: %s", err, out)
		}
		return nil
	})
	must(t, err)
	image, err := images.Get(t.Context(), postgresImage)
	must(t, err)
	file, err := image.ConfigFile()
	must(t, err)
	file.Config.Env[0] = "PATH=/opt/pg" + major + "/bin:/usr/local/bin:/usr/bin"
	image, err = mutate.Config(image, file.Config)
	must(t, err)
	layer, err := tarball.LayerFromFile(filepath.Join(dir, "layer.tgz"))
	must(t, err)
	image, err = mutate.AppendLayers(image, layer)
	must(t, err)
	c.pushPostgres(t, major, image)
}

// pushPostgres offers an image of a major version. Unlike Debian's builds, conda-forge's insist on
// their directory, so that of another version leads to where its image lends it.
func (c *cluster) pushPostgres(t *testing.T, major string, image v1.Image) {
	t.Helper()
	var links bytes.Buffer
	w := tar.NewWriter(&links)
	for _, other := range []string{"17", "18"} {
		if dir := "opt/pg" + other; other != major {
			must(t, w.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: dir, Linkname: "/var/lib/postgresql/programs/" + other + "/" + dir}))
		}
	}
	must(t, w.Close())
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(links.Bytes())), nil })
	must(t, err)
	image, err = mutate.AppendLayers(image, layer)
	must(t, err)
	must(t, c.registry.Push(t.Context(), "postgres:"+major+"-trixie", image))
}

func TestDataPostgresLosesNoCommitWhateverHappensToItsPrimary(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 3)
	c.offer(t, postgresImage)
	p := installPostgres(t, c, "{"+postgresNodes+"}")
	primary := p.write(t)
	signal := func(h *hosts.Host, s syscall.Signal, name string) error {
		all, err := h.Processes()
		for _, process := range all {
			if strings.HasPrefix(process.Name, name) {
				_ = syscall.Kill(process.Machine, s) // it may have ended
			}
		}
		return err
	}
	cut := func(h *hosts.Host, from []*hosts.Host) (err error) { // the writers still reach it
		for _, o := range from {
			if o != h {
				err = errors.Join(err, c.net.Cut(h, o), c.net.Cut(o, h))
			}
		}
		return err
	}
	failsOver := func(after string, err error) (old *hosts.Host) {
		t.Helper()
		must(t, err)
		old, primary = primary, p.resumes(t, after, primary)
		return old
	}

	must(t, failsOver("a power cut", primary.PowerOff()).Boot(t.Context()))
	p.inStep(t)
	must(t, signal(failsOver("a frozen machine", signal(primary, syscall.SIGSTOP, "")), syscall.SIGCONT, ""))
	p.inStep(t)
	failsOver("a frozen server", signal(primary, syscall.SIGSTOP, "postgres"))
	p.inStep(t)
	_, err := primary.Enter("nft", "add table ip sql; add chain ip sql in { type filter hook input priority 0; }; add rule ip sql in iif != lo tcp dport 5432 drop")
	mustRun(t, failsOver("a blocked port", err), "nft", "delete table ip sql")
	p.inStep(t)

	must(t, cut(primary, c.masters))
	eventually(t, 3*time.Minute, "the master has lost the primary", func() error {
		s, err := c.status(t.Context())
		if s.Nodes["lost"] == 0 {
			return errors.Join(err, fmt.Errorf("nodes %v", s.Nodes))
		}
		return nil
	})
	if p.resumes(t, "a cut from the masters", nil) != primary {
		t.Fatal("the primary has changed, although its standbys reach it")
	}
	failsOver("a cut from everybody", cut(primary, c.agents))
	must(t, c.net.HealAll())
	p.inStep(t)

	old := failsOver("a power cut without masters", errors.Join(c.masters[0].PowerOff(), primary.PowerOff()))
	must(t, errors.Join(c.masters[0].Boot(t.Context()), old.Boot(t.Context())))
	p.inStep(t)
	for _, h := range c.agents {
		must(t, h.PowerOff())
	}
	for _, h := range c.agents {
		must(t, h.Boot(t.Context()))
	}
	p.inStep(t)
	p.verify(t)
}

func TestDataPostgresIsReplacedResizedAndTakenOver(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 4)
	c.offer(t, postgresImage)
	p := installPostgres(t, c, `{"service": {"replace_after": "10s"}, `+postgresNodes+"}")
	old := p.write(t)
	first := p.ready(t, time.Minute, 3)["node-0"]
	must(t, old.Crash())
	p.moved(t, 4*time.Minute, first)
	p.inStep(t)

	p.update(t, `{"postgres": {"work_mem": "plenty"}}`)
	c.awaitOutput(t, `invalid value for parameter .*work_mem`, "task", "log", "postgres/", "stderr", "--completed")
	p.resumes(t, "a wrong setting", nil)
	p.update(t, `{"postgres": {"work_mem": null, "max_connections": 30}, "users": ["app", "no"], "databases": [{"name": "select", "owner": "no"}]}`)
	p.ready(t, 5*time.Minute, 3)
	got := p.query(t, p.resumes(t, "an update", nil), "SHOW max_connections; SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = 'select'")
	if !slices.Equal(got, []string{"30", "no"}) {
		t.Errorf("the limit and the owner are %v", got)
	}
	for _, count := range []int{1, 3} {
		p.update(t, fmt.Sprintf(`{"nodes": {"count": %d}}`, count))
		p.ready(t, 5*time.Minute, count)
		p.resumes(t, fmt.Sprint("a count of ", count), nil)
	}

	takeOver := []string{"task", "exec", "postgres/node-0", "/opt/dcos/bin/dcos", "keeper", "take-over"}
	if _, err := c.dcos(t, takeOver...); err == nil {
		t.Fatal("node-0 takes over a working service")
	}
	pods := p.ready(t, 3*time.Minute, 3)
	must(t, p.host(t, pods["node-1"]).PowerOff())
	p.resumes(t, "the loss of one node", p.host(t, pods["node-1"])) // from now on node-0 has every commit
	must(t, p.host(t, pods["node-2"]).PowerOff())
	c.awaitOutput(t, "check-servers of /postgres has failed", "status")
	c.awaitOutput(t, "takes over", takeOver...)
	p.verify(t)
	c.awaitOutput(t, "COMPLETE", "service", "plan", "status", "postgres", "check-servers")
}

func TestDataPostgresIsLockedAndRestoredAcrossAFailover(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 3)
	c.offerPostgres(t, "18")
	target := c.postgresTarget(t)
	p := installPostgres(t, c, `{"security": {"enabled": true, "certificate_lifetime": "2m"}, `+postgresNodes+"}")
	if _, err := p.connect(t.Context(), c.agents[0]); err == nil || !strings.Contains(err.Error(), "no encryption") {
		t.Fatalf("a client without TLS: %v", err)
	}
	ca := c.mustDcos(t, "service", "endpoints", "postgres", "ca.crt")
	p.tls = "sslmode=verify-full sslrootcert=" + c.file(t, ca)
	primary := p.write(t)
	psql := func(conf string) (string, error) {
		return c.dcos(t, "task", "exec", "postgres/node-1", "--", "sh", "-c",
			`cd /tmp; printf %s "$0" >ca.crt; printf %s "$1" >conf; PGSERVICEFILE=conf psql service=app -wc 'SELECT version()'`, ca, conf)
	}
	conf := c.mustDcos(t, "service", "endpoints", "postgres", "pg_service.conf")
	out, err := psql(strings.ReplaceAll(conf, "<secret /postgres.app>", postgresPassword))
	must(t, errors.Join(err, matchesAll(out, "PostgreSQL 18")))
	_, err = psql(conf)
	must(t, matchesAll(fmt.Sprint(err), "password authentication failed"))
	serials := map[string]bool{}
	eventually(t, 3*time.Minute, "the certificate is renewed", func() error {
		conn, err := p.connect(t.Context(), primary)
		must(t, err)
		defer conn.Close(t.Context())
		if secure, ok := conn.Conn().(*tls.Conn); ok {
			serials[secure.ConnectionState().PeerCertificates[0].SerialNumber.String()] = true
		}
		if len(serials) < 2 {
			return errors.Join(errors.New("it is the first"), pause(t.Context(), time.Second))
		}
		return nil
	})
	p.mu.Lock()
	if p.broken > 0 {
		t.Errorf("%d writes failed during the renewal", p.broken)
	}
	p.mu.Unlock()
	c.awaitOutput(t, `(?i)standbys.* 2`, "service", "figures", "postgres")

	_, err = c.dcosWithin(t, 6*time.Minute, "backup", "set", "postgres", "--to", target)
	must(t, err)
	primary = p.resumes(t, "the first backup", nil)
	logs, err := filepath.Glob(target + "/*/logs")
	must(t, err)
	must(t, os.Chmod(logs[0], 0o500))
	p.query(t, primary, "CREATE TABLE dropped AS SELECT generate_series(1, 1000) n")
	before := time.Now().Add(time.Millisecond)
	_, _ = c.dcos(t, "service", "plan", "start", "postgres", "check-archive") // its schedule may have started it
	c.awaitOutput(t, "check-archive of /postgres has failed", "status")
	c.awaitOutput(t, "does not reach the backups.*permission denied", "service", "plan", "status", "postgres", "check-archive")

	// The primary dies with log that it could not send.
	must(t, errors.Join(primary.PowerOff(), os.Chmod(logs[0], 0o700)))
	p.query(t, p.resumes(t, "a power cut", primary), "DROP TABLE dropped")
	must(t, errors.Join(primary.Boot(t.Context()), primary.Share(target)))
	mustRun(t, primary, "systemctl", "restart", "dcos")
	p.inStep(t)
	p.verify(t)
	const digest = "SELECT md5(string_agg(id, '' ORDER BY id)) FROM commits"
	sql := func(instance, query string) string {
		return strings.TrimSpace(c.mustDcos(t, "task", "exec", instance, "--", "psql", "app", "-Atc", query))
	}
	want := sql("postgres/node-0", digest)
	eventually(t, 3*time.Minute, "the log is sent", func() error {
		_, _ = c.dcos(t, "service", "plan", "stop", "postgres", "check-archive") // unless its schedule has cleared it
		_, err := c.dcos(t, "service", "plan", "start", "postgres", "check-archive", "--wait")
		return err
	})
	restore := func(as string, count int, more ...string) error {
		options := c.file(t, fmt.Sprintf(`{"nodes": {"count": %d, "cpus": 0.2}}`, count))
		_, err := c.dcosWithin(t, 8*time.Minute, append([]string{"backup", "restore", "postgres", "--as", as, "--options", options}, more...)...)
		return err
	}
	must(t, restore("latest", 1))
	if got := sql("latest/node-0", digest); got != want {
		t.Errorf("the restored commits have the digest %s, want %s", got, want)
	}
	must(t, restore("earlier", 3, "--at", before.Format(time.RFC3339Nano)))
	if got := sql("earlier/node-2", "SELECT sum(n) FROM dropped"); got != "500500" {
		t.Errorf("the dropped table has the sum %s", got)
	}
	backups, err := filepath.Glob(target + "/*/backups/*")
	must(t, err)
	must(t, restore("named", 1, filepath.Base(backups[0])))
	if got := sql("named/node-0", "SELECT count(*) > 0 AND max(at) < '"+before.Format(time.RFC3339Nano)+"' FROM beats"); got != "t" {
		t.Error("the named backup is empty, or has later rows")
	}
	segments, err := filepath.Glob(logs[0] + "/" + strings.Repeat("?", 24))
	must(t, err)
	must(t, os.Truncate(segments[len(segments)-2], 70))
	must(t, matchesAll(fmt.Sprint(restore("damaged", 1)), "is damaged"))
}

func TestDataPostgresCarriesTheRailsShopThroughAFailover(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 3)
	c.offer(t, postgresImage)
	p := installPostgres(t, c, "{"+postgresNodes+"}")
	old := p.write(t)
	edge := p.host(t, p.ready(t, time.Minute, 3)["node-2"])
	c.mustDcos(t, "edge", "set", "external", "--nodes", edge.Name())
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(root, "docs", "examples"))))
	pushShop(t, c, dir)
	must(t, errors.Join(os.Remove(dir+"/shop/db.yaml"), os.Remove(dir+"/shop/nightly.yaml")))
	onEdge := "constraints: [[hostname, IS, " + edge.Name() + "]]"
	edit := strings.NewReplacer("/shop/db-password", "/postgres.app",
		"after: [db]", "", "constraints: [[hostname, GROUP_BY]]", "", "dependencies: [db]", onEdge,
		"shop@db.shop.dcos/shop", "app@primary.postgres.dcos/app?connect_timeout=5&keepalives_idle=5&keepalives_interval=2&tcp_user_timeout=10000")
	for _, name := range []string{"web", "worker", "migrate"} {
		path := filepath.Join(dir, "shop", name+".yaml")
		text, err := os.ReadFile(path)
		must(t, errors.Join(err, os.WriteFile(path, []byte(edit.Replace(string(text))), 0o600)))
	}
	_, err := c.dcosWithin(t, 6*time.Minute, "apply", dir+"/shop")
	must(t, err)
	web := c.running(t, time.Minute, "/shop/web", 1)[0]
	load := orderLoad(t, edge.IP())
	load.survived(t, "the start")

	must(t, old.PowerOff())
	primary := p.resumes(t, "a power cut", old)
	eventually(t, 2*time.Minute, "the shop takes orders again", func() error {
		if failures := load.goesOn(t, 20); len(failures) > 0 {
			return errors.New(failures[0])
		}
		return nil
	})
	taken := load.stop(t)
	stored := p.query(t, primary, "SELECT item FROM orders")
	for _, item := range taken {
		if !slices.Contains(stored, item) {
			t.Fatalf("the order %s is lost", item)
		}
	}
	if now := c.running(t, time.Minute, "/shop/web", 1)[0]; now.ID != web.ID {
		t.Errorf("the shop was restarted: %s, then %s", web.ID, now.ID)
	}
	eventually(t, 2*time.Minute, "the worker has shipped all orders", func() error {
		return matchesAll(p.query(t, primary, "SELECT count(*) FROM orders WHERE shipped_at IS NULL")[0], "^0$")
	})
}
