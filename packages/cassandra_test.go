package packages_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/dcos"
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
