//go:build proof

package integration

import (
	"fmt"
	"os"
	"runtime"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/images"
)

// pushForBoth pushes shop:1 for both architectures, and returns the digest of its index.
func pushForBoth(t *testing.T, to *images.Registry) string {
	t.Helper()
	var index v1.ImageIndex = empty.Index
	for _, arch := range []string{"amd64", "arm64"} {
		image := shopImage(t, arch, 100)
		config, err := image.ConfigFile()
		must(t, err)
		config.Architecture = arch
		image, err = mutate.ConfigFile(image, config)
		must(t, err)
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: config.Platform()}})
	}
	ref, err := to.Ref("shop:1")
	must(t, err)
	must(t, remote.WriteIndex(ref, index, remote.WithContext(t.Context())))
	digest, err := index.Digest()
	must(t, err)
	return digest.String()
}

func TestShipBundleByHandKeepsTheDigestOfAnIndex(t *testing.T) {
	parallel(t)
	outside, net := images.Serve(t, "127.0.0.1:0", "redis:7.2"), hosts.NewNet(t)
	image, other := "shop@"+pushForBoth(t, outside), map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]
	c := newPremises(t, &cluster{net: net}, t.TempDir(), bareHostsOn(t, net, "h1"))
	c.desk.refuses("not for Linux on "+other, "bundle", "--mirror", outside.URL(), "--package", "redis", "--arch", other)
	h := c.masters[0]
	must(t, h.Copy(makeBundle(t, outside, "--image", image, "--arch", other), "/root/b.tar"))
	mustContain(t, "the installation", mustRun(t, h, "sh", "-ec", `exec 2>&1; cd /root; tar -xf b.tar; sha256sum -c SHA256SUMS
		cp dcos other; echo >>other; ./other install --role both --bundle b.tar || true
		./dcos install --role both --bundle b.tar --dry-run; test ! -e /usr/local/bin/dcos
		./dcos install --role both --bundle b.tar --set 'resources=cpus:6;mem:8192'`), "another dcos than this one", "Would load", "Loaded")
	c.enter(t)
	c.says(t, "image list", `library/shop +digest-.* kept\b`)
	c.refuses(t, fmt.Sprintf("run --image %s -- true", image), "dcos bundle --arch "+runtime.GOARCH)

	c.mustDcos(t, "bundle", "load", makeBundle(t, outside, "--image", image, "--package", "redis"))
	c.mustDcos(t, "apply", "--name", "shop", shopOf(t, image, 1))
	c.shopRuns(t, runtime.GOARCH, 1)
	pod := c.desk.home + "/pod.json"
	must(t, os.WriteFile(pod, []byte(`{"id": "/pod", "containers": [{"name": "c", "resources": {"cpus": 0.1, "mem": 32},
		"image": {"kind": "DOCKER", "id": "docker.io/library/redis:7.2"}, "exec": {"command": {"shell": "exec redis-server"}}}]}`), 0o600))
	c.mustDcos(t, "apply", "--name", "pod", pod)
	c.says(t, "image list", `library/redis .*/pod`)
}
