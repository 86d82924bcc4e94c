//go:build proof

package integration

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// Many processes share few cores.
const hdfsOptions = `{
	"service": {"replace_after": "20s"},
	"names": {"mem": 384, "heap": 192, "disk": 512},
	"journals": {"mem": 256, "disk": 512},
	"data": {"cpus": 0.4, "mem": 384, "heap": 128, "disk": 1536},
	"hdfs": {"dfs.namenode.heartbeat.recheck-interval": 5000, "dfs.blocksize": "16m",
		"dfs.qjournal.write-txns.timeout.ms": 60000, "dfs.qjournal.start-segment.timeout.ms": 60000}
}`

var checksum = regexp.MustCompile(`[0-9a-f]{32}`)

// files is an HDFS service with a client: a task that has only what `dcos service endpoints`
// prints.
type files struct {
	service
}

// connect starts the client, not on one of the given hosts.
func (f *files) connect(t *testing.T, not ...string) {
	t.Helper()
	app := imageApp("/client", "apache/hadoop:3.5.0")
	app["cpus"], app["mem"] = 0.2, 512
	app["constraints"] = [][]string{{"hostname", "UNLIKE", strings.Join(append(not, "none"), "|")}}
	app["env"] = map[string]string{
		"CORE": f.c.mustDcos(t, "service", "endpoints", "hdfs", "core-site.xml"),
		"SITE": f.c.mustDcos(t, "service", "endpoints", "hdfs", "hdfs-site.xml"),
	}
	app["cmd"] = `mkdir /tmp/conf && echo "$CORE" >/tmp/conf/core-site.xml && echo "$SITE" >/tmp/conf/hdfs-site.xml &&
echo 'exec java -Xmx128m -XX:+UseSerialGC -cp "/tmp/conf:/opt/hadoop/share/hadoop/common/lib/*" org.apache.hadoop."$@"' >/tmp/run &&
exec sleep 100000`
	f.c.create(t, app)
	f.c.running(t, time.Minute, "/client", 1)
}

// sh runs a command in the client.
func (f *files) sh(t *testing.T, command string) (string, error) {
	t.Helper()
	out, err := f.c.dcosWithin(t, 10*time.Minute, "task", "exec", "/client", "sh", "-c", command)
	return strings.TrimSpace(out), err
}

// leads returns an error unless a name node leads.
func (f *files) leads(t *testing.T, name string) error {
	t.Helper()
	out, err := f.sh(t, "sh /tmp/run hdfs.tools.DFSHAAdmin -getServiceState "+name)
	if err != nil || !strings.HasSuffix(out, "active") {
		return fmt.Errorf("%s is %s, %w", name, out, err)
	}
	return nil
}

// has fails the test unless a file has the contents with a checksum, in three copies.
func (f *files) has(t *testing.T, name, sum string) {
	t.Helper()
	if out, err := f.sh(t, "sh /tmp/run fs.FsShell -cat "+name+" | md5sum"); err != nil || !strings.Contains(out, sum) {
		t.Fatalf("%s has the checksum %s, want %s: %v", name, out, sum, err)
	}
	eventually(t, 3*time.Minute, "all parts of the file have three copies", func() error {
		out, err := f.sh(t, "sh /tmp/run hdfs.tools.DFSck /")
		if err != nil || !strings.Contains(out, "is HEALTHY") || !strings.Contains(out, "Under-replicated blocks:\t0 ") {
			return fmt.Errorf("%s, %w", out, err)
		}
		return nil
	})
}

func TestServiceHDFSKeepsFilesWhenTheLeadingNameNodeDies(t *testing.T) {
	c := clusterAcross(t, "a", "b", "c", "a", "b")
	c.offer(t, "apache/hadoop:3.5.0")
	f := &files{service{c, "hdfs"}}
	pods := f.install(t, hdfsOptions, 10*time.Minute, 8)
	f.connect(t, pods["name-0"].Hostname, pods["name-1"].Hostname)
	leads, follows := pods["name-0"], pods["name-1"]
	if f.leads(t, "name-0") != nil {
		leads, follows = follows, leads
	}

	// 300 MB in half a minute. The host dies when a third is written.
	type result struct {
		out string
		err error
	}
	done := make(chan result, 1)
	go func() {
		out, err := f.sh(t, `for i in $(seq 60); do head -c 5000000 /dev/urandom; echo $i >/tmp/written; sleep 0.5; done | tee /tmp/file | sh /tmp/run fs.FsShell -put - /file && md5sum </tmp/file`)
		done <- result{out, err}
	}()
	eventually(t, 2*time.Minute, "a third of the file is written", func() error {
		if out, err := f.sh(t, "cat /tmp/written"); err != nil || len(out) < 2 || out < "20" {
			return fmt.Errorf("%s of 60 parts, %w", out, err)
		}
		return nil
	})
	if err := f.host(t, leads).Crash(); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	eventually(t, 2*time.Minute, "the other name node leads", func() error { return f.leads(t, follows.Name) })
	t.Logf("%s led %v after the host had died", follows.Name, time.Since(began).Round(100*time.Millisecond))
	r := <-done
	if r.err != nil {
		t.Fatalf("write: %v\n%s", r.err, r.out)
	}
	sum := checksum.FindString(r.out)
	if sum == "" {
		t.Fatalf("no checksum in %q", r.out)
	}
	t.Logf("the file was complete %v after the host had died", time.Since(began).Round(100*time.Millisecond))
	f.moved(t, 10*time.Minute, leads)
	f.ready(t, 10*time.Minute, 8)
	t.Logf("everything was replaced %v after the host had died", time.Since(began).Round(time.Second))
	f.has(t, "/file", sum)

	// The replaced name node knows everything: it takes over.
	c.mustDcos(t, "service", "pod", "restart", "hdfs", follows.Name)
	eventually(t, 2*time.Minute, "the replaced name node leads", func() error { return f.leads(t, leads.Name) })
	f.has(t, "/file", sum)
	f.ready(t, 5*time.Minute, 8)

	f.update(t, `{"data": {"count": 4}}`)
	f.ready(t, 10*time.Minute, 9)
	f.update(t, `{"data": {"count": 3}}`)
	f.ready(t, 10*time.Minute, 8)
	f.has(t, "/file", sum)
	c.mustDcos(t, "marathon", "app", "remove", "/client")
	c.mustDcos(t, "package", "uninstall", "hdfs", "--yes")
	f.gone(t, 2*time.Minute)
}

func TestServiceHDFSOnASingleMachine(t *testing.T) {
	c := newCluster(t, 1, 1)
	c.offer(t, "apache/hadoop:3.5.0")
	f := &files{service{c, "hdfs"}}
	f.install(t, `{}`, 5*time.Minute, 2)
	f.connect(t)
	if out, err := f.sh(t, "echo kept | sh /tmp/run fs.FsShell -put - /file"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c.mustDcos(t, "service", "pod", "restart", "hdfs", "name-0")
	f.ready(t, 3*time.Minute, 2)
	if out, err := f.sh(t, "sh /tmp/run fs.FsShell -cat /file"); err != nil || out != "kept" {
		t.Errorf("the file has %q, %v", out, err)
	}
}

func TestServiceHDFSInTwoZonesUpdatesFromItsFirstReleaseAndWaitsForAHungNode(t *testing.T) {
	c := clusterAcross(t, "a", "b", "a")
	c.offer(t, "apache/hadoop:3.5.0")
	f := &files{service{c, "hdfs"}}
	c.mustDcos(t, "package", "install", "hdfs", "--package-version", "3.5.0", "--yes", "--no-wait", "--options", c.file(t, hdfsOptions))
	f.ready(t, 10*time.Minute, 8)
	f.connect(t)
	out, err := f.sh(t, "head -c 1000000 /dev/urandom | tee /tmp/file | sh /tmp/run fs.FsShell -put - /file && md5sum </tmp/file")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c.mustDcos(t, "package", "update", "hdfs", "--package-version", "3.5.0-1", "--yes", "--no-wait")
	pods := f.ready(t, 15*time.Minute, 8)

	f.hangJava(t, pods["name-1"], "namenode.NameNode")
	f.update(t, `{"names": {"java_options": ["-Da=b"]}}`)
	f.waitsFor(t, 8*time.Minute, pods, "name-1")
	f.ready(t, 10*time.Minute, 8)
	f.has(t, "/file", checksum.FindString(out))
}
