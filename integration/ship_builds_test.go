package integration

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/images"
)

const siteDockerfile = `# syntax=docker/dockerfile:1
FROM images.dcos/public/base:1
COPY . /www
RUN ls -A /www >/www/files
EXPOSE 8000
STOPSIGNAL KILL
CMD ["httpd", "-f", "-p", "8000", "-h", "/www"]
`

// project is a folder of source code.
type project string

func newProject(t *testing.T, name string, files ...string) project {
	t.Helper()
	return project(filepath.Join(t.TempDir(), name)).with(t, files...)
}

// with writes files, given as names and texts.
func (p project) with(t *testing.T, files ...string) project {
	t.Helper()
	for i := 0; i < len(files); i += 2 {
		at := filepath.Join(string(p), files[i])
		must(t, os.MkdirAll(filepath.Dir(at), 0o755))
		must(t, os.WriteFile(at, []byte(files[i+1]), 0o644))
	}
	return p
}

// in runs a script in a project's folder. All that it prints must match the patterns.
func (c *cluster) in(t *testing.T, p project, script string, patterns ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	binary, env := c.commandLine(t)
	cmd := exec.CommandContext(ctx, "bash", "-ec", `dcos() { "$0" "$@"; }; `+script, binary)
	cmd.Dir, cmd.Env, cmd.WaitDelay = string(p), append(env, "PATH="+os.Getenv("PATH"), "DCOS_URL="+c.someURL(ctx)), time.Second
	out, err := cmd.CombinedOutput()
	t.Logf("%s\n%s", script, out)
	must(t, cmp.Or(err, matchesAll(string(out), patterns...)))
	return string(out)
}

// canBuild gives a cluster the builder's image and a base image.
func (c *cluster) canBuild(t *testing.T) {
	t.Helper()
	c.offer(t, images.BuildKit)
	c.mustDcos(t, "image", "push", savedShop(t, "base"), "public/base:1")
}

func TestShipAFolderOfSourceIsBuiltAndServed(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.canBuild(t)
	c.mustDcos(t, "edge", "set", "external", "--nodes", c.agents[0].Name())
	get := "curl -fsS --noproxy '*' --connect-to ::" + c.agents[0].IP() + ":80 "
	site := newProject(t, "site", "Dockerfile", siteDockerfile, "index.html", "one\n", ".env", "KEY=1\n", "package.json", `{"name": "site"}`)

	c.in(t, site, "dcos init; dcos apply --dry-run; dcos apply", "Would build", "Installing the builder", "RUN ls", `^http://site\.localhost`)
	c.in(t, site, get+"site.localhost site.localhost/files", `\Aone\n\.dockerignore\nDockerfile\nfiles\nindex.html\npackage.json\n\z`)
	if out := c.in(t, site, "touch *; dcos apply", "Nothing to change"); strings.Contains(out, "Building") {
		t.Error("an unchanged folder was built")
	}
	c.in(t, site.with(t, "index.html", "two\n"), "dcos apply -e preview --expire 1h; dcos environment list", "Sending 1 new file", `^site +preview +20`)
	c.in(t, site, get+"site.localhost site-preview.localhost", `\Aone\ntwo\n\z`)
	c.in(t, site, "echo 'RUN echo broken; exit 3' >>Dockerfile; dcos apply || echo code $?; "+get+"site.localhost", " broken$", "exit code: 3", "^code 1\none$")
	c.in(t, site, "dcos down -e preview --yes", "^- app /site-preview/web")
	c.running(t, time.Minute, "/site-preview/web", 0)
	c.running(t, time.Minute, "/site/web", 1)
}
