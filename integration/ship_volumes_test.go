package integration

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/dcos-go/dcos/integration/images"
)

// pushSite publishes site:1, whose /site belongs to user 33 and which is healthy once /site/up exists.
func (c *cluster) pushSite(t *testing.T) {
	t.Helper()
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	must(t, w.WriteHeader(&tar.Header{Name: "site/", Typeflag: tar.TypeDir, Mode: 0o750, Uid: 33, Gid: 33}))
	must(t, w.WriteHeader(&tar.Header{Name: "site/seed", Mode: 0o600, Uid: 33, Gid: 33}))
	must(t, w.Close())
	image, err := images.Get(t.Context(), "busybox:1")
	must(t, err)
	image, err = mutate.AppendLayers(image, static.NewLayer(layer.Bytes(), types.OCIUncompressedLayer))
	must(t, err)
	image, err = mutate.Config(image, v1.Config{Env: []string{"PATH=/bin:/usr/bin"}, Healthcheck: &v1.HealthConfig{Test: []string{"CMD-SHELL", "test -e /site/up"}}})
	must(t, err)
	must(t, c.registry.Push(t.Context(), "site:1", image))
}

// siteOf returns a compose file whose services get the volume site by <<: *site.
func siteOf(t *testing.T, services string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "compose.yaml")
	must(t, os.WriteFile(file, []byte(`volumes: {site: {x-dcos: {size: 32m}}}
x-site: &site {image: 'site:1', volumes: ['site:/site'], mem_limit: 32m, restart: always, stop_grace_period: 1s, command: sleep 100000}
services:`+services), 0o600))
	return file
}

func (c *cluster) shellIn(t *testing.T, app, script string) string {
	t.Helper()
	return c.mustDcos(t, "task", "exec", c.running(t, time.Minute, app, 1)[0].ID, "--", "sh", "-ec", script)
}

func TestShipServicesShareAVolume(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	c.pushSite(t)
	ann := c.teamMember(t, "shop")
	file := siteOf(t, `
  init: {<<: *site, command: chgrp 44 /site}
  app: {<<: *site, user: '33', command: "sh -c 'sleep 2; touch /site/up; exec sleep 100000'", depends_on: {init: {condition: service_completed_successfully}}}
  cron: {<<: *site, command: "sh -c 'ls /site/up >/site/saw; exec sleep 100000'", depends_on: {app: {condition: service_healthy}}}
`)
	ann.mustDcos(t, "apply", file, "--name", "shop")
	ann.mustDcos(t, "diff", file, "--name", "shop")
	ann.mustDcos(t, "app", "restart", "/shop/site-volume")
	c.deployed(t, "/shop/site-volume")

	mustContain(t, "apply", ann.mustDcos(t, "apply", siteOf(t, " {renamed: *site}"), "--name", "shop", "--prune"), "/shop/app (stops first")
	must(t, matchesAll(c.shellIn(t, "/shop/renamed", "stat -c '%n %u:%g %a' /site /site/seed; cat /site/saw"), "/site 33:44 750", "seed 33:33 600", "/site/up"))

	other := filepath.Join(t.TempDir(), "other.yaml")
	must(t, os.WriteFile(other, []byte(`{id: /shop/other, cmd: sleep 1000, cpus: 0.1, mem: 32,
  container: {type: MESOS, volumes: [{containerPath: d, mode: RO, from: {app: ../bank/db, volume: rows}}]}}`), 0o600))
	ann.refuses(t, "apply "+other, "mounts a volume of /bank/db")
}
