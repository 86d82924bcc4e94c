package launch

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// settings are the process settings of an app, merged from its own fields,
// linuxInfo and the options of docker run.
type settings struct {
	dcos.Process
	user      string
	env       map[string]string
	killGrace *int64 // milliseconds
	capAdd    []string
	capDrop   []string
	errors    []dcos.FieldError
}

func (s *settings) errorf(path, format string, args ...any) {
	s.errors = append(s.errors, dcos.FieldError{Path: path, Rule: fmt.Sprintf(format, args...)})
}

// settingsOf merges the settings in this order, later ones win: the app's own
// fields, linuxInfo, the options of docker run.
func settingsOf(a *dcos.App) *settings {
	s := &settings{Process: dcos.Process{TTY: a.TTY, Argv0: a.Argv0, Isolated: a.Isolated}}
	if a.Run != nil {
		s.Session = a.Run.Session
	}
	c := a.Container
	if c == nil {
		return s
	}
	if s.Privileged = c.Privileged; c.Linux != nil {
		s.setLinuxInfo(c.Linux)
	}
	for i, p := range c.Parameters {
		path := fmt.Sprintf("/container/docker/parameters(%d)", i)
		if set := parameters[p.Key]; set == nil {
			s.errorf(path+"/key", "%q is not supported, expected one of %s", p.Key, strings.Join(parameterKeys(), ", "))
		} else if err := set(s, p.Value); err != nil {
			s.errorf(path+"/value", "%s: %v", p.Key, err)
		}
	}
	s.changeCaps()
	if a.Cmd != "" && (len(s.Entrypoint) > 0 || s.NoEntrypoint) {
		s.errorf("/container/docker/parameters", "entrypoint has no effect together with cmd, which replaces it: use args instead of cmd")
	}
	return s
}

// maxUser bounds a user's name, or the names of a user and a group.
const maxUser = 256

// CheckProcess returns everything that is wrong with an app's process settings.
func CheckProcess(a *dcos.App) []dcos.FieldError {
	s := settingsOf(a)
	if n := max(len(a.User), len(s.user)); n > maxUser {
		s.errorf("/user", "got %d bytes, expected %d or less", n, maxUser)
	}
	return s.errors
}

// process returns nil if the app leaves all settings at their defaults.
func (s *settings) process() *dcos.Process {
	p := &s.Process
	if p.Caps == nil && len(p.Rlimits) == 0 && !p.TTY && p.WorkDir == "" && p.StopSignal == 0 && p.Pids == 0 && p.ShmBytes == 0 &&
		len(p.Entrypoint) == 0 && !p.NoEntrypoint && p.Hostname == "" && !p.ReadOnly && p.Session == 0 && p.Argv0 == "" && !p.Isolated && p.Asks() == nil {
		return nil
	}
	return new(*p)
}

func (s *settings) setLinuxInfo(l *dcos.LinuxInfo) {
	s.Rlimits, s.ShmBytes = l.Rlimits, l.ShmMiB<<20
	if l.Effective == nil && l.Bounding == nil {
		return
	}
	caps := dcos.Caps{Bounding: dcos.DefaultCaps, Effective: dcos.DefaultCaps}
	parse := func(field string, names *[]string) (bits uint64) {
		for i, name := range *names {
			bit, ok := dcos.ParseCap(name)
			if !ok {
				s.errorf(fmt.Sprintf("/container/linuxInfo/%s(%d)", field, i), "%q is not a capability like NET_ADMIN", name)
			}
			bits |= bit
		}
		return bits
	}
	if l.Effective != nil {
		caps.Effective, caps.Ambient = parse("effectiveCapabilities", l.Effective), true
		caps.Bounding = caps.Effective
	}
	if l.Bounding != nil {
		caps.Bounding = parse("boundingCapabilities", l.Bounding)
		if l.Effective == nil {
			caps.Effective &= caps.Bounding
		}
	}
	if extra := caps.Effective &^ caps.Bounding; extra != 0 {
		s.errorf("/container/linuxInfo/effectiveCapabilities", "%s must be in boundingCapabilities too", dcos.CapNames(extra))
	}
	s.Caps = &caps
}

// changeCaps applies cap-add and cap-drop as docker run does: first ALL, then
// the capabilities to drop, then those to add.
func (s *settings) changeCaps() {
	if len(s.capAdd)+len(s.capDrop) == 0 {
		return
	}
	if s.Caps != nil {
		s.errorf("/container/docker/parameters", "cap-add and cap-drop must not be given together with the capabilities of linuxInfo")
		return
	}
	bits := dcos.DefaultCaps
	switch {
	case slices.Contains(s.capAdd, capAll):
		bits = dcos.AllCaps
	case slices.Contains(s.capDrop, capAll):
		bits = 0
	}
	for _, name := range s.capDrop {
		bit, _ := dcos.ParseCap(name) // 0 for ALL
		bits &^= bit
	}
	for _, name := range s.capAdd {
		bit, _ := dcos.ParseCap(name)
		bits |= bit
	}
	s.Caps = &dcos.Caps{Bounding: bits, Effective: bits}
}
