//go:build proof

package integration

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/hosts/cache"
	"github.com/dcos-go/dcos/integration/images"
)

// roomWithMaster returns a room without servers, whose cluster has a master on a quick host.
func roomWithMaster(t *testing.T) (*serverRoom, *hosts.Host) {
	t.Helper()
	r := emptyServerRoom(t)
	master := r.net.Host(t, hosts.Options{Name: "master"})
	r.desk = newDesk(t, master)
	r.must("install", "init", "--user", "root", master.IP())
	r.useMirror()
	r.must("install", "--hosts", "cluster.yaml", "--accept-new")
	return r, master
}

// everywhere is a compose project with a web server on each of two nodes. It tells its architecture.
const everywhere = `name: all
services:
  web:
    image: busybox:1
    command: [/bin/busybox, sh, -c, 'uname -m >/index.html; exec httpd -f -p 8000 -h /']
    deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}
`

// runsImages checks that both nodes run an image, and that their tasks reach each other.
func (r *serverRoom) runsImages(architectures string) {
	r.t.Helper()
	r.membersWithin(emulated, 1, 2)
	r.must("apply", r.file("compose.yaml", everywhere))
	r.tasksMeet(architectures)
}

// tasksMeet waits until the tasks of runsImages reach each other.
func (r *serverRoom) tasksMeet(architectures string) {
	r.t.Helper()
	r.awaits("the tasks reach each other", func() (string, error) {
		out, errs, err := r.run("exec", "/all/web", "--", "/bin/busybox", "sh", "-c",
			`for ip in $(nslookup -type=a web | awk '/^Address: /{print $2}' | sort -u); do timeout 20 wget -qO- $ip:8000; done | sort | xargs`)
		return out + errs, err
	}, "^"+architectures+"$")
}

func TestServerInstallsItselfThroughCloudInit(t *testing.T) {
	r, _ := roomWithMaster(t)
	data, _, err := r.run("install", "cloud-init", "--role", "agent", "--url", serveBinary(t, r.net))
	must(t, err)
	seed := t.TempDir()
	for name, text := range map[string]string{
		"user-data": data, "meta-data": "instance-id: i-1\nlocal-hostname: rented\n",
		"vendor-data": "#cloud-config\nlocale: false\n", // the disk has no locales
	} {
		must(t, os.WriteFile(filepath.Join(seed, name), []byte(text), 0o600))
	}
	s := r.net.Servers(t, hosts.ServerOptions{Name: "rented", System: hosts.Debian12, Seed: seed})[0]
	mustContain(t, "cloud-init", s.Sh(t, "cloud-init status --wait || cat /var/log/cloud-init-output.log"), "status: done")
	r.runsImages("x86_64 x86_64")
}

func TestServerPackageRunsOnDebian12WithNetworkManager(t *testing.T) {
	deb, _ := builtPackages(t)
	r, master := roomWithMaster(t)
	s := r.net.Servers(t, hosts.ServerOptions{Name: "twelve", System: hosts.Debian12})[0]
	s.Copy(t, deb, "/root/new.deb")
	s.Sh(t, `dpkg -i /root/new.deb; echo "$1" | dcos install --role agent --join "$2" --token-file - --set "image_mirrors=[$3]"`,
		regexp.MustCompile(`agent-\S+`).FindString(r.must("install", "cloud-init", "--role", "agent")), master.IP(), r.registry.URL())
	r.runsImages("x86_64 x86_64")
	s.Sh(t, "systemctl restart NetworkManager; nm-online --wait-for-startup --timeout 300")
	r.tasksMeet("x86_64 x86_64")
	s.Reboot(t)
	mustContain(t, "the last boot's log", s.Sh(t, "journalctl --boot=-1 --unit=dcos --lines=30"), "all tasks have stopped")
	r.tasksMeet("x86_64 x86_64")
	r.leavesNothing(s, "dcos uninstall --yes; dpkg --purge dcos")
}

func TestServerOnArm64JoinsAndRunsAnImage(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "dcos")
	build := exec.CommandContext(t.Context(), "sh", "-ec", `.ci/need release
		GOARCH=arm64 CGO_ENABLED=1 CC=aarch64-linux-gnu-gcc PKG_CONFIG_LIBDIR=/usr/lib/aarch64-linux-gnu/pkgconfig make build BINARY="$1"`, "sh", binary)
	build.Dir = root
	must(t, cache.Run(build))
	r, _ := roomWithMaster(t)
	s := r.net.Servers(t, hosts.ServerOptions{Name: "arm", System: hosts.Debian13OnArm})[0]
	r.addArmBusybox(s.Sh(t, "cat /bin/busybox"))
	text, err := os.ReadFile(filepath.Join(r.home, "cluster.yaml"))
	must(t, err)
	r.file("cluster.yaml", strings.Replace(string(text), "agents:\n", "agents:\n- "+s.IP()+"\n", 1))
	r.must("install", "--hosts", "cluster.yaml", "--accept-new", "--binary", binary)
	r.runsImages("aarch64 x86_64")
	r.leavesNothing(s, "dcos uninstall --yes")
}

// addArmBusybox turns the mirror's busybox into an index of two architectures.
func (r *serverRoom) addArmBusybox(program string) {
	t := r.t
	t.Helper()
	var files bytes.Buffer
	w := tar.NewWriter(&files)
	must(t, w.WriteHeader(&tar.Header{Name: "bin/busybox", Mode: 0o755, Size: int64(len(program))}))
	_, err := io.WriteString(w, program)
	must(t, errors.Join(err, w.Close()))
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil })
	must(t, err)
	arm, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: "arm64", RootFS: v1.RootFS{Type: "layers"}})
	must(t, err)
	arm, err = mutate.AppendLayers(arm, layer)
	must(t, err)
	amd, err := images.Get(t.Context(), "busybox:1")
	must(t, err)
	ref, err := r.registry.Ref("busybox:1")
	must(t, err)
	must(t, remote.WriteIndex(ref, mutate.AppendManifests(empty.Index,
		mutate.IndexAddendum{Add: amd, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: "amd64"}}},
		mutate.IndexAddendum{Add: arm, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: "arm64", Variant: "v8"}}},
	), remote.WithContext(t.Context())))
}
