package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// putPackage writes the folder of a package with the given files besides package.json.
func putPackage(t *testing.T, dir, name string, files map[string]string) string {
	t.Helper()
	files["package.json"] = `{"packagingVersion": "4.0", "name": "` + name + `", "version": "1", "maintainer": "m", "description": "d"}`
	if err := os.MkdirAll(filepath.Join(dir, "scripts"), 0o700); err != nil {
		t.Fatal(err)
	}
	for file, text := range files {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestDataScriptsAndTheAgentsProgramReachContainers(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	for _, h := range c.all() { // as an upgrade does before the restart
		if out, errs, err := h.Run(t.Context(), "sh", "-ec", `f=$(command -v dcos); cp "$f" "$f.new"; mv "$f.new" "$f"`); err != nil {
			t.Fatalf("%v: %s%s", err, out, errs)
		}
	}
	files := map[string]string{
		"scripts/start.sh": "#!/bin/sh\r\n/opt/dcos/bin/dcos help >/dev/null && exec sleep 3600\r\n",
		"service.yaml": `
level: 4
pods:
  node:
    image: busybox:1
    user: "1234"
    cpus: 0.5
    dcos-binary: true
    scripts: [start.sh]
    command: [/opt/dcos/scripts/start.sh]
    ready: {command: [pidof, sleep], interval: 1s}
    commands: {look: {run: [/opt/dcos/scripts/look.sh], scripts: [look.sh], user: root, retries: 0}}
plans: {look: {phases: [{command: look}]}}`,
	}
	dir := putPackage(t, t.TempDir(), "scripted", files)
	if out, err := c.dcos(t, "package", "install", dir, "--yes"); err == nil || !strings.Contains(out+err.Error(), `no file "look.sh"`) {
		t.Fatalf("a missing script: %v\n%s", err, out)
	}
	files["scripts/look.sh"] = "#!/bin/sh\nexit 1\n"
	c.mustDcos(t, "package", "install", putPackage(t, dir, "scripted", files), "--yes")
	s := &service{c, "scripted"}
	s.ready(t, time.Minute, 1)
	before := c.running(t, time.Minute, "/scripted/node-0", 1)[0]

	files["scripts/look.sh"] = `#!/bin/sh -e
# {{ no template }}
test -x /opt/dcos/scripts/start.sh
/opt/dcos/bin/dcos help
chmod 777 /opt/dcos/bin/dcos 2>&1 | grep Read-only
`
	c.mustDcos(t, "package", "update", putPackage(t, dir, "scripted", files), "--yes")
	c.mustDcos(t, "service", "plan", "start", "scripted", "look", "--wait")
	if after := c.running(t, time.Minute, "/scripted/node-0", 1)[0]; after.ID != before.ID {
		t.Error("a change of a command's script has restarted the instance")
	}
}
