package app

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/resource"
)

// The limits of process settings.
const (
	maxParameters = 100
	maxRlimits    = 16
	maxCaps       = 64
	maxShmMiB     = 1 << 20
)

// parameters reads options of docker run. checkProcess refuses those without an
// effect.
func (d *draft) parameters(path string, v any) []dcos.Parameter {
	list := d.list(path, v)
	if len(list) > maxParameters {
		d.rule(path, "got %d parameters, expected %d or less", len(list), maxParameters)
		return nil
	}
	var out []dcos.Parameter
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", path, i)
		o, ok := d.object(at, e)
		if !ok {
			continue
		}
		d.onlyFields(at, o, "key", "value")
		var p dcos.Parameter
		for _, one := range []struct {
			name string
			to   *string
		}{{"key", &p.Key}, {"value", &p.Value}} {
			if v := o.values[one.name]; v == nil {
				d.schema(at+"/"+one.name, "error.path.missing")
			} else {
				*one.to, _ = d.text(at+"/"+one.name, v)
			}
		}
		out = append(out, p)
	}
	return out
}

var linuxFields = []string{"seccomp", "ipcInfo", "effectiveCapabilities", "boundingCapabilities", "rlimits"}

// linuxInfo returns nil for an empty object.
func (d *draft) linuxInfo(path string, v any) *dcos.LinuxInfo {
	o, ok := d.object(path, v)
	if !ok {
		return nil
	}
	d.onlyFields(path, o, linuxFields...)
	l := &dcos.LinuxInfo{}
	for _, key := range o.keys {
		v, at := o.values[key], path+"/"+key
		if v == nil {
			continue
		}
		switch key {
		case "seccomp":
			d.seccomp(at, v)
			l.Seccomp = true
		case "ipcInfo":
			d.ipcInfo(at, v, l)
		case "effectiveCapabilities":
			l.Effective = d.names(at, v, maxCaps)
		case "boundingCapabilities":
			l.Bounding = d.names(at, v, maxCaps)
		case "rlimits":
			l.Rlimits = d.rlimits(at, v)
		}
	}
	if len(o.keys) == 0 {
		return nil
	}
	return l
}

// seccomp accepts only what asks for the default filter.
func (d *draft) seccomp(path string, v any) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	d.onlyFields(path, o, "profileName", "unconfined")
	if v := o.values["unconfined"]; v != nil && d.flag(path+"/unconfined", v) {
		d.unsupported(path+"/unconfined", "tasks always run with the default filter")
	}
	if v := o.values["profileName"]; v != nil && v != "default.json" { // the name in DC/OS
		d.unsupported(path+"/profileName", "tasks always run with the default profile")
	}
}

func (d *draft) ipcInfo(path string, v any, l *dcos.LinuxInfo) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	d.onlyFields(path, o, "mode", "shmSize")
	l.IPC = "PRIVATE"
	if v := o.values["mode"]; v == nil {
		d.schema(path+"/mode", "error.path.missing")
	} else if s, ok := d.text(path+"/mode", v); ok && s == "SHARE_PARENT" {
		d.unsupported(path+"/mode", "use PRIVATE")
	} else if ok && s != "PRIVATE" {
		d.oneOf(path+"/mode", s, "PRIVATE")
	}
	if v := o.values["shmSize"]; v != nil {
		n, ok := d.whole(path+"/shmSize", v, maxShmMiB)
		if ok && n == 0 {
			d.rule(path+"/shmSize", "must be 1 or more, in MiB")
		}
		l.ShmMiB = n
	}
}

// names reads a list of strings. An empty list differs from no list.
func (d *draft) names(path string, v any, most int) *[]string {
	list := d.list(path, v)
	if len(list) > most {
		d.rule(path, "got %d, expected %d or less", len(list), most)
		return nil
	}
	out := make([]string, len(list))
	for i, e := range list {
		out[i], _ = d.text(fmt.Sprintf("%s(%d)", path, i), e)
	}
	return &out
}

func (d *draft) rlimits(path string, v any) []dcos.Rlimit {
	list := d.list(path, v)
	if len(list) > maxRlimits {
		d.rule(path, "got %d, expected %d or less", len(list), maxRlimits)
		return nil
	}
	var out []dcos.Rlimit
	seen := make(map[uint8]bool)
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", path, i)
		o, ok := d.object(at, e)
		if !ok {
			continue
		}
		d.onlyFields(at, o, "type", "soft", "hard")
		r := dcos.Rlimit{Soft: dcos.Unlimited, Hard: dcos.Unlimited}
		if v := o.values["type"]; v == nil {
			d.schema(at+"/type", "error.path.missing")
		} else if s, ok := d.text(at+"/type", v); ok {
			kind, known := dcos.ParseRlimitType(s)
			if !known {
				d.oneOf(at+"/type", s, "a name like RLMT_NOFILE")
			} else if seen[kind] {
				d.rule(at+"/type", "%s is given twice", s)
			}
			r.Kind, seen[kind] = kind, true
		}
		soft, hard := o.values["soft"], o.values["hard"]
		if (soft == nil) != (hard == nil) {
			d.rule(at, "must have both soft and hard, or neither for no limit")
		}
		for _, one := range []struct {
			name string
			v    any
			to   *uint64
		}{{"soft", soft, &r.Soft}, {"hard", hard, &r.Hard}} {
			if one.v != nil {
				n, _ := d.whole(at+"/"+one.name, one.v, 1<<53)
				*one.to = uint64(n)
			}
		}
		if err := r.Check(); err != nil {
			d.rule(at, "%v", err)
		}
		out = append(out, r)
	}
	return out
}

// resourceLimits returns nil if nothing is limited.
func (d *draft) resourceLimits(path string, v any) *dcos.ResourceLimits {
	o, ok := d.object(path, v)
	if !ok {
		return nil
	}
	d.onlyFields(path, o, "cpus", "mem")
	l := dcos.ResourceLimits{}
	for _, one := range []struct {
		name string
		to   *resource.Scalar
	}{{"cpus", &l.CPUs}, {"mem", &l.Mem}} {
		v, at := o.values[one.name], path+"/"+one.name
		switch s, text := v.(string); {
		case v == nil:
		case text && s == unlimited:
			*one.to = dcos.NoLimit
		default:
			if _, ok := input.Number(v); text && !ok {
				d.oneOf(at, s, "a number", unlimited)
				continue
			}
			d.scalar(at, v, minCPUs, one.to)
		}
	}
	if l == (dcos.ResourceLimits{}) {
		return nil
	}
	return &l
}

const unlimited = "unlimited"

// idleParameters are the options of docker run that only concern Docker's own records,
// or that a program cannot depend on.
var idleParameters = strings.Fields("expose init interactive label log-driver log-opt memory-swappiness name restart rm")

// neutralParameters are options with the values that ask for nothing special.
var neutralParameters = strings.Fields(`volume-driver=local volume-driver= runtime=runc privileged=false oom-kill-disable=false
	oom-score-adj=0 publish-all=false isolation=default`)

// isIdle reports whether a task runs as well without an option of docker run.
func isIdle(p dcos.Parameter) bool {
	return slices.Contains(idleParameters, p.Key) || slices.Contains(neutralParameters, p.Key+"="+p.Value)
}

// checkProcess checks the settings of an app's process, and leaves out those without
// effect.
func (d *draft) checkProcess() {
	faults := launch.CheckProcess(&d.app)
	if c := d.app.Container; c != nil {
		var kept []dcos.Parameter
		for i, p := range c.Parameters {
			if !isIdle(p) {
				kept = append(kept, p)
				continue
			}
			at := fmt.Sprintf("/container/docker/parameters(%d)", i)
			d.noEffect(at, "tasks run without Docker, and the option "+p.Key+" is left out")
			faults = slices.DeleteFunc(faults, func(f dcos.FieldError) bool { return f.Path == at+"/key" })
		}
		c.Parameters = kept
	}
	for _, f := range faults {
		d.rule(f.Path, "%s", f.Rule)
	}
	d.checkLimits("", d.app.Limits, d.app.Need)
}

// checkLimits checks that the limits of an app, or of the container at a path, are
// not below what it needs.
func (d *draft) checkLimits(at string, l *dcos.ResourceLimits, need resource.Set) {
	if l == nil {
		return
	}
	for _, one := range []struct {
		name       string
		limit, own resource.Scalar
	}{{"cpus", l.CPUs, need.CPUs}, {"mem", l.Mem, need.Mem}} {
		if one.limit != 0 && one.limit != dcos.NoLimit && one.limit < one.own {
			d.rule(at+"/resourceLimits/"+one.name, "got %s, expected at least what the app needs, %s", one.limit, one.own)
		}
	}
}

func renderLinux(l *dcos.LinuxInfo) *client.LinuxInfo {
	out := &client.LinuxInfo{EffectiveCapabilities: l.Effective, BoundingCapabilities: l.Bounding}
	if l.Seccomp {
		out.Seccomp = &client.Seccomp{}
	}
	if l.IPC != "" {
		out.IPCInfo = &client.IPCInfo{Mode: l.IPC}
		if l.ShmMiB > 0 {
			out.IPCInfo.ShmSize = &l.ShmMiB
		}
	}
	for _, r := range l.Rlimits {
		one := client.Rlimit{Type: r.Type()}
		if r.Soft != math.MaxUint64 || r.Hard != math.MaxUint64 {
			one.Soft, one.Hard = &r.Soft, &r.Hard
		}
		out.Rlimits = append(out.Rlimits, one)
	}
	return out
}

func renderLimits(l *dcos.ResourceLimits) *client.ResourceLimits {
	if l == nil {
		return nil
	}
	text := func(s resource.Scalar) json.RawMessage {
		switch s {
		case 0:
			return nil
		case dcos.NoLimit:
			return json.RawMessage(`"` + unlimited + `"`)
		}
		return json.RawMessage(s.String())
	}
	return &client.ResourceLimits{CPUs: text(l.CPUs), Mem: text(l.Mem)}
}
