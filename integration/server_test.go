//go:build proof

package integration

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/images"
)

// emulated ends a wait for something on a server. It says nothing about the product's speed.
const emulated = 10 * time.Minute

// serverRoom is a network with stock servers, a mirror of images and an operator's desk.
// Its tests do not run in parallel, since each server keeps a core busy.
type serverRoom struct {
	*desk
	net      *hosts.Net
	registry *images.Registry
	servers  []*hosts.Server
}

// emptyServerRoom returns a room without servers and without a desk.
func emptyServerRoom(t *testing.T) *serverRoom {
	t.Helper()
	must(t, dropShared())
	r := &serverRoom{net: hosts.NewNet(t)}
	r.registry = images.Serve(t, net.JoinHostPort(r.net.OutsideIP(), "0"), "busybox:1", "redis:7.0", "redis:7.2")
	return r
}

func newServerRoom(t *testing.T, opts ...hosts.ServerOptions) *serverRoom {
	t.Helper()
	r := emptyServerRoom(t)
	r.servers = r.net.Servers(t, opts...)
	r.desk = newDesk(t, r.servers[0])
	return r
}

// install runs the README's two commands for all servers, and returns what the second has
// printed. The only setting is the mirror, which stands in for the internet.
func (r *serverRoom) install() string {
	r.t.Helper()
	args := []string{"install", "init", "--user", "root"}
	for _, s := range r.servers {
		args = append(args, s.IP())
	}
	r.must(args...)
	r.useMirror()
	return r.must("install", "--hosts", "cluster.yaml", "--accept-new")
}

// useMirror adds the mirror to a new cluster.yaml.
func (r *serverRoom) useMirror() {
	r.t.Helper()
	file := filepath.Join(r.home, "cluster.yaml")
	text, err := os.ReadFile(file)
	must(r.t, err)
	mustContain(r.t, "cluster.yaml", string(text), "settings: {}")
	mirrored := strings.Replace(string(text), "settings: {}", "settings: {image_mirrors: ['"+r.registry.URL()+"']}", 1)
	must(r.t, os.WriteFile(file, []byte(mirrored), 0o600))
}
