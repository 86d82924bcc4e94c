//go:build proof

package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// level4 is the last release without an orderly shutdown.
const level4 = "aaa882957bd1e273da38e438e684e0c0f365110f"

// awaits repeats something at a pace that leaves the servers some CPU, until its output matches.
func (r *serverRoom) awaits(what string, do func() (string, error), patterns ...string) {
	r.t.Helper()
	eventually(r.t, emulated, what, func() error {
		out, err := do()
		if err = errors.Join(err, matchesAll(out, patterns...)); err != nil {
			return errors.Join(err, pause(r.t.Context(), 3*time.Second))
		}
		return nil
	})
}

// prints waits until the output of a command of dcos matches.
func (r *serverRoom) prints(command string, patterns ...string) {
	r.t.Helper()
	r.awaits("dcos "+command, func() (string, error) {
		out, errs, err := r.run(strings.Fields(command)...)
		return out + errs, err
	}, patterns...)
}

// file writes a file on the desk and returns its path.
func (r *serverRoom) file(name, text string) string {
	r.t.Helper()
	path := filepath.Join(r.home, name)
	must(r.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// redisRemembers has the real client write to the package's server, and read it back.
func (r *serverRoom) redisRemembers(word string) {
	r.t.Helper()
	r.awaits("redis remembers", func() (string, error) {
		var tasks []client.Task
		out, _, err := r.run("task", "list", "--json")
		err = errors.Join(err, json.Unmarshal([]byte(out), &tasks))
		i := slices.IndexFunc(tasks, func(k client.Task) bool { return k.App == "/redis" && k.State == "running" })
		if i < 0 {
			return out, errors.Join(err, errors.New("it does not run"))
		}
		at := r.servers[slices.IndexFunc(r.servers, func(s *hosts.Server) bool { return s.Name() == tasks[i].Hostname })]
		cli := exec.CommandContext(r.t.Context(), "timeout", "30", "redis-cli", "-h", at.IP(), "-p", fmt.Sprint(tasks[i].Ports[0]))
		cli.Stdin = strings.NewReader("set word " + word + "\nget word\n")
		said, err := cli.CombinedOutput()
		return string(said), err
	}, "^OK$", "^"+word+"$")
}

// diary is a compose project with a web server on each machine, so that one of them is away from
// the database. Its clerk notes every start, and every stop by its own signal.
const diary = `name: diary
services:
  web:
    image: redis:7.2
    entrypoint: [sh, -c]
    command:
      - |
        mkdir -p /tmp/cgi-bin && cd /tmp
        printf '#!/bin/sh\necho; echo $$(hostname) $$(timeout 20 redis-cli -h db get entry)' >cgi-bin/read
        chmod +x cgi-bin/read; exec httpd -f -p 8000
    ports: ["80:8000"]
    deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}
  db:
    image: redis:7.2
    command: --protected-mode no --save 3600 1 # so only an orderly stop saves
    stop_grace_period: 1m
    volumes: [db:/data]
  clerk:
    image: busybox:1
    command: [sh, -c, 'trap "" TERM; trap "sleep 2; echo -n stop, >>/log/all; exit" INT; echo -n start, >>/log/all; sleep 100000 & wait']
    stop_signal: SIGINT
    stop_grace_period: 1m
    volumes: [log:/log]
volumes: {db: {}, log: {}}
`

func (r *serverRoom) deployDiary() {
	r.t.Helper()
	r.must("package", "install", "redis", "--yes")
	r.must("apply", r.file("compose.yaml", diary))
	r.prints("exec /diary/db -- redis-cli set entry dear", "OK")
}

// allWorks checks the apps and the status.
func (r *serverRoom) allWorks(when string) {
	r.t.Helper()
	r.appsWork(when)
	r.prints("status", "Nothing needs attention")
}

// appsWork checks redis, and both web servers through the edge.
func (r *serverRoom) appsWork(when string) {
	r.t.Helper()
	r.redisRemembers(when)
	answered := map[string]bool{}
	r.awaits("both web servers read the entry, "+when, func() (string, error) {
		out, err := exec.CommandContext(r.t.Context(), "curl", "-sS", "--noproxy", "*", "-m", "30", "http://"+r.servers[0].IP()+"/cgi-bin/read").CombinedOutput()
		if name, ok := strings.CutSuffix(string(out), " dear\n"); ok {
			answered[name] = true
		}
		return fmt.Sprintf("%d servers; last: %s", len(answered), out), err
	}, "^2 servers")
}

// rebootAll reboots one server after the other. Each task must have been stopped by its agent.
func (r *serverRoom) rebootAll() {
	r.t.Helper()
	for _, s := range r.servers {
		s.Reboot(r.t)
		mustContain(r.t, "the last boot's log", s.Sh(r.t, "journalctl --boot=-1 --unit=dcos --lines=30"), "all tasks have stopped")
		if waited := regexp.MustCompile(`Waiting for process.*`).FindString(s.Console()); waited != "" {
			r.t.Errorf("the shutdown of %s hung: %s", s.Name(), waited)
		}
		r.allWorks("rebooted-" + s.Name())
	}
	for i, chain := range []string{"DOCKER", "ufw"} {
		mustContain(r.t, "the rules after the reboots", r.servers[i].Sh(r.t, "iptables -S FORWARD"), "-P FORWARD DROP", chain)
	}
	r.prints("exec /diary/clerk -- cat /log/all", "^start,stop,start,$")
}

// traces lists what dcos could have left on a server.
const traces = `find / /run /sys/fs/cgroup /tmp -xdev -name '*dcos*'; pgrep -l 'dcos|redis|httpd' || true
{ cat /proc/mounts /sys/kernel/security/apparmor/profiles; ip address; ip route show table all; ip rule; systemctl list-units --all
  nft list ruleset || true; } | grep -E 'dcos|DCOS|[ "]dc[0-9a-z+*]' | grep -v -e 'ufw' || true`

func (r *serverRoom) leavesNothing(s *hosts.Server, uninstall string) {
	r.t.Helper()
	s.Sh(r.t, uninstall)
	if left := s.Sh(r.t, traces); left != "" {
		r.t.Errorf("left on %s:\n%s", s.Name(), left)
	}
}

// dockerAndUFW starts Docker on the first server, and on the second ufw, which admits the cluster's
// network and tasks. Both start at boot.
func (r *serverRoom) dockerAndUFW() {
	r.t.Helper()
	mustContain(r.t, "Docker's rules", r.servers[0].Sh(r.t, "systemctl enable --now docker; iptables -S FORWARD"), "-P FORWARD DROP")
	r.servers[1].Sh(r.t, `ufw allow from "$1"; ufw allow in on dc+; ufw route allow in on dc+; ufw route allow out on dc+ from "$1"
		ufw --force enable; systemctl enable ufw`, r.net.Subnet())
}

func TestServerReadmeHoldsBesideDockerAndUFWAndAfterReboots(t *testing.T) {
	r := newServerRoom(t, hosts.ServerOptions{Name: "one"}, hosts.ServerOptions{Name: "two"})
	for _, s := range r.servers {
		s.Sh(t, "! grep -E '^(overlay|veth|vxlan|nf_tables) ' /proc/modules")
	}
	if out := r.install(); strings.Contains(out, "warning") {
		t.Errorf("the installation warns:\n%s", out)
	}
	r.deployDiary()
	r.allWorks("installed")
	r.dockerAndUFW()
	r.allWorks("filtered")
	r.rebootAll()
	r.leavesNothing(r.servers[1], "dcos uninstall --yes; ufw --force reset")
	r.leavesNothing(r.servers[0], "dcos uninstall --yes")
}

func TestServerUpgradeKeepsTasksThatThenStopInOrder(t *testing.T) {
	old := binaryOf(t, "level4", level4)
	built, err := builtBinary()
	must(t, err)
	r := newServerRoom(t, hosts.ServerOptions{Name: "one"}, hosts.ServerOptions{Name: "two"})
	for _, s := range r.servers {
		s.Sh(t, "modprobe overlay") // which that release needs
	}
	r.old = old
	r.install()
	r.deployDiary()
	r.dockerAndUFW()
	r.must("upgrade", "--to", built, "--hosts", "cluster.yaml")
	r.old = ""
	r.appsWork("upgraded")
	mustContain(t, "the upgrade", r.must("upgrade", "finish"), fmt.Sprintf("feature level is %d, was 4", newestLevel))
	r.rebootAll()
	r.leavesNothing(r.servers[1], "dcos uninstall --yes; ufw --force reset")
	r.leavesNothing(r.servers[0], "dcos uninstall --yes")
}
