package packages_test

import (
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/service"
)

func TestCassandraRefusesOptionsThatCannotWork(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]string{
		`{"nodes": {"mem": 1024, "heap": 2048}}`:                            "nodes.heap is 2048 MiB, but a node has only 1024 MiB",
		`{"nodes": {"mem": 4096, "heap": 4095}}`:                            "at least 192 beside the heap",
		`{"security": {"enabled": true}}`:                                   "",
		`{"security": {"enabled": true}, "service": {"username": "a"}}`:     "service.username would have no effect",
		`{"security": {"enabled": true}, "cassandra": {"authorizer": "X"}}`: "cassandra.authorizer would have no effect",
		`{"nodes": {"heap": 8}}`:                                            "give it at least 128",
		`{"cassandra": {"listen_address": "10.0.0.1"}}`:                     "cassandra.listen_address would have no effect",
		`{"cassandra": {"endpoint_snitch": "Ec2Snitch"}}`:                   "cassandra.endpoint_snitch would have no effect",
		`{"cassandra": {"endpoint_snitch": "GossipingPropertyFileSnitch"}}`: "",
		`{"nodes": {"mem": 1024, "heap": 512}}`:                             "",
	} {
		d := define(t, "cassandra", options)
		if err := d.Check(installed(d)); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", options, err, want)
		}
	}
}

// cassandraRoot writes the files of a container below a new directory, to which their
// paths then refer. Facts and secrets are left out.
func cassandraRoot(t *testing.T, c dcos.PodContainer) (root string, moved *strings.Replacer) {
	t.Helper()
	root = t.TempDir()
	moved = strings.NewReplacer("/etc/cassandra", root+"/etc/cassandra", "/var/lib/cassandra", root)
	for _, f := range c.Files {
		var text strings.Builder
		for _, part := range f.Parts {
			text.WriteString(part.Text)
		}
		writeBelow(t, root, f.Path, moved.Replace(text.String()))
	}
	return root, moved
}

func writeBelow(t *testing.T, root, name, text string) {
	t.Helper()
	name = filepath.Join(root, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestCassandraStartsWithTokensThatSuitItsRacksAndWithOptionsAsGiven(t *testing.T) {
	t.Parallel()
	const text = "a - seeds: b 'c' \"d\" \\e\nKöln: $f"
	d := define(t, "cassandra", fmt.Sprintf(`{"cassandra": {"cluster_name": %q, "other": %[1]q}}`, text))
	node := instance(t, d, "node", 2, "").Pod.Containers[0]
	for racks, want := range map[string]string{"1": "3", "2": "2", "3": "3", "4": "3"} {
		root, moved := cassandraRoot(t, node)
		writeBelow(t, root, "etc/cassandra/racks", racks)
		prepare, _, _ := strings.Cut(moved.Replace(node.Cmd), "exec java")
		cmd := exec.CommandContext(t.Context(), "sh", "-c", prepare+`cat "$config"`)
		cmd.Env = append(os.Environ(), "MESOS_SANDBOX="+root)
		out, err := cmd.CombinedOutput()
		var file yaml.Node // which may have a key twice
		if err != nil || yaml.Unmarshal(out, &file) != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		got := map[string]string{}
		for pairs := file.Content[0].Content; len(pairs) > 0; pairs = pairs[2:] {
			got[pairs[0].Value] = pairs[1].Value
		}
		if got["allocate_tokens_for_local_replication_factor"] != want || got["cluster_name"] != text || got["other"] != text {
			t.Errorf("with %s racks, want tokens for %s replicas and the text %q in\n%s", racks, want, text, out)
		}
	}
}

// restoreScripts returns a directory with the scripts of a restore, and a function that
// runs Python among them.
func restoreScripts(t *testing.T) (root string, python func(args ...string) (string, error)) {
	t.Helper()
	d := define(t, "cassandra", "")
	in := service.Instance{Member: dcos.Member{Service: d.Config.Service, Pod: "node"}}
	app, _, _, err := d.Command(installed(d), in, service.CommandRun{Name: "check", Run: 1, Node: "node", Volumes: []dcos.VolumeID{""}})
	if err != nil {
		t.Fatal(err)
	}
	root, _ = cassandraRoot(t, app.Pod.Containers[0])
	return root, func(args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "python3", args...)
		cmd.Dir, cmd.Env = root+"/opt/dcos/scripts", append(os.Environ(), "DCOS_IP=127.0.0.1", "STARTED=now")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
}

// describe returns the table k.t as Cassandra describes it.
func describe(columns ...string) string {
	return "CREATE TABLE k.t (\n    " + strings.Join(columns, ",\n    ") + "\n) WITH ID = 5e95c2a0-00aa-11f2-943b-5123cec96510\n" +
		"    AND comment = 'it''s; /* text\nCREATE TABLE k.other (';\n"
}

func TestCassandraRefusesADamagedBackup(t *testing.T) {
	t.Parallel()
	const part, folder = "restore/node-0/", "k/t-1/snapshots/backup/"
	for _, c := range []struct{ remove, change, want string }{
		{},
		{change: folder + "nb-1-big-Data.db", want: "nb-1-big-Data.db has another checksum"},
		{remove: folder + "nb-1-big-Data.db", want: "nb-1-big-Data.db is missing"},
		{remove: folder + "nb-1-big-Index.db", want: "nb-1-big-Index.db is missing"},
		{remove: folder + "manifest.json", want: "node-0 lacks the table k.t"},
		{remove: "schema.cql", want: "node-0 has no schema.cql"},
	} {
		root, python := restoreScripts(t)
		schema := describe("id int PRIMARY KEY")
		writeBelow(t, root, "restore/schema.cql", schema)
		for name, text := range map[string]string{
			"schema.cql": schema, "files.json": `["` + folder + `nb-1-big-Index.db"]`,
			folder + "schema.cql":            schema,
			folder + "manifest.json":         `{"files": ["nb-1-big-Data.db"], "created_at": "2026-01-31T03:00:00Z"}`,
			folder + "nb-1-big-Data.db":      "rows",
			folder + "nb-1-big-Index.db":     "index",
			folder + "nb-1-big-Digest.crc32": fmt.Sprint(crc32.ChecksumIEEE([]byte("rows"))),
		} {
			if name == c.change {
				text += "!"
			}
			if name != c.remove {
				writeBelow(t, root, part+name, text)
			}
		}
		if out, err := python("backup.py", "check"); (err == nil) != (c.want == "") || !strings.Contains(out, c.want) {
			t.Errorf("%+v: %v\n%s", c, err, out)
		}
	}
}

func TestCassandraRestoresOnlyIntoTablesThatShowTheSameRows(t *testing.T) {
	t.Parallel()
	const id, drop = "id int PRIMARY KEY", "ALTER TABLE k.t DROP old USING TIMESTAMP 5;\n"
	backup := describe(id, "v text", "old int") + drop
	_, python := restoreScripts(t)
	for ring, want := range map[string]string{
		"":                                "    old int\n) WITH comment = 'it''s; /* text\nCREATE TABLE k.other (';\n" + drop + "end",
		backup:                            "begin;\nend",
		describe(id, "v text", "new int"): "begin;\nALTER TABLE k.t ADD old int;\n" + drop + "end",
		describe(id, "v text", "old int"): "would show old values of the dropped column old",
		describe(id):                      "has lost the column v",
		describe(id, "v int"):             "has the column v as int, the backup as text",
		describe("id int", "v text", "PRIMARY KEY (id, v)"):                                      "has another primary key",
		backup + "ALTER TABLE k.t DROP v USING TIMESTAMP 9;\n" + "ALTER TABLE k.t ADD v text;\n": "has lost the column v",
	} {
		const script = `import schema, sys; _, backup, ring = sys.argv; print("begin", *schema.changes(backup, schema.tables(backup), ring), "end", sep=";\n")`
		if out, _ := python("-c", script, backup, ring); !strings.Contains(out, want) {
			t.Errorf("for the ring\n%s\nwant %q in\n%s", ring, want, out)
		}
	}
}

func TestCassandraRestoresDoNotPileUpSnapshots(t *testing.T) {
	t.Parallel()
	root, python := restoreScripts(t)
	const dir = "data/k/t-1/snapshots/"
	for i, s := range [][2]string{{"truncated-by-user", "1"}, {"before-restore-now", "1"}, {"truncated-same", "1"}, {"truncated-more", "2"}} {
		for _, name := range []string{"manifest.json", "schema.cql", "nb-" + s[1] + "-big-Data.db"} {
			writeBelow(t, root, dir+s[0]+"/"+name, fmt.Sprintf(`{"created_at": "2026-01-31T03:00:0%dZ"}`, i))
		}
	}
	for _, want := range []string{"[d before-restore-now/ d truncated-by-user/ d truncated-more/]", "[d truncated-by-user/]"} {
		out, err := python("backup.py", "discard")
		if left, _ := os.ReadDir(filepath.Join(root, dir)); err != nil || fmt.Sprint(left) != want {
			t.Errorf("%v, want %s: %v\n%s", left, want, err, out)
		}
		if err := os.RemoveAll(filepath.Join(root, dir, "before-restore-now")); err != nil { // it expires
			t.Fatal(err)
		}
	}
}
