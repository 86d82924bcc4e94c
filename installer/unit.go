package installer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// unitFile returns the systemd unit. KillMode=process and Delegate keep tasks
// running while the agent restarts, since the shims are in their own cgroups. A
// process that was killed is always restarted: systemd's default limit would
// give up after five failures within ten seconds. A process that exits with
// NeedsOperator is not restarted, and the end of its log has the reason. The
// machine's own DNS server, if it has one, starts first: it may need port 53 on all
// addresses. So do the disks with the data, even those that the boot does not wait for.
// A shutdown has the reverse order, so tasks end before the network and the disks go.
func unitFile(o Options, p Paths, c config.Config) string {
	protections := ""
	if o.Role == RoleMaster { // agents need more, to create namespaces, mounts and devices for tasks
		protections = masterProtections + "ReadWritePaths=" + p.DataDir + "\n"
		for _, dir := range c.SnapshotPaths {
			protections += "ReadWritePaths=-" + dir + "\n"
		}
		if c.AdminFile != "" {
			protections += "ReadWritePaths=" + filepath.Dir(c.AdminFile) + "\n"
		}
	}
	return fmt.Sprintf(`[Unit]
Description=dcos %s
Documentation=https://github.com/dcos-go/dcos
After=network-online.target nss-lookup.target remote-fs.target %s
Wants=network-online.target
RequiresMountsFor=%s
StartLimitIntervalSec=0

[Service]
Type=notify
NotifyAccess=main
ExecStart=%s %s --config %s
ExecStartPost=-+/bin/touch %s
KillMode=process
Delegate=yes
Restart=always
RestartSec=1
RestartPreventExitStatus=%d
TimeoutStartSec=120
TimeoutStopSec=30
LimitNOFILE=1048576
TasksMax=infinity
OOMScoreAdjust=-500
%s
[Install]
WantedBy=multi-user.target
`, o.Role, o.tunnels(p), o.disks(p), p.Binary, o.process(), filepath.Join(p.ConfigDir, "config.yaml"), p.joinedFile(), NeedsOperator, protections)
}

// tunnels returns the units of common VPNs, over which the cluster may run. They are no part of
// network-online.target, so they would stop at the same time as dcos.
func (o Options) tunnels(p Paths) string {
	units := []string{"tailscaled.service", "zerotier-one.service"}
	if !o.forPackage {
		for _, template := range []string{"wg-quick", "openvpn*"} {
			enabled, _ := filepath.Glob(filepath.Join(p.UnitDir, "multi-user.target.wants", template+"@*.service")) // the pattern is valid
			for _, link := range enabled {
				units = append(units, filepath.Base(link))
			}
		}
	}
	return strings.Join(units, " ")
}

// masterProtections restrict a process that is only a master to what it needs:
// the network, its data directory, and reading the files in its configuration,
// since certificates may belong to another user. CAP_NET_BIND_SERVICE allows a
// low API port. Tunnels need the other two capabilities for the network, packet sockets,
// /dev/net/tun and the settings of interfaces.
const masterProtections = `NoNewPrivileges=yes
CapabilityBoundingSet=CAP_NET_BIND_SERVICE CAP_DAC_OVERRIDE CAP_NET_ADMIN CAP_NET_RAW
ProtectHome=read-only
PrivateDevices=yes
BindPaths=-/dev/net/tun
DeviceAllow=/dev/net/tun rw
ProtectClock=yes
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ReadWritePaths=-/proc/sys/net/ipv4/conf
LockPersonality=yes
MemoryDenyWriteExecute=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK AF_PACKET AF_UNIX
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
ProtectSystem=strict
`

// NeedsOperator is the exit code of a process for which a restart is pointless:
// it was removed from its cluster, or its data is damaged or an old copy.
const NeedsOperator = 8

type unitStatus struct {
	loaded, active, enabled bool
	text                    string // the status that the process reports
	result                  string
	invocation              string // id of the current or last start
	pid                     int    // 0 if there is no running process
}

func unitState(ctx context.Context, m Machine) unitStatus {
	out, err := m.Systemctl(ctx, "show", Unit, "--property=LoadState,ActiveState,UnitFileState,StatusText,Result,InvocationID,MainPID")
	if err != nil {
		return unitStatus{} // there is no systemd, which preflight reports
	}
	var s unitStatus
	for line := range strings.SplitSeq(out, "\n") {
		k, v, _ := strings.Cut(strings.TrimSpace(line), "=")
		switch k {
		case "LoadState":
			s.loaded = v == "loaded"
		case "ActiveState":
			s.active = v == "active" || v == "activating" || v == "reloading"
		case "UnitFileState":
			s.enabled = v == "enabled"
		case "StatusText":
			s.text = v
		case "Result":
			s.result = v
		case "InvocationID":
			s.invocation = v
		case "MainPID":
			s.pid, _ = strconv.Atoi(v) // 0 if it is not a number
		}
	}
	return s
}

// startStep starts the unit. It restarts the unit if its process runs with
// anything else than what is now installed, no matter who changed it. It sets
// last to the previous start, whose status does not count.
func startStep(m Machine, p Paths, changed *bool, last *string) step {
	why := ""
	return step{
		name: "start",
		done: func(ctx context.Context) (bool, string, error) {
			s := unitState(ctx, m)
			if *changed || !s.active || !s.enabled {
				return false, "", nil
			}
			var err error
			why, err = outdated(s.pid, p)
			return why == "" && err == nil, Unit + " is running", err
		},
		do: func(ctx context.Context) (string, error) {
			if err := journal.MakeDir(p.DataDir, 0o700); err != nil { // it must exist if the unit names it in ReadWritePaths
				return "", fmt.Errorf("create the data directory: %w", err)
			}
			*last = unitState(ctx, m).invocation
			if err := enable(ctx, m, p, []string{"restart", "--no-block", Unit}); err != nil {
				return "", err
			}
			if why != "" {
				return Unit + " restarted: " + why, nil
			}
			return Unit + " started", nil
		},
	}
}

// enableStep has the unit started at the next boot.
func enableStep(m Machine, p Paths) step {
	return step{
		name: "enable",
		done: func(ctx context.Context) (bool, string, error) {
			return unitState(ctx, m).enabled, Unit + " starts at boot", nil
		},
		do: func(ctx context.Context) (string, error) {
			return Unit + " starts at the next boot", enable(ctx, m, p)
		},
	}
}

// enable has the unit started at every boot, and then runs more commands of systemctl. It syncs
// the link, since systemd does not.
func enable(ctx context.Context, m Machine, p Paths, more ...[]string) error {
	for _, args := range append([][]string{{"daemon-reload"}, {"enable", Unit}}, more...) {
		if out, err := m.Systemctl(ctx, args...); err != nil {
			return fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, out)
		}
	}
	for _, dir := range []string{filepath.Join(p.UnitDir, "multi-user.target.wants"), p.UnitDir} {
		if err := journal.SyncDir(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// outdated returns what has changed in the installation since the process
// started, or "" if nothing has.
func outdated(pid int, p Paths) (string, error) {
	if pid == 0 {
		return "", nil
	}
	if same, err := runs(pid, p.Binary); err != nil || !same {
		return "its process runs another binary than " + p.Binary, err
	}
	for _, path := range []string{filepath.Join(p.ConfigDir, "config.yaml"), filepath.Join(p.UnitDir, Unit)} {
		if changed, err := changedSince(pid, path); err != nil || changed {
			return path + " has changed since its process started", err
		}
	}
	return "", nil
}

// Healthy starts the status of a working process: a master that has a leader,
// or an agent that has a session.
const Healthy = "healthy"

// Failed starts the status of a process that ends with an error. The error
// follows.
const Failed = "failed: "

func healthyStep(m Machine, o Options, p Paths, last *string) step {
	check := func(ctx context.Context) (unitStatus, bool) {
		s := unitState(ctx, m)
		return s, s.active && s.invocation != *last && strings.HasPrefix(s.text, Healthy)
	}
	return step{
		name: "healthy",
		done: func(ctx context.Context) (bool, string, error) {
			s, ok := check(ctx)
			if !ok {
				return false, "", nil
			}
			return true, s.text, dropToken(p)
		},
		do: func(ctx context.Context) (string, error) {
			wait := o.Wait
			if wait == 0 {
				wait = 90 * time.Second
			}
			ctx, cancel := context.WithTimeout(ctx, wait)
			defer cancel()
			status := "it has not reported a status"
			for {
				s, ok := check(ctx)
				if ok {
					return s.text, dropToken(p)
				}
				// systemd ends a start that waits long for the masters, and tries again. That is no failure.
				if s.invocation != *last && s.text != "" && s.result != "timeout" {
					if why, ok := strings.CutPrefix(s.text, Failed); ok {
						return "", startFailed(ctx, m, p, why)
					}
					status = s.text
				}
				if !sleep.For(ctx, 100*time.Millisecond) {
					return "", fmt.Errorf("not healthy after %s: %s; see `journalctl -u dcos`, fix the problem, and run install again", wait, status)
				}
			}
		},
	}
}

// startFailed returns the error of an installation whose process has failed. If
// the machine has not joined, its unit is stopped, so that it does not keep
// asking masters with a token that they refuse.
func startFailed(ctx context.Context, m Machine, p Paths, why string) error {
	err := fmt.Errorf("%s; fix the problem and run install again", why)
	if !Joined(p) {
		if out, stopErr := m.Systemctl(ctx, "stop", Unit); stopErr != nil {
			err = fmt.Errorf("%w (systemctl stop %s: %w: %s)", err, Unit, stopErr, strings.TrimSpace(out))
		}
	}
	return err
}

func dropToken(p Paths) error {
	err := os.Remove(tokenFile(p))
	if err == nil {
		err = journal.SyncDir(p.ConfigDir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the used token: %w", err)
	}
	return nil
}
