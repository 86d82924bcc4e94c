package container

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/opencontainers/runtime-spec/specs-go"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/dnsname"
)

const namesDir = "etc" // in a run directory; contains the nameFiles

// nameFiles are the host files that a task with its own network sees its own
// versions of. All other tasks see their own version of the last one only, if there is a
// DNS server for tasks.
var nameFiles = []string{"/etc/hosts", "/etc/hostname", "/etc/resolv.conf"}

// switchFile says where glibc looks for names. A command gets its own version if the
// host's would bypass the task's resolv.conf; an image brings its own.
const switchFile = "/etc/nsswitch.conf"

// hosts returns the hosts file of a task with its own network. It has the machine's
// name too, which is in HOST and may be known to no name server.
func (r *Runtime) hosts(name string, ip netip.Addr) []byte {
	text := fmt.Appendf(nil, "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n%s\t%s\n", ip, name)
	if r.self.Name == "" || r.self.Name == "localhost" || r.self.Name == name {
		return text
	}
	at := r.self.Addr.Unmap()
	if !at.Is4() || at.IsLoopback() { // the task cannot reach it
		at = r.net.Gateway()
	}
	return fmt.Appendf(text, "%s\t%s\n", at, r.self.Name)
}

// askingDNS returns a switchFile that asks the servers of resolv.conf for hosts, and
// not systemd-resolved, which knows only the machine's.
func askingDNS(text string) string {
	if !strings.Contains(text, "resolve") && !slices.ContainsFunc(strings.Split(text, "\n"), lacksDNS) {
		return text
	}
	hostsLine := regexp.MustCompile(`(?m)^[ \t]*hosts[ \t]*:[^#\n]*`)
	resolved := regexp.MustCompile(`\bresolve\b([ \t]*\[[^\]]*\])?`) // with its action
	return hostsLine.ReplaceAllStringFunc(text, func(line string) string {
		line = resolved.ReplaceAllString(line, "")
		if lacksDNS(line) {
			line += " dns "
		}
		return line
	})
}

// lacksDNS reports whether a line of a switchFile is that for hosts, and leaves DNS out.
func lacksDNS(line string) bool {
	line, _, _ = strings.Cut(line, "#")
	database, sources, _ := strings.Cut(line, ":")
	return strings.TrimSpace(database) == "hosts" && !slices.Contains(strings.Fields(sources), "dns")
}

// writeNameFiles writes the nameFiles of a task.
func (r *Runtime) writeNameFiles(p *plan, dir string, s dcos.Spec) error {
	if inPod(s) {
		return linkPodNameFiles(p, dir)
	}
	if s.Bridge == nil && (r.names == nil || s.Kind == dcos.KindProcess) {
		return nil
	}
	p.names = filepath.Join(dir, namesDir)
	if err := os.Mkdir(p.names, 0o755); err != nil {
		return err
	}
	if text, err := os.ReadFile(switchFile); err == nil && s.Kind != dcos.KindImage {
		if own := askingDNS(string(text)); own != string(text) {
			if err := os.WriteFile(filepath.Join(p.names, filepath.Base(switchFile)), []byte(own), 0o644); err != nil {
				return err
			}
		}
	}
	if s.Bridge == nil {
		return os.WriteFile(filepath.Join(p.names, "resolv.conf"), resolvedBy(r.names.Host(), "", nil), 0o644)
	}
	name := hostnameOf(s)
	for file, text := range map[string][]byte{
		"hosts":       r.hosts(name, netip.IPv4Unspecified()), // inNetwork writes it again with the real address
		"hostname":    []byte(name + "\n"),
		"resolv.conf": resolvConf("/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"),
	} {
		if err := os.WriteFile(filepath.Join(p.names, file), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// withHostname returns the environment of a task. For images it includes
// HOSTNAME, as with docker run, unless the task sets it.
func withHostname(p *plan, s dcos.Spec) ([]string, error) {
	if s.Kind != dcos.KindImage || hasEnv(s.Env, "HOSTNAME") {
		return s.Env, nil
	}
	name := s.Process.Hostname
	if name == "" {
		text, err := os.ReadFile(filepath.Join(p.names, "hostname"))
		if p.names == "" || errors.Is(err, fs.ErrNotExist) {
			text, err = os.ReadFile("/proc/sys/kernel/hostname")
		}
		if err != nil {
			return nil, fmt.Errorf("host name: %w", err)
		}
		name = strings.TrimSpace(string(text))
	}
	return append(slices.Clone(s.Env), "HOSTNAME="+name), nil
}

// resolvConf returns the first file that names a DNS server which can be reached
// from other networks than the host's, without the servers that cannot. If no
// file does, it returns the first one, filtered the same way.
func resolvConf(files ...string) []byte {
	var first []byte
	for i, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		kept, servers := withoutLoopback(string(text))
		if servers > 0 {
			return kept
		}
		if i == 0 {
			first = kept
		}
	}
	return first
}

// resolvedBy returns the machine's resolv.conf with one name server in place of its own.
// Others must not follow: some programs ask all of them and take the first answer.
func resolvedBy(server netip.Addr, on dcos.Networks, env []string) []byte {
	text, _ := os.ReadFile("/etc/resolv.conf") // without it, there are no options
	out := fmt.Appendf(nil, "nameserver %s\n", server)
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) > 1 && (f[0] == "search" || f[0] == "domain" || f[0] == "options") {
			out = append(append(out, strings.TrimRight(line, "\n")...), '\n')
		}
	}
	return searchingWithDots(out, on, env)
}

// searchingWithDots is searching with the option ndots of the variable RES_OPTIONS. Only glibc reads the
// variable, and without the option musl finds no short name that has a dot. Foreign names must still come
// before the machine's domains: a wildcard there would answer them, and musl gives up at an empty answer.
func searchingWithDots(conf []byte, on dcos.Networks, env []string) []byte {
	for _, pair := range env {
		if options, ok := strings.CutPrefix(pair, "RES_OPTIONS="); ok {
			for option := range strings.FieldsSeq(options) {
				var n uint8
				if _, err := fmt.Sscanf(option, "ndots:%d", &n); err == nil && n > 1 && on != "" {
					return fmt.Appendf(searching(conf, on, dnsname.AsWritten), "options ndots:%d\n", n)
				}
			}
		}
	}
	return searching(conf, on)
}

// maxSearchLine is the longest line that musl reads from resolv.conf.
const maxSearchLine = 254

// searching returns a resolv.conf whose search list begins with the short names on some networks,
// and then has more domains.
func searching(conf []byte, on dcos.Networks, more ...string) []byte {
	if on == "" {
		return conf
	}
	var out []byte
	var theirs []string
	for line := range strings.Lines(string(conf)) {
		if f := strings.Fields(line); len(f) > 1 && (f[0] == "search" || f[0] == "domain") {
			// The last line counts. systemd writes a dot for none, at which musl gives up.
			theirs = slices.DeleteFunc(f[1:], func(domain string) bool { return domain == "." })
		} else if len(f) > 1 && f[0] == "options" { // with ndots:0, musl would not search
			out = append(out, strings.Replace(line, "ndots:0", "ndots:1", 1)...)
		} else {
			out = append(out, line...)
		}
	}
	words := []string{"search"}
	for _, network := range on.Names() {
		words = append(words, network+"."+dcos.AliasZone)
	}
	line := strings.Join(slices.Concat(words, more, theirs), " ")
	if len(line) > maxSearchLine { // musl skips the whole list, and keeps the part that fits
		out = append(out, line[:strings.LastIndexByte(line[:maxSearchLine+1], ' ')]+"\n"...)
	}
	return append(out, line+"\n"...)
}

func withoutLoopback(text string) (kept []byte, servers int) {
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == "nameserver" {
			if ip, err := netip.ParseAddr(f[1]); err != nil || ip.IsLoopback() || ip.Zone() != "" {
				continue
			}
			servers++
		}
		kept = append(kept, line...)
	}
	return kept, servers
}

// planNameFiles mounts a task's nameFiles over the host's, for tasks on the
// host's file system. The shim keeps them there when the host replaces its own. A
// symbolic link is covered itself, so what it leads to may change or be hidden.
func planNameFiles(p *plan, s dcos.Spec) {
	if p.names == "" || slices.ContainsFunc(s.Binds, func(b dcos.Bind) bool { return filepath.Clean(b.Target) == "/etc" }) {
		return
	}
	for _, file := range append([]string{switchFile}, nameFiles...) {
		own := filepath.Join(p.names, filepath.Base(file))
		if _, err := os.Stat(own); err != nil {
			continue
		}
		p.add("guard", own, file)
		if _, err := os.Lstat(file); err == nil {
			p.add("hold", own)
			p.add("place", file)
		}
	}
}

// withNameFiles replaces the mounts of the host's nameFiles by the task's own,
// for images.
func withNameFiles(dir string, mounts []specs.Mount) []specs.Mount {
	for _, file := range nameFiles {
		own := filepath.Join(dir, namesDir, filepath.Base(file))
		if _, err := os.Stat(own); err != nil {
			continue
		}
		found := false
		for i := range mounts {
			if mounts[i].Destination == file {
				mounts[i].Source, found = own, true
			}
		}
		if !found {
			mounts = append(mounts, specs.Mount{Destination: file, Type: "bind", Source: own, Options: []string{"bind", "ro", "nosuid", "nodev", "noexec"}})
		}
	}
	return mounts
}
