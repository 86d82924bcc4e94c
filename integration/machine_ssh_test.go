package integration

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/integration/hosts"
)

// sshDesk is a desk whose files name a host as @IP@, its key as @KEY@, and the desk's own
// directory for ssh as @SSH@.
type sshDesk struct {
	*desk
	fill *strings.Replacer
}

// newSSHDesk returns a desk that knows the host's key for all its ports.
func newSSHDesk(t *testing.T, h *hosts.Host) *sshDesk {
	t.Helper()
	d := &sshDesk{desk: newDesk(t, h)}
	_, key, _ := strings.Cut(h.KnownHost(), " ")
	d.fill = strings.NewReplacer("@IP@", h.IP(), "@KEY@", key, "@SSH@", filepath.Join(d.home, ".ssh"))
	d.put(".ssh/known_hosts", "@IP@,[@IP@]:* @KEY@\n")
	d.put("cluster.yaml", "masters: [@IP@]\n")
	return d
}

func (d *sshDesk) put(name, text string) {
	d.t.Helper()
	if err := os.WriteFile(filepath.Join(d.home, name), []byte(d.fill.Replace(text)), 0o600); err != nil {
		d.t.Fatal(err)
	}
}

// sh runs a script in the desk's directory for ssh.
func (d *sshDesk) sh(script string) string {
	d.t.Helper()
	cmd := exec.CommandContext(d.t.Context(), "sh", "-ec", d.fill.Replace(script))
	cmd.Dir, cmd.Env = filepath.Join(d.home, ".ssh"), d.env()
	out, err := cmd.CombinedOutput()
	if err != nil {
		d.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// ends fails unless dcos ends with an exit code, and returns what it has printed.
func (d *sshDesk) ends(code int, args ...string) string {
	d.t.Helper()
	out, stderr, err := d.run(args...)
	got := 0
	if exit := new(exec.ExitError); errors.As(err, &exit) {
		got = exit.ExitCode()
	}
	if got != code {
		d.t.Fatalf("dcos %s: exit code %d (%v), want %d\n%s%s", strings.Join(args, " "), got, err, code, out, stderr)
	}
	return out + stderr
}

// logsIn fails unless dcos runs commands as root on so many machines. It asks them to go
// back, since that copies no binary.
func (d *sshDesk) logsIn(machines int, more ...string) string {
	d.t.Helper()
	out := d.ends(5, append([]string{"upgrade", "back", "--hosts", "cluster.yaml", "--json"}, more...)...)
	if n := strings.Count(out, `it has no previous version"`); n != machines {
		d.t.Fatalf("logged in to %d of %d machines:\n%s", n, machines, out)
	}
	return out
}

// sshHost prepares a host for logsIn. It gets three more servers: a jump host with the
// default limits on port 2201, one on 2202 that admits only the host itself, and one on 2203
// that has a certificate and asks for one.
func sshHost(t *testing.T, h *hosts.Host) {
	t.Helper()
	mustRun(t, h, "sh", "-ec", `touch /usr/local/bin/dcos; cd /etc/ssh
		ssh-keygen -q -t ed25519 -N '' -f ca; cp ssh_host_ed25519_key.pub host.pub; ssh-keygen -q -s ca -h -I host -n "$1" host.pub
		/usr/sbin/sshd -p 2201 -o PidFile=none -o MaxStartups=10:30:100
		/usr/sbin/sshd -p 2202 -o PidFile=none -o AllowUsers="root@$1"
		/usr/sbin/sshd -p 2203 -o PidFile=none -o AuthorizedKeysFile=none -o TrustedUserCAKeys=/etc/ssh/ca.pub -o HostCertificate=/etc/ssh/host-cert.pub`, "sh", h.IP())
}

func TestMachineWhoeverLogsInWithSSHCanInstall(t *testing.T) {
	h := bareHosts(t, "h1")[0]
	sshHost(t, h)
	const gates = "Host gate gate2\n HostName @IP@\n Port 2201\nHost @IP@\n Port 2202\n"
	for _, tt := range []struct{ name, config, script string }{
		{name: "Match exec", config: "Match exec \"test %h = @IP@\"\n IdentityFile @SSH@/key\n", script: "mv id_ed25519 key"},
		{name: "a second IdentityFile", config: "IdentityFile @SSH@/wrong\nIdentityFile ~/.ssh/key\n", script: "mv id_ed25519 key; ssh-keygen -q -t ed25519 -N '' -f wrong"},
		{name: "a broken line in the known hosts", script: "sed -i '1i broken ssh-ed25519 AAA' known_hosts"},
		{name: "two hops", config: gates + " ProxyJump gate,gate2\n"},
		{name: "ProxyCommand", config: gates + " ProxyCommand ssh -F @SSH@/config -i @SSH@/id_ed25519 -o UserKnownHostsFile=@SSH@/known_hosts -W %h:%p gate\n"},
		{name: "settings for a terminal", config: "RequestTTY force\nRemoteCommand exec bash\nLogLevel QUIET\nControlMaster auto\nControlPath @SSH@/%p\nControlPersist yes\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := newSSHDesk(t, h)
			d.put(".ssh/config", tt.config)
			d.sh(tt.script)
			d.logsIn(1)
		})
	}
	t.Run("certificates", func(t *testing.T) {
		d := newSSHDesk(t, h)
		d.put(".ssh/ca", mustRun(t, h, "cat", "/etc/ssh/ca"))
		d.sh(`ssh-keygen -y -f id_ed25519 >id_ed25519.pub; ssh-keygen -q -s ca -I me -n root id_ed25519.pub; echo "@cert-authority * $(ssh-keygen -y -f ca)" >known_hosts`)
		d.put("cluster.yaml", "masters: [@IP@]\nssh: {user: root, port: 2203, key: id_ed25519}\n")
		d.logsIn(1)
	})
	t.Run("unknown keys", func(t *testing.T) {
		d := newSSHDesk(t, h)
		d.put(".ssh/known_hosts", "other @KEY@") // without the end of the line
		d.put("cluster.yaml", "masters: [@IP@]\nssh: {port: 2202, jump: 'root@@IP@:2201'}\n")
		fingerprint := strings.Fields(d.sh("ssh-keygen -l -f known_hosts"))[1]
		mustContain(t, "the question", d.ends(2, "upgrade", "back", "--hosts", "cluster.yaml"), "]:2201 is not known: ssh-ed25519 "+fingerprint, "--accept-new")
		mustContain(t, "the second key", d.logsIn(1, "--accept-new"), "]:2202 is not known")
		d.logsIn(1)
		if got := d.sh("ssh-keygen -l -f known_hosts"); strings.Count(got, fingerprint) != 3 {
			t.Errorf("the known hosts are:\n%s", got)
		}
	})
	for _, tt := range []struct {
		name, script, ssh, want string
		code                    int
	}{
		{"a changed key", `ssh-keygen -q -t ed25519 -N '' -f old; echo "@IP@ $(cat old.pub)" >known_hosts`, "", "ssh-keygen -R", 4},
		{"a wrong key", `rm id_ed25519; ssh-keygen -q -t ed25519 -N '' -f id_ed25519`, "", "accepts none of your keys", 4},
		{"a jump host that refuses", "", "jump: '@IP@:2202'", "connect through a jump host", 4},
		{"a closed port", "", "port: 2204", "Connection refused", 7},
		{"a broken configuration", "echo 'Prot 22' >config", "", "config: line 1", 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := newSSHDesk(t, h)
			d.sh(tt.script)
			d.must("install", "init", "--output", "new.yaml", h.IP())
			d.sh(fmt.Sprintf("{ grep ^secret ../new.yaml; echo \"ssh: {%s}\"; } >>../cluster.yaml", tt.ssh))
			mustContain(t, "the cause", d.ends(tt.code, "install", "--hosts", "cluster.yaml", "--accept-new"), tt.want)
		})
	}
}

// Root runs the copy of the binary, so no other user may have a hand in where it is.
func TestMachineCopyOfTheBinaryIsOutOfOtherUsersReach(t *testing.T) {
	h := bareHosts(t, "h1")[0]
	d := newSSHDesk(t, h)
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	sum := d.sh("sha256sum <" + binary)[:16]
	mustRun(t, h, "sh", "-ec", `echo precious >/root/file; chmod 777 /usr/local/lib
		for dir in /var/tmp/dcos-$1 /usr/local/lib/dcos-copy-$1; do
			setpriv --reuid nobody sh -ec "mkdir $dir; ln -s /root/file $dir/part; ln -s /root/file $dir/dcos"
		done
		for dir in /var/tmp /var/lib; do mount --bind $dir $dir; mount -o remount,bind,noexec $dir; done
		sed -i '1i echo Welcome; printf "sudo: and to you" >&2' /root/.bashrc`, "sh", sum)
	d.sh("rm ../cluster.yaml")
	d.must("install", "init", h.IP())
	mustContain(t, "the dry run", d.must("install", "--hosts", "cluster.yaml", "--dry-run"), "would change")
	if got := mustRun(t, h, "sh", "-c", "head -c 20 /root/file; ls -d /var/lib/dcos-* /usr/lib/dcos-* 2>/dev/null; true"); got != "Welcome\nprecious\n" {
		t.Errorf("root's file, and what is left: %q", got)
	}
}
