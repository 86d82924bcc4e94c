package dcos

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

// Privileged is the privilege that includes all others.
const Privileged = "privileged"

// Privileges are what an operator grants to chosen apps, each as ID=PRIVILEGE. The id is that of
// an app, a job or a group. A privilege is Privileged, a capability, or a path in /dev.
type Privileges []string

// Check returns an error unless all entries are well-formed.
func (ps Privileges) Check() error {
	for _, entry := range ps {
		id, what, _ := strings.Cut(entry, "=")
		if _, isCap := ParseCap(what); AppID(id).Check() != nil || what != Privileged && !isCap && !inDev(what) {
			return fmt.Errorf("got %.200q, expected entries like /ci/runner=privileged, /vpn=NET_ADMIN or /media=/dev/dri", entry)
		}
	}
	return nil
}

// WithBuilders returns the privileges together with those that builders need.
func (ps Privileges) WithBuilders() Privileges {
	return slices.Concat(ps, Privileges{string(ClusterBuilder) + "=" + Privileged, string(TeamBuilders) + "=" + Privileged})
}

func (ps Privileges) of(app AppID) (granted []string) {
	for _, entry := range ps {
		if id, what, _ := strings.Cut(entry, "="); app.Within(AppID(id)) {
			granted = append(granted, what)
		}
	}
	return granted
}

// Caps returns the capabilities that are granted to an app.
func (ps Privileges) Caps(app AppID) (caps uint64) {
	for _, what := range ps.of(app) {
		if what == Privileged {
			return AllCaps
		}
		bit, _ := ParseCap(what) // 0 for a device
		caps |= bit
	}
	return caps
}

// Allow returns an error unless an app may be Privileged, or have the device at a path.
func (ps Privileges) Allow(app AppID, asked ...string) error {
	for _, what := range asked {
		if granted := ps.of(app); !slices.Contains(granted, Privileged) && !PathWithin(what, granted) {
			return fmt.Errorf("%s is not granted; operators add %s=%[1]s to privileges in the configuration of masters and agents", what, app)
		}
	}
	return nil
}

// Asks returns the privileges, other than capabilities, that a process needs. It may be nil.
func (p *Process) Asks() (all []string) {
	if p == nil {
		return nil
	} else if p.Privileged {
		return []string{Privileged}
	}
	for _, text := range p.Devices {
		d, _ := ParseDevice(text) // no grant covers a malformed one
		all = append(all, d.Host)
	}
	return all
}

// HostDevice is a device of a machine, or a directory of devices, that a task gets.
type HostDevice struct{ Host, Path, Access string }

// ParseDevice parses HOST[:PATH][:ACCESS], as docker run does.
func ParseDevice(text string) (HostDevice, error) {
	var d HostDevice
	d.Host, d.Access, _ = strings.Cut(text, ":")
	if d.Path = d.Host; path.IsAbs(d.Access) {
		d.Path, d.Access, _ = strings.Cut(d.Access, ":")
	}
	d = HostDevice{path.Clean(d.Host), path.Clean(d.Path), cmp.Or(d.Access, "rwm")}
	if !inDev(d.Host) || !inDev(d.Path) || strings.Trim(d.Access, "rwm") != "" {
		return HostDevice{}, fmt.Errorf("got %.200q, expected a device like /dev/fuse or /dev/ttyUSB0:/dev/modem:rw", text)
	}
	return d, nil
}

func inDev(name string) bool {
	return strings.HasPrefix(name, "/dev/") && path.Clean(name) == name && len(name) <= 1024 && !strings.ContainsRune(name, 0)
}
