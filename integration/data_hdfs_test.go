//go:build proof

package integration

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
)

// olderHDFS returns the options of a small HDFS with the version of Hadoop before the package's.
func olderHDFS(names, data int) string {
	return fmt.Sprintf(`{
		"service": {"image": "apache/hadoop:3.4.2"},
		"names": {"count": %d, "cpus": 0.8, "mem": 512, "heap": 160, "disk": 512, "java_options": ["-XX:TieredStopAtLevel=1"]},
		"journals": {"cpus": 0.8, "mem": 320, "disk": 512},
		"data": {"count": %d, "cpus": 0.8, "mem": 512, "heap": 128, "disk": 512, "java_options": ["-XX:TieredStopAtLevel=1"]},
		"hdfs": {"dfs.replication": %[2]d, "dfs.blocksize": "1m", "dfs.ha.tail-edits.period": "3s", "dfs.namenode.safemode.extension": 0,
			"dfs.qjournal.write-txns.timeout.ms": 60000, "dfs.qjournal.start-segment.timeout.ms": 60000}
	}`, names, data)
}

// within runs a script in the first data node. It can call hdfs, and jmx for a bean of the first name node.
func (f *files) within(t *testing.T, script string) string {
	t.Helper()
	return slowly(t, f.c, "task", "exec", f.name+"/data-0", "sh", "-ec", `hdfs() { sh /etc/hdfs/hdfs "$@"; }
		jmx() { curl -sS "http://`+f.endpoint(t, "name-http")[0]+`/jmx?qry=Hadoop:service=NameNode,name=$1"; }
		`+script)
}

// write creates a file of three blocks and returns its checksum.
func (f *files) write(t *testing.T, name string) string {
	t.Helper()
	return checksum.FindString(f.within(t, "head -c 3000000 /dev/urandom >/tmp/file; hdfs dfs -put /tmp/file "+name+"; md5sum </tmp/file"))
}

// occupy makes the data node on host the only busy one, and waits until the name node knows. A data node counts
// idle connections as load, and keeps them for a minute.
func (f *files) occupy(t *testing.T, host string) {
	t.Helper()
	for range 20 {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", net.JoinHostPort(host, "9866"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
	}
	busy := regexp.MustCompile(`"TotalLoad" : [2-9]\d`)
	eventually(t, 30*time.Second, "the name node sees the load", func() error {
		if out := f.within(t, "jmx FSNamesystemState"); !busy.MatchString(out) {
			return errors.New(out)
		}
		return nil
	})
}

// upgrade takes the service to the package's version of Hadoop.
func (f *files) upgrade(t *testing.T, instances int) {
	t.Helper()
	before := f.write(t, "/before")
	slowly(t, f.c, "service", "plan", "start", "hdfs", "prepare-upgrade", "--wait")
	during := f.write(t, "/during")
	f.update(t, `{"service": {"image": "apache/hadoop:3.5.0"}}`)
	f.ready(t, 15*time.Minute, instances)
	saysAll(t, f.within(t, "jmx NameNodeInfo"), `"SoftwareVersion" : "3.5.0"`, `"finalizeTime" : 0`)
	slowly(t, f.c, "service", "plan", "start", "hdfs", "finish-upgrade", "--wait")
	saysAll(t, f.within(t, "hdfs dfsadmin -rollingUpgrade query; hdfs dfs -get /before /during /tmp; md5sum /tmp/before /tmp/during"),
		"There is no rolling upgrade", before, during)
}

func TestDataHDFSKnowsZonesAndIsUpgraded(t *testing.T) {
	c := clusterAcross(t, "a", "a")
	c.offer(t, "apache/hadoop:3.4.2", "apache/hadoop:3.5.0")
	f := &files{service{c, "hdfs"}}
	logJavaOnFailure(t, c)
	pods := f.install(t, olderHDFS(1, 2), 6*time.Minute, 3)
	f.upgrade(t, 3)

	// The name node first knows the new machine as a client's.
	c.joinIn(t, "b")
	f.connect(t, pods["data-0"].Hostname, pods["data-1"].Hostname)
	if out, err := f.sh(t, "sh /tmp/run fs.FsShell -cat /before >/dev/null"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	f.update(t, `{"data": {"count": 3}}`)
	f.occupy(t, f.ready(t, 5*time.Minute, 4)["data-2"].IP)
	out := f.within(t, "head -c 12000000 /dev/zero | hdfs dfs -put - /spread; hdfs fsck /spread -files -blocks -racks")
	if strings.Count(out, "/a/") != 12 || strings.Count(out, "/b/") != 12 {
		t.Errorf("want each of 12 blocks in both zones:\n%s", out)
	}
	f.shows(t, "Missing blocks +0", `Under-replicated blocks +\d`, "Dead data nodes +0", "Free space +[1-9]")
}

// backedUpHDFS returns a service that is yet to be installed, and a directory for its backups.
func backedUpHDFS(t *testing.T, agents int, images ...string) (f *files, target string) {
	t.Helper()
	c := newCluster(t, 1, agents)
	for _, h := range c.agents { // room for two services; the next step restarts the agents
		mustRun(t, h, "sh", "-c", "echo 'resources: cpus:8' >>/etc/dcos/config.yaml")
	}
	target = c.postgresTarget(t)
	must(t, os.Chown(target, 1000, 1000))
	c.offer(t, images...)
	logJavaOnFailure(t, c)
	return &files{service{c, "hdfs"}}, target
}

// restore brings a scheduled backup into a new service as the manual says, and compares the two.
func (f *files) restore(t *testing.T, target string, instances int) {
	t.Helper()
	c, restored := f.c, &files{service{f.c, "restored"}}
	slowly(t, c, "backup", "set", "hdfs", "--to", target, "--schedule", "0 0 1 1 *")
	sum := f.write(t, "/file")
	c.mustDcos(t, "backup", "set", "hdfs", "--schedule", "* * * * *", "--no-wait")
	eventually(t, 4*time.Minute, "the schedule has made a second backup", func() error {
		if out := c.mustDcos(t, "backup", "list", "hdfs", "--json"); strings.Count(out, `"bytes"`) < 2 {
			return errors.Join(errors.New(out), pause(t.Context(), 2*time.Second))
		}
		return nil
	})
	c.mustDcos(t, "backup", "set", "hdfs", "--schedule", "never", "--no-wait")
	slowly(t, c, "backup", "restore", "hdfs", "--as", "restored")
	restored.ready(t, 10*time.Minute, instances)
	const list = "hdfs dfs -ls -R /"
	if got, want := restored.within(t, list), f.within(t, list); got != want {
		t.Errorf("restored:\n%s\nwant:\n%s", got, want)
	}

	binary, env := c.commandLine(t)
	blocks := exec.CommandContext(t.Context(), "sh", "-c", `"$0" task exec hdfs/data-0 sh -c 'cd /data/blocks && tar -cf - current/BP-*/current/finalized' |
		"$0" task exec -i restored/data-0 tar -C /data/blocks -xf -`, binary)
	blocks.Env = append(env, "DCOS_URL="+c.someURL(t.Context()))
	if out, err := blocks.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c.mustDcos(t, "service", "pod", "restart", "restored", "data-0")
	restored.ready(t, 5*time.Minute, instances)
	slowly(t, c, "service", "plan", "start", "restored", "finish-restore", "--wait")
	saysAll(t, restored.within(t, "hdfs dfs -cat /file | md5sum"), sum)
}

func TestDataHDFSIsRestoredFromAScheduledBackup(t *testing.T) {
	f, target := backedUpHDFS(t, 1, "apache/hadoop:3.5.0")
	f.install(t, strings.Replace(olderHDFS(1, 1), "3.4.2", "3.5.0", 1), 6*time.Minute, 2)
	f.restore(t, target, 2)
}

func TestDataHDFSWithTwoNameNodesIsUpgradedAndRestored(t *testing.T) {
	f, target := backedUpHDFS(t, 3, "apache/hadoop:3.4.2", "apache/hadoop:3.5.0")
	f.install(t, olderHDFS(2, 1), 10*time.Minute, 6)
	f.upgrade(t, 6)
	// As the standby, the first name node gets the edits from the journals.
	f.within(t, "hdfs haadmin -failover name-0 name-1")
	f.restore(t, target, 6)
}
