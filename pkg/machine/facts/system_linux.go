package facts

import (
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/doctor"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// output runs a program for at most ten seconds.
func output(ctx context.Context, words ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C"}
	if path, err := lookSystem(words[0]); err == nil {
		cmd.Path, cmd.Err = path, nil
	}
	out, err := cmd.Output()
	return string(out), err
}

// lookSystem finds a program that administrators use, also if the PATH of the user who
// has logged in lacks its directory.
func lookSystem(name string) (string, error) {
	if filepath.IsAbs(name) {
		return name, nil
	}
	for _, dir := range []string{"/usr/sbin", "/usr/bin", "/sbin", "/bin"} {
		if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return path, nil
		}
	}
	return "", exec.ErrNotFound
}

// timeServices are the units of time services, by preference.
var timeServices = []string{"chrony.service", "chronyd.service", "systemd-timesyncd.service", "ntpsec.service", "ntp.service", "ntpd.service", "openntpd.service"}

// foreignUnits are patterns for the units of DC/OS and Mesos. dcos.service is none.
var foreignUnits = []string{"dcos-*.service", "mesos-*.service", "marathon.service", "chronos.service"}

// settleTime is how long the doctor waits for dcos to become healthy: after the loss of a
// master the others need a few seconds.
const settleTime = 10 * time.Second

// settle waits until dcos is healthy or has stopped.
func settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	for ctx.Err() == nil {
		unit := show(ctx, installer.Unit)[0]
		if state := unit["ActiveState"]; state != "active" && state != "activating" || strings.HasPrefix(unit["StatusText"], installer.Healthy) {
			return
		}
		sleep.For(ctx, 500*time.Millisecond)
	}
}

func readUnits(ctx context.Context, f *doctor.Facts) {
	settle(ctx)
	for _, unit := range show(ctx, append([]string{installer.Unit}, timeServices...)...) {
		name, loaded, active := unit["Id"], unit["LoadState"] == "loaded", unit["ActiveState"] == "active"
		switch {
		case name == installer.Unit:
			f.Unit = doctor.Unit{
				Installed: loaded, Active: active || unit["ActiveState"] == "activating" || unit["ActiveState"] == "reloading",
				Enabled: unit["UnitFileState"] == "enabled", Status: unit["StatusText"],
			}
			if limit := unit["LimitNOFILE"]; limit == "infinity" {
				f.Unit.Files = math.MaxUint64
			} else {
				f.Unit.Files, _ = strconv.ParseUint(limit, 10, 64) // 0 is less than any limit
			}
			if strings.Contains(f.Unit.Status, dcos.RepairCommand) {
				f.Unit.Repair = dcos.RepairCommand
			}
			if pid, _ := strconv.Atoi(unit["MainPID"]); pid > 0 {
				f.Files = limitOf(pid, f.Files)
			}
		case loaded && (f.TimeService == "" || active && !f.TimeActive):
			f.TimeService, f.TimeActive = strings.TrimSuffix(name, ".service"), active
		}
	}
	out, _ := output(ctx, append([]string{"systemctl", "list-units", "--plain", "--no-legend", "--state=active,activating", "--type=service"}, foreignUnits...)...)
	for line := range strings.Lines(out) {
		if fields := strings.Fields(line); len(fields) > 0 {
			f.Foreign = append(f.Foreign, fields[0])
		}
	}
	for _, p := range []string{"apt-get", "dnf", "yum", "zypper"} {
		if _, err := lookSystem(p); err == nil && f.Packager == "" {
			f.Packager = p
		}
	}
}

// show returns the properties of units.
func show(ctx context.Context, units ...string) []map[string]string {
	out, _ := output(ctx, append([]string{"systemctl", "show", "--property=Id,LoadState,ActiveState,UnitFileState,StatusText,MainPID,LimitNOFILE"}, units...)...)
	var all []map[string]string
	for block := range strings.SplitSeq(out, "\n\n") {
		one := map[string]string{}
		for line := range strings.Lines(block) {
			k, v, _ := strings.Cut(strings.TrimSpace(line), "=")
			one[k] = v
		}
		all = append(all, one)
	}
	return all
}

// limitOf returns how many files a process may have open, other if that is unknown.
func limitOf(pid int, other uint64) uint64 {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/limits", pid))
	_, after, _ := strings.Cut(string(b), "Max open files")
	if fields := strings.Fields(after); len(fields) > 1 {
		if n, err := strconv.ParseUint(fields[1], 10, 64); err == nil {
			return n
		}
	}
	return other
}

// readProcesses looks for the largest process, and for masters and agents that the unit
// has not started.
func readProcesses(ctx context.Context, f *doctor.Facts) {
	largest := int64(0)
	for pid := range processes() {
		dir := fmt.Sprintf("/proc/%d/", pid)
		statm, _ := os.ReadFile(dir + "statm")
		if fields := strings.Fields(string(statm)); len(fields) > 1 {
			if pages, _ := strconv.ParseInt(fields[1], 10, 64); pages > largest {
				largest = pages
				f.Largest = fmt.Sprintf("%s (process %d) with %d MiB", processName(pid), pid, pages*int64(os.Getpagesize())>>20)
			}
		}
		line, _ := os.ReadFile(dir + "cmdline")
		words := strings.Split(string(line), "\x00")
		if len(words) < 2 || filepath.Base(words[0]) != "dcos" || words[1] != "master" && words[1] != "agent" {
			continue
		}
		if p := describe(ctx, pid); p.Unit != installer.Unit && pid != os.Getpid() {
			f.Second = append(f.Second, p)
		}
	}
}

// processes returns the ids of all processes.
func processes() map[int]bool {
	out := map[int]bool{}
	entries, _ := os.ReadDir("/proc")
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			out[pid] = true
		}
	}
	return out
}

func processName(pid int) string {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
	return strings.TrimSpace(string(b))
}

// describe names a process and the unit whose main process it is. A process that was
// started by hand may be in the control group of the service through which somebody has
// logged in.
func describe(ctx context.Context, pid int) doctor.Process {
	p := doctor.Process{PID: pid, Name: processName(pid)}
	groups, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	for line := range strings.Lines(string(groups)) {
		unit := filepath.Base(strings.TrimSpace(line))
		if !strings.HasSuffix(unit, ".service") || !strings.Contains(line, "/system.slice/") {
			continue
		}
		if s := show(ctx, unit); s[0]["MainPID"] == strconv.Itoa(pid) && s[0]["UnitFileState"] != "transient" {
			p.Unit = unit
		}
		break
	}
	return p
}

// ownerOf returns the process that listens on a port.
func ownerOf(ctx context.Context, network string, port int) doctor.Process {
	sockets := map[string]bool{}
	for _, file := range []string{"/proc/net/" + network, "/proc/net/" + network + "6"} {
		table, _ := os.ReadFile(file)
		for line := range strings.Lines(string(table)) {
			fields := strings.Fields(line)
			if len(fields) < 10 || !strings.HasSuffix(fields[1], fmt.Sprintf(":%04X", port)) || network == "tcp" && fields[3] != "0A" {
				continue // 0A is a socket that listens
			}
			sockets["socket:["+fields[9]+"]"] = true
		}
	}
	var owners []int
	for pid := range processes() {
		dir := fmt.Sprintf("/proc/%d/fd", pid)
		files, _ := os.ReadDir(dir)
		for _, file := range files {
			if to, err := os.Readlink(filepath.Join(dir, file.Name())); err == nil && sockets[to] {
				owners = append(owners, pid)
				break
			}
		}
	}
	if len(owners) == 0 {
		return doctor.Process{}
	}
	first := slices.Min(owners)
	if first == 1 { // systemd listens for a unit that it starts later
		return doctor.Process{PID: 1, Name: processName(1), Unit: socketUnit(ctx, port)}
	}
	return describe(ctx, first)
}

func socketUnit(ctx context.Context, port int) string {
	out, _ := output(ctx, "systemctl", "list-sockets", "--plain", "--no-legend", "--all")
	for line := range strings.Lines(out) {
		if fields := strings.Fields(line); len(fields) > 1 && strings.HasSuffix(fields[0], ":"+strconv.Itoa(port)) {
			return fields[1]
		}
	}
	return ""
}

// readNames asks whether names can be resolved. file is in the format of resolv.conf.
func readNames(ctx context.Context, f *doctor.Facts, file string) {
	_, err := output(ctx, "getent", "ahosts", f.Host)
	f.HostKnown = err == nil
	if at, err := filepath.EvalSymlinks(file); err == nil {
		f.NamesLinked = at != file
	}
	conf, err := dns.ClientConfigFromFile(file)
	if err != nil {
		return
	}
	question := new(dns.Msg)
	question.SetQuestion(".", dns.TypeNS)
	c := &dns.Client{Timeout: 2 * time.Second}
	for _, server := range conf.Servers[:min(len(conf.Servers), 3)] { // programs use three
		var err error
		for range 2 { // a packet may be lost
			if _, _, err = c.ExchangeContext(ctx, question, joinPort(server, 53)); err == nil {
				break
			}
		}
		if err != nil {
			f.Silent = append(f.Silent, server)
		} else {
			f.NameServers = append(f.NameServers, server)
		}
	}
}
