package doctor

import (
	"strings"
	"testing"
	"time"
)

// well is a machine without problems.
func well() Facts {
	return Facts{
		Root: true, Address: "10.0.0.1", Cgroup: 2, Controllers: []string{"cpu", "memory", "pids"}, Kernel: [2]int{6, 1}, Overlay: true, Seccomp: true,
		Disk:   Disk{Dir: "/data", Mount: "/", Free: 50 << 30, Size: 100 << 30, Inodes: 90, Sync: time.Millisecond},
		Memory: 8192, Available: 4096, Reserved: 512, Synced: true, Files: 1 << 20, Host: "h1", HostKnown: true, NameServers: []string{"10.0.0.250"},
		Ports: map[string]int{"api_port": 8443, "peer_port": 7444, "agent_port": 7445, "gossip_port": 7946},
	}
}

// running is a machine on which dcos works.
func running() Facts {
	f := well()
	f.Running, f.Cluster, f.Version = true, "one", "0.2.0 (commit a)"
	f.Unit = Unit{Installed: true, Active: true, Enabled: true, Status: "healthy: master, leads"}
	f.Taken = []Taken{{"api_port", 8443, Process{7, "dcos", "dcos.service"}}, {"peer_port", 7444, Process{}}}
	return f
}

// certified gives a machine a certificate that is valid between two days, counted from today.
func certified(of string, from, until int) func(*Facts) {
	return func(f *Facts) {
		f.Now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
		f.Certificates = []Certificate{
			{Of: CA, From: f.Now.AddDate(-1, 0, 0), Until: f.Now.AddDate(9, 0, 0)},
			{Of: of, From: f.Now.AddDate(0, 0, from), Until: f.Now.AddDate(0, 0, until)},
		}
	}
}

func TestDoctorSaysWhatIsWrongWhyAndWhatToDo(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name    string
		make    func(*Facts)
		level   string
		what    string
		command string // "" if there is none
	}{
		{"no cgroups", func(f *Facts) { f.Cgroup = 0 }, Bad, "no control groups", "mount -t cgroup2 cgroup2 /sys/fs/cgroup"},
		{"no memory controller", func(f *Facts) { f.Controllers = []string{"cpu", "pids"} }, Bad, "without memory", ""},
		{"old kernel", func(f *Facts) { f.Kernel = [2]int{4, 19} }, Bad, "Linux 4.19", ""},
		{"no overlayfs", func(f *Facts) { f.Overlay = false }, Bad, "overlayfs for images: missing", ""},
		{"no VXLAN", func(f *Facts) { f.Lacks = []string{"VXLAN"} }, Warn, "the kernel has no VXLAN", ""},
		{"no seccomp", func(f *Facts) { f.Seccomp = false }, Warn, "seccomp: missing", ""},
		{"no pid namespaces", func(f *Facts) { f.Namespaces = []string{"pid"} }, Bad, "missing: pid", ""},
		{"selinux", func(f *Facts) { f.SELinux = "user_tmp_t" }, Bad, "SELinux", "restorecon"},
		{"full disk", func(f *Facts) { f.Disk.Free = 100 << 20 }, Bad, "0.1 GiB free", ""},
		{"nearly full disk", func(f *Facts) { f.Disk.Free = 5 << 30 }, Warn, "5.0 GiB free", ""},
		{"inodes", func(f *Facts) { f.Disk.Inodes = 1 }, Bad, "1 % of the inodes", ""},
		{"data on an overlay", func(f *Facts) { f.Disk.Kind = "overlay" }, Bad, "supports images: no", ""},
		{"data in memory", func(f *Facts) { f.Disk.Kind, f.Disk.Mount = "tmpfs", "/data" }, Bad, "/data is in memory", "umount /data"},
		{"data elsewhere", func(f *Facts) { f.Disk.Kind = "network" }, Warn, "on another machine", ""},
		{"read-only", func(f *Facts) { f.Disk.Remount, f.Disk.Mount = "remount,rw", "/my data" }, Bad, "read-only", "mount -o remount,rw '/my data'"},
		{"noexec", func(f *Facts) { f.Disk.NoExec = true }, Bad, "Permission denied", "mount -o remount,bind,exec /"},
		{"early certificate", certified("master", 400, 490), Bad, "master is not valid before 2031-02-05", ""},
		{"expired certificate", certified("agent", -91, -1), Bad, "agent has expired on 2029-12-31", ""},
		{"firewalld and bridge", func(f *Facts) {
			f.NoNames, f.NoWayOut, f.Firewalls, f.Forwarding = true, true, []Firewall{{Tool: "firewalld"}}, []Firewall{{Tool: "firewalld"}}
		}, Warn, "no DNS and no way out", "firewall-cmd --zone=trusted --add-interface=dc+"},
		{"rules beside Docker's", func(f *Facts) { f.NoWayOut, f.Forwarding = true, []Firewall{{Tool: "iptables", Docker: true}} }, Warn, "have no way out", ""},
		{"no forwarding", func(f *Facts) { f.NoWayOut, f.Forwarding = true, []Firewall{{Tool: "iptables"}} }, Warn, "have no way out", "iptables -I FORWARD -i dc+"},
		{"no data directory", func(f *Facts) { f.Disk.Err = "no such file" }, Bad, "no such file", ""},
		{"slow disk", func(f *Facts) { f.Disk.Sync = 300 * time.Millisecond }, Warn, "a sync takes 300ms", ""},
		{"small machine", func(f *Facts) { f.Memory = 500 }, Bad, "500 MiB", ""},
		{"memory used up", func(f *Facts) { f.Available, f.Swapped = 100, 2000 }, Warn, "2000 MiB are in swap", ""},
		{"cold memory", func(f *Facts) { f.Cold = &Cold{Cause: "a disk", Fix: "swapoff"} }, Warn, "cold memory is not compressed", ""},
		{"no time service", func(f *Facts) { f.Synced, f.Packager = false, "apt-get" }, Warn, "no time service", "apt-get install -y chrony"},
		{"stopped time service", func(f *Facts) { f.Synced, f.TimeService = false, "ntp" }, Warn, "no time service", "systemctl enable --now ntp"},
		{"no time server", func(f *Facts) { f.Synced, f.TimeService, f.TimeActive = false, "ntp", true }, Warn, "no time service", ""},
		{"clock in the past", func(f *Facts) { f.Behind = true }, Bad, "in the past", ""},
		{"own name", func(f *Facts) { f.HostKnown = false }, Warn, "own name", "echo '10.0.0.1 h1' >>/etc/hosts"},
		{"no name server", func(f *Facts) { f.NameServers = nil }, Warn, "no name server answers", ""},
		{"silent name server", func(f *Facts) { f.Silent = []string{"10.0.0.9"} }, Warn, "slowly", "sed -i -e '/^nameserver[[:space:]]*10\\.0\\.0\\.9[[:space:]]*$/d' /etc/resolv.conf"},
		{"port", func(f *Facts) { f.Taken = []Taken{{"api_port", 8443, Process{9, "nginx", "nginx.service"}}} }, Bad, "in use: port 8443 (api_port)", "systemctl disable --now nginx.service"},
		{"port of a process", func(f *Facts) { f.Taken = []Taken{{"api_port", 8443, Process{9, "nc", ""}}} }, Bad, "in use", "kill 9"},
		{"port of nobody", func(f *Facts) { f.Taken = []Taken{{"api_port", 8443, Process{}}} }, Bad, "in use", ""},
		{"port of systemd", func(f *Facts) { f.Taken = []Taken{{"api_port", 8443, Process{1, "systemd", ""}}} }, Bad, "in use", ""},
		{"few files", func(f *Facts) { f.Files = 1024 }, Warn, "1024 open files", "sysctl -w fs.nr_open"},
		{"not root", func(f *Facts) { f.Root = false }, Warn, "not running as root", ""},
		{"mesos", func(f *Facts) { f.Foreign = []string{"dcos-mesos-slave.service"} }, Bad, "another cluster manager", "systemctl disable --now dcos-mesos-slave.service"},
		{"second agent", func(f *Facts) {
			f.Second = []Process{{9, "dcos", ""}}
			f.Taken = []Taken{{"agent_port", 7445, f.Second[0]}}
		}, Bad, "a second dcos", "kill 9"},
	} {
		f := well()
		tt.make(&f)
		found := 0
		for _, finding := range f.Judge() {
			if finding.Level == OK {
				continue
			}
			found++
			if finding.Level != tt.level || !strings.Contains(finding.What, tt.what) || finding.Cause == "" || finding.Fix == "" {
				t.Errorf("%s: %+v, want %s: %s", tt.name, finding, tt.level, tt.what)
			}
			if !strings.HasPrefix(finding.Command, tt.command) || tt.command == "" && finding.Command != "" {
				t.Errorf("%s: command %q, want %q", tt.name, finding.Command, tt.command)
			}
		}
		if found != 1 {
			t.Errorf("%s: %d findings", tt.name, found)
		}
	}
}

func TestDoctorJudgesDcosItself(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name          string
		make          func(*Facts)
		what, command string
	}{
		{"healthy", func(*Facts) {}, "", ""},
		{"stopped", func(f *Facts) { f.Unit.Active = false }, "dcos does not run", "systemctl enable --now dcos"},
		{"failed", func(f *Facts) {
			f.Unit.Active, f.Unit.Status, f.Unit.Repair = false, "failed: it does not vote", "wipe"
		}, "dcos has stopped", "wipe"},
		{"not at boot", func(f *Facts) { f.Unit.Enabled = false }, "not start with the machine", "systemctl enable dcos"},
		{"no leader", func(f *Facts) { f.Unit.Status = "master is waiting for a leader" }, "not healthy", ""},
		{"no vote", func(f *Facts) { f.Unit.Status += "; " + NoVote }, "does not vote", ""},
		{"files not allowed", func(f *Facts) { f.Files, f.Unit.Files = 1024, 1<<20 }, "1024 open files", ""},
		{"few files", func(f *Facts) { f.Files = 1024 }, "1024 open files", "mkdir -p /etc/systemd/system/dcos.service.d && "},
	} {
		f := running()
		tt.make(&f)
		found := 0
		for _, finding := range f.Judge() {
			if finding.Level == OK {
				continue
			}
			found++
			if tt.what == "" || !strings.Contains(finding.What, tt.what) || !strings.HasPrefix(finding.Command, tt.command) || finding.Cause == "" || finding.Fix == "" {
				t.Errorf("%s: %+v", tt.name, finding)
			}
		}
		if want := min(len(tt.what), 1); found != want {
			t.Errorf("%s: %d findings, want %d", tt.name, found, want)
		}
	}
}

func TestAdviceWithSudoHasTheWholePath(t *testing.T) {
	t.Parallel()
	f := well()
	f.Root, f.Program = false, "/opt/my tools/dcos"
	if got := f.Judge()[0]; !strings.Contains(got.Fix, "`sudo '/opt/my tools/dcos' doctor`") {
		t.Errorf("%+v", got)
	}
}
