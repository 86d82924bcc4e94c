//go:build proof

package integration

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/hosts/cache"
)

func TestShipStockClientsPushThroughAFollowerAndTheLeaderDies(t *testing.T) {
	parallel(t)
	must(t, cache.Need(t.Context(), cache.Tool{Program: "skopeo", Package: "skopeo"}, cache.Tool{Program: "buildah", Package: "buildah"}))
	c, dir := newCluster(t, 3, 1), t.TempDir()
	shop, blog, leader := c.teamMember(t, "shop"), c.teamMember(t, "blog"), c.mustLeader(t)
	followers := slices.DeleteFunc(slices.Clone(c.masters), func(h *hosts.Host) bool { return h == leader })
	at := strings.TrimPrefix(apiURL(followers[0]), "https://")
	must(t, os.WriteFile(dir+"/ca.crt", c.ca, 0o600))
	script := exec.CommandContext(t.Context(), "sh", "-exc", `
		b() { buildah --root "$PWD/root" --runroot "$PWD/run" --storage-driver vfs "$@"; }
		if skopeo login --cert-dir . -u shop-dev -p wrong $AT; then exit 1; fi
		skopeo login --cert-dir . -u shop-dev -p "$PASSWORD" $AT
		skopeo copy --dest-cert-dir . docker-archive:$SAVED docker://$AT/shop/base:1
		skopeo copy --dest-cert-dir . docker-archive:$SAVED docker://$AT/blog/base:1 2>&1 | grep -i 'denied\|403'
		skopeo copy --src-cert-dir . docker://$AT/shop/base:1 oci-archive:oci.tar
		skopeo copy oci-archive:oci.tar oci:layout
		skopeo copy oci-archive:oci.tar docker-archive:plain.tar
		gzip plain.tar
		b from --cert-dir . --name work $AT/shop/base:1
		b copy work ca.crt /file
		b config --env RELEASE=built work
		b commit work web
		b push --cert-dir . web docker://$AT/shop/web:1
		skopeo list-tags --cert-dir . docker://$AT/shop/web | grep '"1"'
		skopeo delete --cert-dir . docker://$AT/shop/base:1`)
	script.Dir, script.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "REGISTRY_AUTH_FILE=" + dir + "/auth.json", "AT=" + at, "PASSWORD=" + teamMemberPassword, "SAVED=" + savedShop(t, "base")}
	must(t, cache.Run(script))
	for _, file := range []string{"oci.tar", "layout", "plain.tar.gz"} {
		shop.mustDcos(t, "image", "push", dir+"/"+file, "shop/copy:"+file)
	}
	shop.says(t, "timeline", "pushed images.dcos/shop/web:1")
	blog.refuses(t, "image push "+dir+"/oci.tar shop/web:1", "no grant")
	blog.refuses(t, "apply "+c.file(t, `{"id": "/blog/web", "cpus": 0.1, "container": {"docker": {"image": "images.dcos/shop/web:1"}}}`), "/files/shop/web=read")

	options := []remote.Option{remote.WithTransport(c.http.Transport), remote.WithAuth(&authn.Basic{Username: "shop-dev", Password: teamMemberPassword})}
	ref, err := name.ParseReference(at + "/shop/platforms")
	must(t, err)
	index, err := random.Index(1<<20, 2, 2)
	must(t, err)
	must(t, remote.WriteIndex(ref, index, options...))
	must(t, leader.PowerOff())
	c.otherLeader(t, leader)
	index, err = remote.Index(ref, options...)
	must(t, err)
	must(t, validate.Index(index))
	shop.mustDcos(t, "apply", shopOf(t, "images.dcos/shop/web:1", 1))
	c.shopRuns(t, "built", 1)
	m, err := index.Digest()
	must(t, err)
	for _, h := range followers {
		eventually(t, time.Minute, "the last push is on "+h.Name(), func() error { _, err := h.ReadFile("/var/lib/dcos/master/blobs/" + m.Hex); return err })
	}
}

func TestShipTenNodesGetALargeImageFromEachOther(t *testing.T) {
	c, image := newCluster(t, 1, 10), shopImage(t, "large", 200e6)
	must(t, c.registry.Push(t.Context(), "shop:1", image))
	began := time.Now()
	c.create(t, map[string]any{
		"id": "/web", "cmd": "exec sleep 100000", "instances": 10, "cpus": 0.1, "mem": 32, "constraints": [][]string{{"hostname", "UNIQUE"}},
		"container": map[string]any{"docker": map[string]any{"image": "shop:1"}},
	})
	c.running(t, 5*time.Minute, "/web", 10)
	t.Log("all run after", time.Since(began))
	c.layersSentOnce(t, image)
}

func TestShipImagesOutliveTheAgentWithTheirCopy(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	c.mustDcos(t, "image", "push", savedShop(t, "one"), "shop/web:1")
	i := slices.IndexFunc(c.agents, func(h *hosts.Host) bool { return blobsOn(t, h) > 0 })
	holder, other := c.agents[i], c.agents[1-i]
	c.mustDcos(t, "node", "drain", other.Name())
	c.mustDcos(t, "apply", shopOf(t, "images.dcos/shop/web:1", 1))
	c.mustDcos(t, "node", "drain", other.Name(), "--undo")
	must(t, holder.PowerOff())
	has := func(h *hosts.Host, want int) {
		eventually(t, 2*time.Minute, "the blobs of "+h.Name(), func() error { return matchesAll(fmt.Sprint(blobsOn(t, h)), fmt.Sprint("^", want, "$")) })
	}
	has(other, blobsOn(t, c.masters[0]))
	c.says(t, "node images "+other.Name(), "images.dcos/shop/web")
	must(t, holder.Boot(t.Context()))
	has(holder, 0)

	mustRun(t, other, "rm", "-r", "/var/lib/dcos/agent/blobs")
	mustRun(t, c.masters[0], "sh", "-ec", "rm -r /var/lib/dcos/master/blobs; systemctl restart dcos")
	c.says(t, "status", "images are incomplete")
	c.says(t, "image list", "incomplete")
}

func TestShipImagesPage(t *testing.T) {
	c := newCluster(t, 1, 1)
	c.mustDcos(t, "image", "push", savedShop(t, "one"), "shop/web:1")
	c.mustDcos(t, "image", "push", savedShop(t, "two"), "shop/web:draft")
	c.mustDcos(t, "apply", shopOf(t, "images.dcos/shop/web:1", 1), "--environment", "pr-7", "--expire", "3d")
	c.canBuild(t)
	c.mustDcos(t, "package", "install", "buildkit", "--yes")
	c.browse(t, "images", func(string) {
		c.in(t, newProject(t, "src", "Dockerfile", fromBase+"RUN seq 99; echo '<b>began'; sleep 99"), "! dcos build -t shop/next --build-timeout 15s")
	})
}

func TestShipRegistryPassesTheConformanceSuite(t *testing.T) {
	parallel(t)
	tool, err := exec.CommandContext(t.Context(), "../.ci/tool", "conformance").Output()
	must(t, err)
	c := newCluster(t, 1, 1)
	c.teamMember(t, "conformance")
	must(t, c.agents[0].Copy(strings.TrimSpace(string(tool)), "/root/conformance"))
	must(t, c.agents[0].WriteFile("/root/ca.crt", c.ca, 0o600))
	out, log, err := c.agents[0].Run(t.Context(), "env", "OCI_REGISTRY="+strings.TrimPrefix(apiURL(c.masters[0]), "https://"), "SSL_CERT_FILE=/root/ca.crt",
		"OCI_USERNAME=conformance-dev", "OCI_PASSWORD="+teamMemberPassword, "OCI_API_BLOBS_UPLOAD_CANCEL=true",
		// The manual names what the registry lacks.
		"OCI_API_BLOBS_DELETE=false", "OCI_API_REFERRER=false", "OCI_DATA_SHA512=false", "OCI_DATA_NONDISTRIBUTABLE=false", "/root/conformance")
	t.Log(out, log)
	must(t, err)
	must(t, matchesAll(out, `Result: Pass`))
}
