//go:build proof

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/integration/hosts"
)

// limitedServer is a cluster of one server.
type limitedServer struct {
	*desk
	*hosts.Server
}

func TestServerLimitsTakeEffect(t *testing.T) {
	room := newServerRoom(t, hosts.ServerOptions{Name: "limits", MemoryMB: 1280})
	room.install()
	s := limitedServer{room.desk, room.servers[0]}
	s.restartAfter("echo 'task_capabilities: [SYS_NICE, SYS_PTRACE]' >>/etc/dcos/config.yaml")
	s.add("app", `{"id": "/plain", "cmd": "trap 'echo >$MESOS_SANDBOX/was-asked; exit' TERM; sleep 100000 & wait", "cpus": 0.25, "mem": 16,
		"resize": "live", "taskKillGracePeriodSeconds": 300,
		"healthChecks": [{"protocol": "COMMAND", "command": {"value": "cat /proc/self/attr/current >>/checked"}, "maxConsecutiveFailures": 0}],
		"container": {"type": "DOCKER", "docker": {"image": "busybox:1", "parameters": [
			{"key": "pids-limit", "value": "30"}, {"key": "cap-add", "value": "SYS_NICE"}, {"key": "cap-add", "value": "SYS_PTRACE"}]}}}`)
	s.must("marathon", "app", "update", "/plain", "mem=64", "--wait")
	s.hardLimitsHold()
	s.imagesKeepTheirProfile()

	// systemd rewrites the root's controllers when units come and go, and when it reloads.
	s.restartAfter("systemd-run --wait -p CPUQuota=50% -p MemoryMax=1G true; systemctl daemon-reload; systemctl daemon-reexec")
	s.add("app", `{"id": "/raised", "cmd": "sleep 100000", "cpus": 0.1, "mem": 64, "resourceLimits": {"cpus": 1, "mem": 256}}`)
	s.add("pod", `{"id": "/pod", "containers": [{"name": "c", "exec": {"command": {"shell": "sleep 100000"}},
		"resources": {"cpus": 0.1, "mem": 64}, "resourceLimits": {"cpus": 1, "mem": 256}}]}`)
	s.Sh(t, "systemctl daemon-reload; systemctl daemon-reexec")
	s.hardLimitsHold()
	mustContain(t, "the node", s.must("node", "list", "--json"), "write n to /sys/kernel/mm/lru_gen/enabled")
	s.Sh(t, "echo n >/sys/kernel/mm/lru_gen/enabled")
	s.cachesShrinkTo("after a reload", 50, 110)

	s.Sh(t, `cd /sys/fs/cgroup/dcos; for group in . */ */plain*/ */pod*/; do echo 0 >"$group/memory.low"; done`)
	s.cachesShrinkTo("as the last release leaves the groups", 0, 30)
	s.restartAfter("true")
	s.cachesShrinkTo("after their adoption", 50, 110)

	s.Reboot(t)
	s.imagesKeepTheirProfile()
	s.Sh(t, "aa-remove-unknown")
	s.restartPlain()
	s.imagesKeepTheirProfile()

	s.restartAfter("mv /usr/sbin/apparmor_parser /root")
	s.restartPlain()
	mustContain(t, "an image without the parser", s.in("/plain", "cat /proc/1/attr/current"), "unconfined")
	mustContain(t, "the node", s.must("node", "list", "--json"), "install apparmor_parser")
	const profiles = "grep -c ^dcos- /sys/kernel/security/apparmor/profiles || true; "
	if got := s.Sh(t, profiles+"dcos uninstall --yes >&2; "+profiles+"test ! -e /sys/fs/cgroup/dcos"); got != "1\n0\n" {
		t.Errorf("profiles before and after uninstalling: %q", got)
	}
}

func (s limitedServer) add(kind, definition string) {
	s.t.Helper()
	must(s.t, os.WriteFile(filepath.Join(s.home, "new.json"), []byte(definition), 0o600))
	s.must("marathon", kind, "add", "new.json", "--wait")
}

// restartAfter runs a script while dcos is stopped.
func (s limitedServer) restartAfter(script string) {
	s.t.Helper()
	s.Sh(s.t, "systemctl stop dcos; "+script+"; systemctl start dcos")
	s.membersWithin(emulated, 1, 1)
}

// in runs a script in a task, as soon as that can be reached.
func (s limitedServer) in(task, script string) string {
	s.t.Helper()
	must(s.t, until(s.t.Context(), emulated, func() error {
		if _, stderr, err := s.run("task", "exec", task, "true"); err != nil {
			return fmt.Errorf("%w: %s", err, stderr)
		}
		return nil
	}))
	return s.must("task", "exec", task, "sh", "-ec", script)
}

// restartPlain also checks that the old task gets its stop signal.
func (s limitedServer) restartPlain() {
	s.t.Helper()
	const takeMarks = "find /var/lib/dcos/agent/sandboxes -name was-asked -print -delete"
	s.Sh(s.t, takeMarks)
	s.must("marathon", "app", "restart", "/plain", "--wait")
	mustContain(s.t, "the old task's files", s.Sh(s.t, takeMarks), "was-asked")
}

func (s limitedServer) hardLimitsHold() {
	s.t.Helper()
	mustContain(s.t, "memory", s.in("/plain", `for mb in 40 80; do dd if=/dev/zero of=/dev/null bs=${mb}M count=1 && echo $mb fit || echo $mb: $?; done`),
		"40 fit", "80: 137")
	mustContain(s.t, "processes", s.in("/plain", `(for i in $(seq 40); do sleep 1000 & done) || true`), "can't fork")
	mustContain(s.t, "CPU", s.in("/plain", `count() { grep nr_throttled /sys/fs/cgroup/cpu.stat; }; before=$(count)
		for i in $(seq 1000); do [ "$(count)" = "$before" ] || exec echo throttled; done`), "throttled")
}

// cachesShrinkTo has three tasks with a mem of 64 cache files, two of them far more than that.
// The machine then reads more than fits its memory. The bounds are MiB of each task's cache.
func (s limitedServer) cachesShrinkTo(when string, least, most int) {
	s.t.Helper()
	const read = "rm -f holes; truncate -s %dM holes; dd if=holes of=/dev/null bs=1M"
	tasks := map[string]int{"/plain": 56, "/raised": 192, "/pod": 192}
	for task, mb := range tasks {
		s.in(task, fmt.Sprintf("cd $MESOS_SANDBOX; "+read, mb))
	}
	s.Sh(s.t, fmt.Sprintf(read, 4096))
	for task := range tasks {
		var bytes int
		_, err := fmt.Sscanf(s.in(task, "grep '^file ' /sys/fs/cgroup/memory.stat"), "file %d", &bytes)
		s.t.Logf("%s, %s keeps %d MiB", when, task, bytes>>20)
		if err != nil || bytes>>20 < least || bytes>>20 > most {
			s.t.Errorf("want %d to %d MiB (%v)", least, most, err)
		}
	}
}

func (s limitedServer) imagesKeepTheirProfile() {
	s.t.Helper()
	const read = "mkdir -p /srv; cp /bin/busybox /srv/cat; /srv/cat /etc/passwd 2>&1 || true"
	mustContain(s.t, "a confined program of the machine", s.Sh(s.t, "echo 'profile strict /srv/cat { /srv/cat mr, }' | apparmor_parser -rK; "+read), "Permission denied")
	mustContain(s.t, "a program at its path in an image", s.in("/plain", read), "root:")
	labels := s.in("/plain", `for i in $(seq 600); do [ -s /checked ] || sleep 1; done
		head -qn1 /proc/1/attr/current /proc/$(tr -d " " </proc/1/task/1/children)/attr/current /proc/self/attr/current /checked`)
	if strings.Count(labels, "dcos-") != 4 {
		s.t.Errorf("the profiles of the task, its child, exec and a check:\n%s", labels)
	}
	s.in("/plain", "renice -n -5 -p $$; chown 7 /srv/cat; cat /proc/$PPID/environ >/dev/null; kill -0 1; ping -c1 127.0.0.1")
}
