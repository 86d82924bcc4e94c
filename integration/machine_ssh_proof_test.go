//go:build proof

package integration

import (
	"fmt"
	"strings"
	"testing"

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
