//go:build root

package packages_test

import (
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
)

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
