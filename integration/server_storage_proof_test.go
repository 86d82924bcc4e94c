//go:build proof

package integration

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/integration/hosts"
)

// archive is a compose project. Its clerk notes each start and stop on two network volumes. Its
// counter is always changing two files, and says at its start whether they fit together.
const archive = `name: archive
services:
  clerk:
    image: busybox:1
    command: [sh, -c, 'note() { echo -n $$1, | tee -a /a/log /b/log; }; trap "sleep 2; note stop; exit" TERM; note start; sleep 100000 & wait']
    stop_grace_period: 1m
    volumes: [exported:/a, shared:/b]
  counter:
    image: busybox:1
    user: "999"
    command: [sh, -c, 'cd /data; [ -s b ] && echo ahead by $$(($$(wc -l <a) - $$(wc -l <b))); while echo >>a; do echo >>b; done']
    cpus: 0.1
    stop_grace_period: 1s
    volumes: [counts:/data]
volumes:
  counts: {}
  shared: {driver: shared}
  exported: {driver_opts: {type: nfs, o: addr=127.0.0.1, device: ":/srv/export/clerk"}}
`

// The exports have the default options, so root is nobody on them.
const exportNFS = `install -d -o nobody /srv/export /srv/common /srv/common/backups /mnt/nfs
install -d -o nobody -m 700 /srv/common/volumes
printf '%s 127.0.0.1(rw,no_subtree_check)\n' /srv/export /srv/common >/etc/exports; systemctl restart nfs-server
echo '127.0.0.1:/srv/common /mnt/nfs nfs defaults 0 0' >>/etc/fstab; systemctl daemon-reload; mount /mnt/nfs`

func TestServerKeepsVolumesAndBackupsOnNFS(t *testing.T) {
	r := newServerRoom(t, hosts.ServerOptions{Name: "nfs", System: hosts.Debian13WithNFS})
	s := r.servers[0]
	s.Sh(t, exportNFS)
	r.must("install", "init", "--user", "root", s.IP())
	r.useMirror()
	rewrite(t, filepath.Join(r.home, "cluster.yaml"), "settings: {", `settings: {host_paths: [/mnt/nfs/backups], snapshot_paths: [/mnt/nfs/backups],
  volume_drivers: ["nfs:127.0.0.1:/srv/export", "directory:shared:/mnt/nfs/volumes"], `)
	r.must("install", "--hosts", "cluster.yaml", "--accept-new")
	r.must("apply", r.file("compose.yaml", archive))
	noted := func(log string) {
		t.Helper()
		r.prints("exec /archive/clerk -- grep -h . /a/log /b/log", `\A`+strings.Repeat(log+"\n", 2))
	}
	noted("start,")
	r.must("backup", "cluster", "set", "--to", "/mnt/nfs/backups", "--save-key", "recovery.key")
	mustContain(t, "the backups", r.must("backup", "list"), "paused")

	s.Reboot(t)
	noted("start,stop,start,")
	r.leavesNothing(s, "dcos uninstall --yes --force")

	r.must("install", "--hosts", "cluster.yaml", "--restore", "/mnt/nfs/backups", "--recovery-key", "recovery.key")
	r.prints("task log /archive/counter", "^ahead by [01]$")
	noted("start,stop,start,(stop,)?start,")
}
