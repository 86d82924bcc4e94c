package integration

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestDevFollowsTheFirewall(t *testing.T) {
	parallel(t)
	binary, err := builtBinary()
	must(t, err)
	for _, iptables := range []string{"iptables-nft", "iptables-legacy"} {
		t.Run(iptables, func(t *testing.T) {
			env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "TMPDIR=" + t.TempDir(), "dcos=" + binary, "iptables=" + iptables + " -w"}
			machine := start(t, "", env, "unshare", "--net", "sh", "-ec", "ip link set lo up; echo ready; exec sleep 3600")
			machine.says(t, time.Minute, "ready")
			enter := fmt.Sprintf("--net=/proc/%d/ns/net", machine.cmd.Process.Pid)
			sh := func(script string) string {
				cmd := exec.CommandContext(t.Context(), "nsenter", enter, "sh", "-ec", script)
				cmd.Env = env
				out, err := cmd.CombinedOutput()
				if err != nil {
					t.Fatalf("%s: %v\n%s", script, err, out)
				}
				return string(out)
			}
			shows := func(script string, words ...string) {
				t.Helper()
				eventually(t, time.Minute, script, func() error { return matchesAll(sh(script+" || true"), words...) })
			}
			const problem = "drops the traffic of tasks"

			sh("$iptables -P FORWARD DROP")
			dev := start(t, "", env, "nsenter", enter, binary, "dev")
			defer func() { _ = dev.stop(syscall.SIGINT) }() // it has ended, unless the test fails
			dev.says(t, time.Minute, urlLine)
			for _, app := range []string{`"id": "/own", "networks": [{"mode": "container/bridge"}], "container": {"type": "MESOS"}`, `"id": "/host"`} {
				sh(`echo '{"cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32, ` + app + `}' | $dcos marathon app add`)
			}
			shows("$dcos status", "The firewall of node", problem, "dcos doctor", "1 running")
			shows("$dcos why /own", problem, "let tasks through the firewall")

			sh("$iptables -N DOCKER; $iptables -N DOCKER-USER; $iptables -I FORWARD -j DOCKER-USER") // now the policy is Docker's
			shows("$dcos status", "Nothing needs attention", "2 running")
			sh("$iptables -A DOCKER-USER -j REJECT")
			shows("$dcos status", problem, "2 running")

			must(t, dev.stop(syscall.SIGINT))
			if left := sh("$iptables -S"); strings.Contains(left, "DCOS") {
				t.Errorf("dcos dev has left:\n%s", left)
			}
		})
	}
}
