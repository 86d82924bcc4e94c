//go:build proof

package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// mustInstall runs `dcos install` and returns its report of the steps.
func mustInstall(t *testing.T, h *hosts.Host, binary string, args ...string) string {
	t.Helper()
	_, stderr, err := h.Run(t.Context(), append([]string{binary, "install"}, args...)...)
	if err != nil {
		t.Fatalf("%s: install %s: %v\n%s", h.Name(), strings.Join(args, " "), err, stderr)
	}
	return stderr
}

// The data directory is a link, as on hosts where operators have added a larger
// disk.
func TestInstallRestartsAMasterWithAnOutdatedBinaryOrConfiguration(t *testing.T) {
	parallel(t)
	c := bareCluster(t, "m1")
	h := c.masters[0]
	mustRun(t, h, "sh", "-c", "mkdir -p /srv/disk && ln -s /srv/disk /var/lib/dcos")
	mustInstall(t, h, installer, "--role", "master")
	pid := func() int {
		t.Helper()
		pid, err := mainPid(h)
		if err != nil {
			t.Fatal(err)
		}
		return pid
	}
	const binary = "/usr/local/bin/dcos"
	for _, tt := range []struct{ change, report string }{
		{"true", "nothing to do"},
		{"echo 'log_level: debug' >> /etc/dcos/config.yaml", "/etc/dcos/config.yaml has changed"},
		{"cp /root/dcos /root/next && mv /root/next " + binary, "another binary than " + binary},
		{"true", "nothing to do"},
	} {
		mustRun(t, h, "sh", "-c", tt.change)
		before := pid()
		report := mustInstall(t, h, binary, "--role", "master")
		if now := pid(); !strings.Contains(report, tt.report) || (now == before) != (tt.change == "true") {
			t.Errorf("%s: pid is %d, was %d; install printed\n%s", tt.change, now, before, report)
		}
	}

	// The kernel must show the restrictions of the process. Its capabilities are DAC_OVERRIDE, NET_BIND_SERVICE, NET_ADMIN and NET_RAW.
	status := mustRun(t, h, "sh", "-c", "cat /proc/$(systemctl show -P MainPID dcos)/status")
	for _, want := range []string{"NoNewPrivs:\t1", "Seccomp:\t2", "CapBnd:\t0000000000003402"} {
		if !strings.Contains(status, want) {
			t.Errorf("want %q in the status of the master's process:\n%s", want, status)
		}
	}
	mounts := mustRun(t, h, "sh", "-c", "cat /proc/$(systemctl show -P MainPID dcos)/mountinfo")
	writable := ""
	for line := range strings.Lines(mounts) {
		if f := strings.Fields(line); slices.Contains([]string{"/", "/srv/disk"}, f[4]) && strings.HasPrefix(f[5], "rw") {
			writable += f[4] + " "
		}
	}
	if writable != "/srv/disk " {
		t.Errorf("the master can write to %q, want only its data directory:\n%s", writable, mounts)
	}
	// A master can become an agent too.
	if err := c.login(t.Context()); err != nil {
		t.Fatal(err)
	}
	mustInstall(t, h, binary, "--role", "both")
	c.mustBeHealthy(t)
}

func TestMachinesThatAreUninstalledLeaveTheirClusterAndComeBack(t *testing.T) {
	parallel(t)
	c := newCluster(t, 3, 2)
	all := slices.Clone(c.masters)
	masters := func(want int) {
		t.Helper()
		eventually(t, time.Minute, fmt.Sprintf("the cluster has %d masters", want), func() error {
			s, err := c.status(t.Context())
			if err == nil && len(s.Masters) != want {
				err = fmt.Errorf("masters are %+v", s.Masters)
			}
			return err
		})
	}

	// Uninstall the leader, and then the next one.
	for range 2 {
		h := c.mustLeader(t)
		mustRun(t, h, installer, "uninstall", "--yes")
		c.masters = slices.DeleteFunc(slices.Clone(all), func(m *hosts.Host) bool { return m == h })
		masters(2)
		if _, err := install(t.Context(), h, with(c.joinArgs["master"], "--join", func(string) string { return c.masters[0].IP() })...); err != nil {
			t.Fatal(err)
		}
		c.masters = all
		c.mustBeHealthy(t)
	}
	// A master and an agent that have lost their disk, and so could not leave, replace
	// their old members.
	lost, agent := c.follower(t), c.agents[1]
	for _, h := range []*hosts.Host{lost, agent} {
		mustRun(t, h, "sh", "-c", "systemctl stop dcos; rm -rf /var/lib/dcos /etc/dcos /etc/systemd/system/dcos.service")
		role := map[bool]string{true: "master", false: "agent"}[h == lost]
		if _, err := install(t.Context(), h, with(c.joinArgs[role], "--join", func(string) string { return c.mustLeader(t).IP() })...); err != nil {
			t.Fatal(err)
		}
	}
	masters(3)
	c.mustBeHealthy(t) // fails if the old node still exists

	mustRun(t, agent, installer, "uninstall", "--yes")
	c.agents = c.agents[:1]
	c.mustBeHealthy(t) // fails if the old node still exists

	// Without a majority no master can leave, and uninstall changes nothing.
	last := c.masters[0]
	for _, h := range c.masters[1:] {
		mustRun(t, h, "systemctl", "stop", "dcos")
	}
	_, stderr, err := last.Run(t.Context(), installer, "uninstall", "--yes")
	if err == nil || !strings.Contains(stderr, "nothing was changed") || !strings.Contains(stderr, "majority") {
		t.Errorf("uninstall a master without a majority: %v\n%s", err, stderr)
	}
	for _, h := range c.masters[1:] {
		mustRun(t, h, "systemctl", "start", "--no-block", "dcos")
	}
	c.mustBeHealthy(t)
}
