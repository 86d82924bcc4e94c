package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Judge returns the findings for all areas of one machine.
func (f *Facts) Judge() []Finding {
	var out findings
	f.judgeKernel(&out)
	f.judgeDisk(&out)
	f.judgeMemory(&out)
	f.judgeGPUs(&out)
	f.judgeClock(&out)
	f.judgeNames(&out)
	f.judgePorts(&out)
	f.judgeBridge(&out)
	f.judgeCertificates(&out)
	f.judgeSoftware(&out)
	return out
}

func (f *Facts) judgeKernel(out *findings) {
	if !f.Root {
		out.check(false, true, Finding{Area: "kernel", What: "the doctor is not running as root, so some checks are incomplete", Cause: "only root sees everything", Fix: WithSudo(f.Program, "doctor")})
	}
	if f.Cgroup == 0 {
		out.check(true, false, Finding{
			Area: "cgroups", What: "there are no control groups: tasks run without limits, and images cannot run",
			Cause: "nothing is mounted at /sys/fs/cgroup", Command: "mount -t cgroup2 cgroup2 /sys/fs/cgroup",
		})
	} else {
		var missing []string
		for _, c := range []string{"cpu", "memory", "pids"} {
			if !slices.Contains(f.Controllers, c) {
				missing = append(missing, c)
			}
		}
		what := fmt.Sprintf("version %d with %s", f.Cgroup, strings.Join(f.Controllers, ", "))
		if len(missing) > 0 {
			what = fmt.Sprintf("version %d without %s: these limits are not enforced", f.Cgroup, strings.Join(missing, ", "))
		}
		out.check(len(missing) > 0, false, Finding{
			Area: "cgroups", What: what, Cause: "the kernel was started without them",
			Fix: "enable them on the kernel's command line, for example with cgroup_enable=memory, and restart the machine",
		})
	}
	old := f.Kernel[0] < 5 || f.Kernel[0] == 5 && f.Kernel[1] < 12
	out.check(old && f.Role != "master", old, Finding{Area: "kernel", What: fmt.Sprintf("Linux %d.%d", f.Kernel[0], f.Kernel[1]), Cause: "older kernels lack what isolates tasks", Fix: "use Linux 5.12 or newer"})
	if f.Root && f.Role != "master" {
		f.judgeModules(out)
	}
	out.check(false, !f.Seccomp, Finding{Area: "kernel", What: "seccomp: " + availability(f.Seccomp), Cause: "the kernel was built without it", Fix: "use a kernel with CONFIG_SECCOMP_FILTER"})
	out.check(len(f.Namespaces) > 0, false, Finding{Area: "kernel", What: "namespaces: " + list(f.Namespaces, "all available", "missing: "), Cause: "the kernel was built without them", Fix: "use a kernel with these namespaces"})
	if f.SELinux != "" {
		out.check(true, false, Finding{
			Area: "kernel", What: "SELinux does not let systemd start /usr/local/bin/dcos", Cause: "the file has the label " + f.SELinux,
			Command: "restorecon -v /usr/local/bin/dcos",
		})
	}
}

// GetModules is the advice for a kernel that could not load a module.
const GetModules = "reboot if the kernel was upgraded; otherwise install its modules, or allow them in /etc/modprobe.d"

// NetworkLacks says what follows if the kernel lacks parts that tasks' networks use.
func NetworkLacks(parts []string) string {
	return "the kernel has no " + strings.Join(parts, " and no ") + ", which compose projects, teams and other private networks need"
}

func (f *Facts) judgeModules(out *findings) {
	const cause = "the kernel could not load the module"
	out.check(!f.Overlay, false, Finding{Area: "kernel", What: "overlayfs for images: " + availability(f.Overlay), Cause: cause, Fix: GetModules})
	what := "veth, VXLAN and nftables for networks: available"
	if len(f.Lacks) > 0 {
		what = NetworkLacks(f.Lacks)
	}
	out.check(false, len(f.Lacks) > 0, Finding{Area: "kernel", What: what, Cause: cause, Fix: GetModules})
}

const gib = 1 << 30

func (f *Facts) judgeDisk(out *findings) {
	d := &f.Disk
	if d.Remount != "" {
		out.check(true, false, Finding{
			Area: "disk", What: d.Dir + ": it is mounted read-only", Cause: "it was mounted so, or the kernel did it after an error of the disk (see dmesg)",
			Command: "mount -o " + d.Remount + " " + quote(d.Mount),
		})
		return
	}
	if d.Err != "" {
		out.check(true, false, Finding{Area: "disk", What: d.Dir + ": " + d.Err, Cause: "dcos cannot write to its data directory", Fix: "make it writable, or set data_dir"})
		return
	}
	taken := "`du -xhd2 " + quote(d.Mount) + " | sort -h | tail` shows what takes the space, `dcos node images` what images take: delete or move some of it"
	share := d.Free * 100 / max(d.Size, 1)
	out.check(d.Free < gib, share < 10, Finding{
		Area: "disk", What: fmt.Sprintf("%s: %.1f GiB free of %.1f", d.Dir, float64(d.Free)/gib, float64(d.Size)/gib), Cause: "the file system " + d.Mount + " is almost full", Fix: taken,
	})
	if d.Inodes >= 0 {
		out.check(d.Inodes < 2, d.Inodes < 10, Finding{
			Area: "disk", What: fmt.Sprintf("%s: %d %% of the inodes are free", d.Dir, d.Inodes), Cause: "there are many small files",
			Fix: "remove small files (`du -x --inodes -d2 " + quote(d.Mount) + " | sort -n | tail` counts them), or create the file system with more inodes",
		})
	}
	out.check(d.Kind == "overlay", false, Finding{
		Area: "disk", What: fmt.Sprintf("%s: the file system supports images: %s", d.Dir, yesNo(d.Kind != "overlay")),
		Cause: "an overlay cannot hold the layers of another one", Fix: "put data_dir on ext4 or xfs, not on an overlay",
	})
	if d.NoExec && f.Role != "master" {
		command := "mount -o remount,bind,exec " + quote(d.Mount)
		out.check(true, false, Finding{
			Area: "disk", What: d.Dir + `: programs in the sandboxes and volumes of tasks fail with "Permission denied"`, Cause: d.Mount + " is mounted noexec",
			Command: command, Fix: command + ", remove noexec from /etc/fstab, and restart such tasks",
		})
	}
	switch d.Kind {
	case "tmpfs":
		memory := Finding{Area: "disk", What: d.Dir + " is in memory: the next restart of the machine deletes it", Cause: "a tmpfs is mounted at " + d.Mount, Fix: "put data_dir on a disk"}
		if d.Mount == d.Dir && !f.Running {
			memory.Command = "umount " + quote(d.Mount)
			memory.Fix = memory.Command + ", and remove it from /etc/fstab if it is there"
		}
		out.check(true, false, memory)
	case "network":
		out.check(false, true, Finding{Area: "disk", What: d.Dir + " is on another machine", Cause: "a network file system is mounted at " + d.Mount, Fix: "put data_dir on a disk of this machine"})
	}
	if d.Sync > 0 {
		out.check(d.Sync > time.Second, d.Sync > 100*time.Millisecond, Finding{
			Area: "disk", What: fmt.Sprintf("%s: a sync takes %v", d.Dir, d.Sync.Round(100*time.Microsecond)), Cause: "the disk is slow or busy",
			Fix: "use a faster disk, or a separate one for data_dir",
		})
	}
}

func (f *Facts) judgeMemory(out *findings) {
	out.check(f.Memory <= f.Reserved+64, false, Finding{
		Area: "memory", What: fmt.Sprintf("%d MiB, of which %d are reserved for the host", f.Memory, f.Reserved), Cause: "nothing is left for tasks",
		Fix: "lower reserve_mem_mb or use a larger machine",
	})
	what := fmt.Sprintf("%d MiB are available", f.Available)
	if f.Swapped > 0 {
		what += fmt.Sprintf(", %d MiB are in swap", f.Swapped)
	}
	out.check(false, f.Available*20 < f.Memory, Finding{
		Area: "memory", What: what, Cause: "the largest process is " + f.Largest, Fix: "stop programs that are not needed, or use a larger machine: without memory the kernel ends processes",
	})
	if c := f.Cold; c != nil {
		what = fmt.Sprintf("cold memory: zram holds %d MiB in %d MiB", c.Stored, c.Packed)
		if c.Cause != "" {
			what = "cold memory is not compressed, although compress_cold_memory is set"
		}
		out.check(false, c.Cause != "", Finding{Area: "memory", What: what, Cause: c.Cause, Fix: c.Fix})
	}
	files := Finding{Area: "limits", What: fmt.Sprintf("%d open files per process", f.Files), Cause: "a limit of the system", Command: "sysctl -w fs.nr_open=1048576"}
	switch {
	case f.Unit.Installed && f.Unit.Files > f.Files:
		files.Cause = fmt.Sprintf("dcos.service asks for %d, but the system allows no more", f.Unit.Files)
		files.Command, files.Fix = "", "raise the limit of the container or machine in which this system runs"
	case f.Unit.Installed:
		files.Cause = "a setting of dcos.service, see `systemctl cat dcos`"
		files.Command = "mkdir -p /etc/systemd/system/dcos.service.d && printf '[Service]\\nLimitNOFILE=1048576\\n' >/etc/systemd/system/dcos.service.d/zz-files.conf && " +
			"systemctl daemon-reload && systemctl restart dcos"
	}
	out.check(false, f.Files < 65536, files)
}

func (f *Facts) judgeClock(out *findings) {
	clock := Finding{Area: "clock", What: "no time service synchronizes it", Cause: "none is installed"}
	switch {
	case f.Behind:
		clock.What, clock.Cause = "the clock shows a time in the past", "nothing has set it since the machine was started"
	case f.Synced:
		clock.What = "synchronized by a time service"
	case f.Container:
		clock.What = "the clock is that of the machine around this container"
	}
	switch {
	case f.TimeActive:
		clock.Cause = f.TimeService + " runs, but has not reached a time server"
		clock.Fix = "name a time server that this machine reaches in the configuration of " + f.TimeService + ", and restart it"
	case f.TimeService != "":
		clock.Cause = f.TimeService + " does not run"
		clock.Command = "systemctl enable --now " + quote(f.TimeService)
	case f.Packager == "apt-get":
		clock.Command = "apt-get install -y chrony"
	case f.Packager != "":
		clock.Command = f.Packager + " install -y chrony && systemctl enable --now chronyd"
	default:
		clock.Fix = "install and start a time service such as chrony"
	}
	out.check(f.Behind, !f.Synced && !f.Container, clock)
}

func (f *Facts) judgeNames(out *findings) {
	out.check(false, !f.HostKnown && f.Host != "", Finding{
		Area: "names", What: map[bool]string{true: "the machine's own name resolves", false: "the machine's own name does not resolve"}[f.HostKnown], Cause: f.Host + " is neither in /etc/hosts nor in DNS, and programs in Java stop without it",
		Command: "echo " + quote(f.Address+" "+f.Host) + " >>/etc/hosts",
	})
	names := Finding{Area: "names", What: "name servers answer", Cause: "/etc/resolv.conf names none", Fix: "name a DNS server that answers in /etc/resolv.conf"}
	if f.NamesLinked {
		names.Fix = "name a DNS server that answers where this machine's network is configured: another program writes /etc/resolv.conf"
	}
	if len(f.Silent) > 0 {
		names.Cause = "no answer from " + strings.Join(f.Silent, ", ")
	}
	switch {
	case len(f.NameServers) == 0:
		names.What = "no name server answers: images and packages cannot be fetched by name"
	case len(f.Silent) > 0:
		names.What = "a name server does not answer, so names resolve slowly"
		if !f.NamesLinked {
			names.Command = withoutServers(f.Silent)
			names.Fix = names.Command
		}
	}
	out.check(false, len(f.NameServers) == 0 || len(f.Silent) > 0, names)
}

// withoutServers returns a command that removes name servers from /etc/resolv.conf.
func withoutServers(servers []string) string {
	words := []string{"sed", "-i"}
	for _, s := range servers {
		words = append(words, "-e", quote(`/^nameserver[[:space:]]*`+strings.ReplaceAll(s, ".", `\.`)+`[[:space:]]*$/d`))
	}
	return strings.Join(append(words, "/etc/resolv.conf"), " ")
}

func (f *Facts) judgePorts(out *findings) {
	second := func(p Process) bool {
		return slices.ContainsFunc(f.Second, func(s Process) bool { return s.PID == p.PID })
	}
	free := true
	for _, t := range f.Taken {
		if t.Owner.Unit == dcosUnit || t.Owner.PID == 0 && f.Running || t.Owner.PID != 0 && second(t.Owner) {
			continue
		}
		free = false
		out.check(true, false, Finding{
			Area: "ports", What: fmt.Sprintf("in use: port %d (%s)", t.Port, t.Key), Cause: "used by " + t.Owner.String(),
			Fix: stopFix(t.Owner) + ", or set " + t.Key + " to another port", Command: t.Owner.stop(),
		})
	}
	if free {
		out.check(false, false, Finding{Area: "ports", What: map[bool]string{true: "used by dcos", false: "all free"}[len(f.Taken) > 0]})
	}
	if port := f.Ports["mesos_port"]; port != 0 {
		out.check(false, false, Finding{Area: "ports", What: fmt.Sprintf("old clients may use plain HTTP on ports %d and %d (key mesos)", port, f.Ports["marathon_port"])})
	}
}

const dcosUnit = "dcos.service"

// String describes a process for users.
func (p Process) String() string {
	switch {
	case p.PID == 0:
		return "an unknown program"
	case p.Unit != "":
		return p.Name + " (" + p.Unit + ")"
	}
	return p.Name + " (process " + strconv.Itoa(p.PID) + ")"
}

// stop returns the command that ends a process for good, "" if it is unknown.
func (p Process) stop() string {
	switch {
	case p.Unit != "":
		return "systemctl disable --now " + quote(p.Unit)
	case p.PID > 1:
		return "kill " + strconv.Itoa(p.PID)
	}
	return ""
}

func stopFix(p Process) string {
	if c := p.stop(); c != "" {
		return c
	}
	return "stop the program that uses it (see ss -lntup)"
}

func (f *Facts) judgeSoftware(out *findings) {
	if len(f.Foreign) > 0 {
		words := make([]string, len(f.Foreign))
		for i, u := range f.Foreign {
			words[i] = quote(u)
		}
		out.check(true, false, Finding{
			Area: "software", What: "another cluster manager runs here: " + strings.Join(f.Foreign, ", "), Cause: "it gives the same CPUs, memory and ports to its own tasks",
			Command: "systemctl disable --now " + strings.Join(words, " "),
		})
	}
	for _, p := range f.Second {
		out.check(true, false, Finding{Area: "software", What: "a second dcos runs on this machine", Cause: p.String() + " was started besides dcos.service", Command: p.stop(), Fix: orElse(p.stop(), "stop it")})
	}
	u := f.Unit
	if !u.Installed {
		return
	}
	if why, failed := strings.CutPrefix(u.Status, "failed: "); failed && !u.Active {
		out.check(true, false, Finding{Area: "cluster", What: "dcos has stopped", Cause: why, Command: u.Repair, Fix: orElse(u.Repair, "correct what the cause says, then run `systemctl restart dcos`")})
		return
	}
	if !u.Active {
		out.check(true, false, Finding{Area: "cluster", What: "dcos does not run", Cause: "dcos.service is stopped", Command: "systemctl enable --now dcos"})
		return
	}
	out.check(false, !u.Enabled, Finding{Area: "cluster", What: map[bool]string{true: "dcos starts with the machine", false: "dcos does not start with the machine"}[u.Enabled], Cause: "dcos.service is not enabled", Command: "systemctl enable dcos"})
	healthy := strings.HasPrefix(u.Status, "healthy")
	out.check(!healthy, false, Finding{
		Area: "cluster", What: map[bool]string{true: "dcos is healthy", false: "dcos runs, but is not healthy"}[healthy], Cause: orElse(u.Status, "it has not reported a status yet"),
		Fix: "fix the other findings first; `journalctl -u dcos` shows more",
	})
	if strings.Contains(u.Status, NoVote) {
		out.check(false, true, Finding{Area: "cluster", What: "this master does not vote", Cause: "it has not caught up with the others yet", Fix: "wait; if it lasts for minutes, `journalctl -u dcos` shows why"})
	}
}

// NoVote marks the status of a master without a vote.
const NoVote = "does not vote yet"

func orElse(text, other string) string {
	if text == "" {
		return other
	}
	return text
}

// quote returns a word that a shell takes as it is.
func quote(word string) string {
	if word != "" && !strings.ContainsFunc(word, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("-_./:@,+=", r))
	}) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// WithSudo returns the advice to repeat a command as root. It has the program's whole path,
// since sudo does not search /usr/local/bin on all systems.
func WithSudo(program, command string) string {
	return "run it as `sudo " + quote(program) + " " + command + "`, with the same arguments"
}

func availability(ok bool) string {
	if ok {
		return "available"
	}
	return "missing"
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func list(items []string, none, prefix string) string {
	if len(items) == 0 {
		return none
	}
	return prefix + strings.Join(items, ", ")
}
