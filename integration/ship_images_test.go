package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/images"
)

// shopImage returns busybox with $RELEASE and one more layer.
func shopImage(t *testing.T, release string, size int64) v1.Image {
	t.Helper()
	image, err := images.Get(t.Context(), "busybox:1")
	must(t, err)
	layer, err := random.Layer(size, types.OCILayer)
	must(t, err)
	image, err = mutate.AppendLayers(image, layer)
	must(t, err)
	image, err = mutate.Config(image, v1.Config{Env: []string{"PATH=/bin:/usr/bin", "RELEASE=" + release}})
	must(t, err)
	return image
}

// savedShop returns such an image as `docker save` writes it.
func savedShop(t *testing.T, release string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "shop.tar")
	must(t, tarball.WriteToFile(file, name.MustParseReference("shop"), shopImage(t, release, 100)))
	return file
}

func shopOf(t *testing.T, image string, instances int) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "shop.yaml")
	must(t, os.WriteFile(file, fmt.Appendf(nil, `id: /shop/web
container: {docker: {image: %q}}
cmd: exec sleep 100000
instances: %d
cpus: 0.1
mem: 32
constraints: [[hostname, GROUP_BY]]
---
id: /shop/migrate
before: [web]
run: {cmd: echo migrated $RELEASE, cpus: 0.1, mem: 32, docker: {image: %[1]q}}
`, image, instances), 0o600))
	return file
}

func (c *cluster) shopRuns(t *testing.T, release string, instances int) {
	t.Helper()
	c.deployed(t, "/shop/web")
	for _, k := range c.running(t, 2*time.Minute, "/shop/web", instances) {
		mustContain(t, "the variables", c.mustDcos(t, "task", "exec", k.ID, "env"), "RELEASE="+release)
	}
}

// layersSentOnce checks how often the registry has sent the layers of an image.
func (c *cluster) layersSentOnce(t *testing.T, image v1.Image) {
	t.Helper()
	m, err := image.Manifest()
	must(t, err)
	requests := c.registry.Requests()
	for _, layer := range m.Layers {
		n := 0
		for _, line := range requests {
			if strings.HasPrefix(line, "GET") && strings.Contains(line, layer.Digest.Hex) {
				n++
			}
		}
		if n != 1 {
			t.Errorf("the registry has sent layer %s %d times", layer.Digest, n)
		}
	}
}

func blobsOn(t *testing.T, h *hosts.Host) int {
	t.Helper()
	return strings.Count(mustRun(t, h, "sh", "-ec", "cd /var/lib/dcos; ls */blobs/* || true"), "/blobs/")
}

func TestShipImagesAreKeptSharedAndReleasedByDigest(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	outside := shopImage(t, "outside", 1<<20)
	must(t, c.registry.Push(t.Context(), "shop:1", outside))
	c.mustDcos(t, "apply", "--name", "shop", shopOf(t, "shop:1", 2))
	c.shopRuns(t, "outside", 2)
	c.layersSentOnce(t, outside)
	must(t, c.registry.Push(t.Context(), "shop:1", shopImage(t, "moved", 100)))
	c.refuses(t, "diff --name shop "+shopOf(t, "shop:1", 2), "has moved")
	must(t, c.registry.Down())

	apply := []string{"apply", "--name", "shop", shopOf(t, "images.dcos/shop/web:1", 2)}
	c.refuses(t, strings.Join(apply, " "), "dcos image list")
	pushed := strings.Fields(c.mustDcos(t, "image", "push", savedShop(t, "one"), "shop/web:1"))
	if n := blobsOn(t, c.masters[0]); n == 0 || blobsOn(t, c.agents[0])+blobsOn(t, c.agents[1]) != n {
		t.Errorf("the master's %d blobs have no second copy", n)
	}
	mustRun(t, c.masters[0], "rm", "-r", "/var/lib/dcos/master/blobs")
	c.mustDcos(t, apply...)

	must(t, matchesAll(c.mustDcos(t, "image", "push", savedShop(t, "two"), "shop/web:1", "--json"), `"sentBytes": \d{3,4},`))
	c.mustDcos(t, "app", "restart", "/shop/web")
	c.shopRuns(t, "one", 2)
	mustContain(t, "apply", c.mustDcos(t, apply...), "has moved")
	c.shopRuns(t, "two", 2)
	c.says(t, "job log shop.migrate", "migrated two")

	c.refuses(t, "image remove "+pushed[len(pushed)-1], "go back to")
	c.mustDcos(t, "image", "remove", "shop/web:1")
	c.mustDcos(t, "rollback", "/shop/web")
	c.shopRuns(t, "one", 2)
	c.says(t, "image list", `(?s)(images.dcos/shop/web .* kept .*){2}`)
}
