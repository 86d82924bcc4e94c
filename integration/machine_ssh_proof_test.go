//go:build proof

package integration

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// hostWith boots a host that has more packages.
func hostWith(t *testing.T, net *hosts.Net, name string, packages ...string) *hosts.Host {
	t.Helper()
	base, err := hosts.Base(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	root, err := hosts.With(t.Context(), base, packages, nil)
	if err != nil {
		t.Fatal(err)
	}
	return net.Host(t, hosts.Options{Name: name, Root: &root})
}

func TestMachineFortyLoginsPassOneJumpHost(t *testing.T) {
	h := bareHosts(t, "h1")[0]
	sshHost(t, h)
	d := newSSHDesk(t, h)
	d.put(".ssh/config", "Host m*\n HostName @IP@\n Port 2202\n")
	list := "ssh: {jump: '@IP@:2201'}\nmasters: [m0]\nagents:\n"
	for i := 1; i < 40; i++ {
		list += fmt.Sprintf("- m%d\n", i)
	}
	d.put("cluster.yaml", list)
	d.logsIn(40)
}

func TestMachineGetsNoAgentAndNamesWhatKeepsAUserFromRoot(t *testing.T) {
	h := hostWith(t, hosts.NewNet(t), "h1", "sudo") // which warns that it cannot resolve h1
	sshHost(t, h)
	mustRun(t, h, "sh", "-ec", `for user in admin guest locked; do
			useradd -m -p '*' -s /bin/bash $user; cp -r /root/.ssh /home/$user; chown -R $user /home/$user
		done
		usermod -s /usr/sbin/nologin locked; echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
		sed -i '1i echo "agent=$SSH_AUTH_SOCK" >>~/logins' /home/admin/.bashrc`)
	d := newSSHDesk(t, h)
	d.put(".ssh/config", "ForwardAgent yes\n")
	as := func(user string) { d.put("cluster.yaml", "masters: [@IP@]\nssh: {user: "+user+"}\n") }
	as("admin")
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	mustContain(t, "with an agent", d.sh("ssh-agent "+binary+" upgrade back --hosts ../cluster.yaml || true"), "no previous version")
	if got := mustRun(t, h, "sort", "-u", "/home/admin/logins"); got != "agent=\n" {
		t.Errorf("the machine has got the user's agent: %s", got)
	}
	mustRun(t, h, "sh", "-ec", `printf '#!/bin/sh\necho "sudo: is a word" >&2; exit 3' >/usr/local/bin/date; chmod 755 /usr/local/bin/date`)
	if out := d.ends(5, "doctor", "--hosts", "cluster.yaml"); !strings.Contains(out, "Why: sudo: is a word") {
		t.Errorf("a command that fails:\n%s", out)
	}
	for user, want := range map[string]string{"guest": "may not become root without a password", "locked": "account is currently not available"} {
		as(user)
		mustContain(t, user, d.ends(5, "doctor", "--hosts", "cluster.yaml"), want)
	}
}

func TestMachineLoginAsksForAPassphraseOnATerminal(t *testing.T) {
	h := bareHosts(t, "h1")[0]
	sshHost(t, h)
	d := newSSHDesk(t, h)
	d.sh("ssh-keygen -q -p -N sesame -f id_ed25519")
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "script", "-qc", binary+" upgrade back --hosts cluster.yaml --json", "/dev/null")
	cmd.Dir, cmd.Env = d.home, d.env()
	var out strings.Builder
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdout = writerFunc(func(b []byte) {
		if out.Write(b); strings.HasSuffix(out.String(), "': ") {
			fmt.Fprintln(in, "sesame")
		}
	})
	if err := cmd.Run(); err != nil || strings.Count(out.String(), "Enter passphrase") != 1 || !strings.Contains(out.String(), "no previous version") {
		t.Errorf("%v\n%s", err, &out)
	}
}

type writerFunc func([]byte)

func (w writerFunc) Write(b []byte) (int, error) { w(b); return len(b), nil }

func TestMachineKeepsNoCommandOrConnectionAfterCtrlC(t *testing.T) {
	h := bareHosts(t, "h1")[0]
	mustRun(t, h, "sh", "-ec", `printf '#!/bin/sh\nsleep 600' >/usr/local/bin/systemctl; chmod 755 /usr/local/bin/systemctl`)
	d := newSSHDesk(t, h)
	running := func(name string, want bool) {
		eventually(t, time.Minute, fmt.Sprint(name, " runs: ", want), func() error {
			if pids, err := h.Pids(name); err != nil || len(pids) > 0 != want {
				return fmt.Errorf("processes %v: %w", pids, err)
			}
			return nil
		})
	}
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	temporary, err := os.MkdirTemp("", "") //nolint:usetesting // the test's own directory is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(temporary) })
	cmd := exec.CommandContext(t.Context(), binary, "upgrade", "back", "--hosts", "cluster.yaml")
	cmd.Dir, cmd.Env, cmd.SysProcAttr = d.home, append(d.env(), "TMPDIR="+temporary), &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	running("sleep", true)
	running("cat", true) // holds the connection
	if err := syscall.Kill(-cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // it was interrupted
	running("sleep", false)
	running("cat", false)
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Errorf("temporary files: %v, %v", left, err)
	}
}
