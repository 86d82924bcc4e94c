package packages_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
)

// fileOfFirst returns a file of the first instance of a pod, without facts and secrets.
func fileOfFirst(t *testing.T, name, options, pod, path string) string {
	t.Helper()
	var b strings.Builder
	for _, f := range instance(t, define(t, name, options), pod, 0, "").Pod.Containers[0].Files {
		for _, part := range f.Parts {
			if f.Path == path {
				b.WriteString(part.Text)
			}
		}
	}
	return b.String()
}

func TestKafkaHDFSAndSparkRefuseInWordsWhatCannotWork(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, options, want string }{
		{"kafka", `{"brokers": {"count": 2}}`, "Choose 1, or 3 and more"},
		{"kafka", `{"brokers": {"heap": 5000}}`, "raise mem to at least 5192"},
		{"kafka", `{"brokers": {"heap": 3904}}`, ""},
		{"kafka", `{"kafka": {"advertised.listeners": "A://b:1"}}`, `"kafka.advertised.listeners" cannot be set`},
		{"kafka", `{"kafka": {"log.dir": "/x"}, "service": {"image": "own"}}`, `"kafka.log.dir" cannot be set`},
		{"kafka", `{"kafka": {"ssl.client.auth": "required"}}`, "come with security.enabled"},
		{"kafka", `{"kafka": {"super.users": "User:a"}, "security": {"enabled": true}}`, "cannot be set with security.enabled"},
		{"kafka", `{"security": {"users": [{"name": "a"}]}}`, "without security.enabled"},
		{"kafka", `{"security": {"enabled": true, "users": [{"name": "admin"}]}}`, "cannot limit admin"},
		{"kafka", `{"security": {"enabled": true, "users": [{"name": "a", "read": ["*"]}]}}`, ""},
		{"kafka", `{"kafka": {"retention.ms": 5}}`, "no such setting, but log.retention.ms"},
		{"kafka", `{"kafka": {"a\nnode.id": 5}}`, `"kafka.a\nnode.id" would have no effect`},
		{"kafka", `{"kafka": {"plugin.level": 5}, "service": {"image": "own"}}`, ""},
		{"kafka", `{"kafka": {"default.replication.factor": 4}}`, "brokers.count only 3"},
		{"kafka", `{"kafka": {"default.replication.factor": "many"}}`, "give a number of copies"},
		{"kafka", `{"kafka": {"default.replication.factor": "3", "min.insync.replicas": "1", "num.io.threads": 4}}`, ""},
		{"kafka", `{"external": {"hosts": ["a", "b"]}}`, "give a host for each"},
		{"kafka", `{"external": {"hosts": ["a", "b", "c"]}, "brokers": {"autoscale": {"max": 4}}}`, "there can be 4 brokers"},
		{"kafka", `{"external": {"hosts": ["a", "b", "a"]}}`, "has a twice"},
		{"kafka", `{"external": {"hosts": ["a", "a", "a"], "first_port": 19000}}`, ""},
		{"kafka", `{"external": {"first_port": 19000}}`, "without external.hosts"},
		{"hdfs", `{"names": {"heap": 2048}}`, "names.heap is 2048 MiB"},
		{"hdfs", `{"data": {"heap": 1000}}`, "data.heap is 1000 MiB"},
		{"hdfs", `{"hdfs": {"dfs.namenode.name.dir": "/x"}}`, `"hdfs.dfs.namenode.name.dir" cannot be set`},
		{"hdfs", `{"hdfs": {"dfs.namenode.rpc-address.hdfs.name-0": "x:1"}}`, "cannot be set"},
		{"hdfs", `{"hdfs": {"dfs.ha.fencing.methods": "sshfence"}}`, "cannot be set"},
		{"hdfs", `{"hdfs": {"dfs.datanode.du.reserved": 1}}`, "data.disk"},
		{"hdfs", `{"hdfs": {"dfs.replication": 2, "dfs.datanode.data.dir.perm": "750"}}`, ""},
		{"spark", `{"job": {"file": "x.py", "env": {"A;x": "1"}}}`, `"A;x" is no name for a variable`},
		{"spark", `{"job": {"file": "x.py", "env": {"A\n": "1"}}}`, "is no name for a variable"},
		{"spark", `{"conf": {"spark.a=b": "c"}}`, "is no name of a setting"},
		{"spark", `{"conf": {"spark.driver.memory": "8g"}}`, "use driver.heap"},
		{"spark", `{"conf": {"spark.worker.ui.port": 9}}`, "the service chooses the ports"},
		{"spark", `{"workers": {"heap": 2048}}`, "workers.heap is 2048 MiB"},
		{"spark", `{"driver": {"heap": 2048}}`, "driver.heap is 2048 MiB"},
		{"spark", `{"conf": {"spark.sql.shuffle.partitions": 5}, "driver": {"heap": 1024}}`, ""},
	} {
		d := define(t, c.name, c.options)
		if err := d.Check(installed(d)); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %s: %v, want %q", c.name, c.options, err, c.want)
		}
	}
}

func TestOptionsOfKafkaAndHDFSStayText(t *testing.T) {
	t.Parallel()
	const kafka = `{"service": {"image": "own"}, "kafka": {"a.rule": "^u\\d+$", "a.town": "Köln", "a\nnode.id": 1}, "brokers": {"java_options": ["-Da=\u2028 \"b\\"]}}`
	const hdfs = `{"hdfs": {"a</name>": "<b>&"}, "data": {"java_options": ["-Da=\u2028 \"b\\"]}}`
	for _, c := range []struct{ name, options, pod, file, want string }{
		{"kafka", kafka, "broker", "/etc/kafka/server.properties", `a.rule=^u\\d+$`},
		{"kafka", kafka, "broker", "/etc/kafka/server.properties", `a.town=K\u00f6ln`},
		{"kafka", kafka, "broker", "/etc/kafka/server.properties", `a\u000anode.id=1`},
		{"kafka", kafka, "broker", "/etc/kafka/java.options", "\"-Da=\u2028 \\\"b\\\\\""},
		{"hdfs", hdfs, "data", "/etc/hdfs/server.options", "\"-Da=\u2028 \\\"b\\\\\""},
		{"hdfs", hdfs, "data", "/etc/hdfs/hdfs-site.xml", "<name>a&lt;/name&gt;</name><value>&lt;b&gt;&amp;</value>"},
	} {
		if got := fileOfFirst(t, c.name, c.options, c.pod, c.file); !strings.Contains(strings.ToLower(got), strings.ToLower(c.want)) {
			t.Errorf("%s has no %s:\n%s", c.file, c.want, got)
		}
	}
}

func TestNoBrokerRestartsForASettingOfTheCluster(t *testing.T) {
	t.Parallel()
	usual, other := define(t, "kafka", ""), define(t, "kafka", `{"kafka": {"min.insync.replicas": 1}, "brokers": {"move_rate": 5}}`)
	if diff := cmp.Diff(instance(t, usual, "broker", 0, ""), instance(t, other, "broker", 0, "")); diff != "" {
		t.Errorf("(-usual +other):\n%s", diff)
	}
}

// Java does not start with two.
func TestAGarbageCollectorOfTheUserIsTheOnlyOne(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, section, pod, file string }{
		{"kafka", "brokers", "broker", "/etc/kafka/java.options"},
		{"hdfs", "names", "name", "/etc/hdfs/server.options"},
		{"hdfs", "data", "data", "/etc/hdfs/server.options"},
	} {
		for _, option := range []string{"-XX:+UseZGC", "-Da=b"} {
			if got := fileOfFirst(t, c.name, `{"`+c.section+`": {"java_options": ["`+option+`"]}}`, c.pod, c.file); strings.Count(got, "-XX:+Use") != 1 {
				t.Errorf("%s of %s with %s:\n%s", c.pod, c.name, option, got)
			}
		}
	}
}

func TestServersOfKafkaHDFSAndSparkHaveLiveChecks(t *testing.T) {
	t.Parallel()
	for name, pods := range map[string][]string{"kafka": {"broker"}, "hdfs": {"journal", "name", "data"}, "spark": {"master", "worker", "history"}} {
		for _, pod := range pods {
			if len(instance(t, define(t, name, ""), pod, 0, "").HealthChecks) != 1 {
				t.Errorf("nobody would notice that %s-0 of %s hangs", pod, name)
			}
		}
	}
}

// The driver's script runs in a real shell, up to the start of Java.
func TestSparkGivesAProgramItsEnvironmentAndArgumentsAsTheyAre(t *testing.T) {
	t.Parallel()
	options, err := json.Marshal(map[string]any{
		"job":  map[string]any{"file": "x.py", "arguments": []string{awkward}, "env": map[string]string{"A": awkward, "cores": "mine"}},
		"conf": map[string]string{"spark.a;b": awkward},
	})
	if err != nil {
		t.Fatal(err)
	}
	java := filepath.Join(t.TempDir(), "java")
	if err := os.WriteFile(java, []byte(`printf '[%s]' "$A" "$cores" "$@"`), 0o600); err != nil {
		t.Fatal(err)
	}
	script := strings.ReplaceAll(fileOfFirst(t, "spark", string(options), "driver", "/etc/spark/submit"), "/etc/spark/java", java)
	out, err := exec.CommandContext(t.Context(), "sh", "-c", script).CombinedOutput()
	for _, want := range []string{"[" + awkward + "][mine]", "[spark.a;b=" + awkward + "]", "[x.py][" + awkward + "]"} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("no %s in %s: %v", want, out, err)
		}
	}
}

func TestVolumesOfKafkaAndHDFSAreOnFurtherDisksOnlyIfAsked(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, section, pod string }{
		{"kafka", "brokers", "broker"}, {"hdfs", "names", "name"}, {"hdfs", "journals", "journal"}, {"hdfs", "data", "data"},
	} {
		for _, options := range []string{"", `{"` + c.section + `": {"disk_type": "mount", "disk_profile": "fast"}}`} {
			disk := instance(t, define(t, c.name, options), c.pod, 0, "").Pod.Volumes[0].Persistent.Disk
			if (disk == nil) != (options == "") || disk != nil && disk.Profile != "fast" {
				t.Errorf("%s of %s with %q: %+v", c.pod, c.name, options, disk)
			}
		}
	}
}

func TestSparkWithASecretButNoEncryptionIsNotCalledLocked(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]string{`{"master": {"secret": "s"}}`: "only makes clients log in", "": "security.enabled locks it"} {
		if got := define(t, "spark", options).OpenWarning(); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", options, got, want)
		}
	}
}

func TestKafkaSetsItsMinimumOfReplicasOnlyIfItDiffers(t *testing.T) {
	t.Parallel()
	d := define(t, "kafka", `{"kafka": {"min.insync.replicas": 2, "transaction.state.log.min.isr": 2}}`)
	in := service.Instance{Member: dcos.Member{Service: d.Config.Service, Pod: "broker"}, Count: 3}
	app, _, _, err := d.Command(installed(d), in, service.CommandRun{Name: "configure", Run: 1, Node: "node", Volumes: []dcos.VolumeID{""}})
	if err != nil {
		t.Fatal(err)
	}
	for described, want := range map[string]int{
		"  min.insync.replicas=2 sensitive=false synonyms={}": 0, "": 2,
		"  min.insync.replicas=21 sensitive=false synonyms={DEFAULT_CONFIG:min.insync.replicas=2 }": 2,
	} {
		root := t.TempDir()
		writeBelow(t, root, "state", "echo partition __transaction_state 0")
		writeBelow(t, root, "tool", `if [ "$2" = --describe ]; then echo '`+described+`'; else echo "$@"; fi`)
		script := strings.NewReplacer("/etc/kafka", root, "/opt/dcos/scripts/spread.sh", "true").Replace(app.Pod.Containers[0].Cmd)
		out, err := exec.CommandContext(t.Context(), "sh", "-c", script).CombinedOutput()
		if err != nil || strings.Count(string(out), "--add-config min.insync.replicas=2\n") != want {
			t.Errorf("with %q, want %d changes: %v\n%s", described, want, err, out)
		}
	}
}
