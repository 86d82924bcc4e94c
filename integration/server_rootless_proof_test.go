//go:build proof

package integration

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/integration/hosts"
)

func TestServerRunsImagesWithoutRoot(t *testing.T) {
	r := newServerRoom(t, hosts.ServerOptions{Name: "laptop"})
	s := r.servers[0]
	binary, err := builtBinary()
	must(t, err)
	s.Copy(t, binary, "/opt/dcos")
	const admin = "runuser -u admin -- env XDG_RUNTIME_DIR=/run/user/1000 "
	// up starts `dcos dev` as the unit "dev".
	up := func(run, prefix string) {
		t.Helper()
		s.Sh(t, "install -o admin /dev/null /opt/log; "+run+" --unit=dev -p KillMode=mixed -p KillSignal=SIGINT -p StandardOutput=append:/opt/log "+
			prefix+" /opt/dcos dev --image-mirrors "+r.registry.URL())
		eventually(t, emulated, "dcos dev is up", func() error {
			_, _, err := s.Run(t.Context(), "grep", "Ctrl-C", "/opt/log")
			return err
		})
		t.Log(s.Sh(t, "cat /opt/log"))
	}
	redisRuns := func(as string) {
		t.Helper()
		s.Sh(t, as+"/opt/dcos package install redis --yes")
		got := s.Sh(t, as+`/opt/dcos task exec redis sh -c "$1"`,
			`for try in $(seq 600); do redis-cli -p $PORT0 set greeting hello && break; sleep 1; done; redis-cli -p $PORT0 get greeting`)
		mustContain(t, "redis-cli", got, "hello")
	}
	down := func(systemctl string) {
		t.Helper()
		if left := s.Sh(t, systemctl+" stop dev; find /tmp /sys/fs/cgroup -name 'dcos-*'; pgrep -a redis-server || true"); left != "" {
			t.Errorf("left behind:\n%s", left)
		}
	}

	// Over ssh a user may create no control groups, on a desktop some.
	up("systemd-run --uid=admin", "")
	redisRuns(admin)
	down("systemctl")
	s.Sh(t, "loginctl enable-linger admin; systemctl start user@1000")
	up(admin+"systemd-run --user", "")
	redisRuns(admin)
	down(admin + "systemctl --user")

	// Like Ubuntu's, this profile allows user namespaces but no capabilities in them.
	s.Sh(t, "echo 'profile powerless flags=(attach_disconnected) { file, network, unix, signal, ptrace, userns, mount, }' | apparmor_parser --replace")
	up("systemd-run --uid=admin", "aa-exec -p powerless --")
	refusal := s.Sh(t, "! "+admin+"/opt/dcos package install redis --yes 2>&1")
	mustContain(t, "the refusal", refusal, "user namespace", "`sudo /opt/dcos dev`")
	if list := s.Sh(t, admin+"/opt/dcos package list --json"); strings.Contains(list, "redis") {
		t.Errorf("the refused package is listed: %s", list)
	}
	down("systemctl")
	up("systemd-run --uid=admin", "sudo")
	redisRuns(admin + "sudo ")
}
