package app

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// unset has for each field a function that resets it to its value in def, the
// defaults. Deprecated forms of other fields (ports, uris, ipAddress) are missing:
// they are never stored, and clients send null for those that they do not use.
var unset = map[string]func(a, def *dcos.App){
	"cmd":                        func(a, def *dcos.App) { a.Cmd = def.Cmd },
	"args":                       func(a, def *dcos.App) { a.Args = def.Args },
	"cpus":                       func(a, def *dcos.App) { a.Need.CPUs = def.Need.CPUs },
	"mem":                        func(a, def *dcos.App) { a.Need.Mem = def.Need.Mem },
	"disk":                       func(a, def *dcos.App) { a.Need.Disk = def.Need.Disk },
	"gpus":                       func(a, def *dcos.App) { a.Need.GPUs = def.Need.GPUs },
	"gpuShare":                   func(a, def *dcos.App) { a.Need.Shares = def.Need.Shares },
	"gpuModel":                   func(a, def *dcos.App) { a.GPUModel = def.GPUModel },
	"gpuMem":                     func(a, def *dcos.App) { a.GPUMem = def.GPUMem },
	"instances":                  func(a, def *dcos.App) { a.Instances = def.Instances },
	"user":                       func(a, def *dcos.App) { a.User = def.User },
	"env":                        func(a, def *dcos.App) { a.Env, a.SecretEnv = def.Env, def.SecretEnv },
	"secrets":                    func(a, def *dcos.App) { a.Secrets = def.Secrets },
	"files":                      func(a, def *dcos.App) { a.Files = def.Files },
	"labels":                     func(a, def *dcos.App) { a.Labels = def.Labels },
	"constraints":                func(a, def *dcos.App) { a.Constraints = def.Constraints },
	"acceptedResourceRoles":      func(a, def *dcos.App) { a.Roles = def.Roles },
	"role":                       func(a, def *dcos.App) { a.Role = def.Role },
	"requirePorts":               func(a, def *dcos.App) { a.RequirePorts = def.RequirePorts },
	"backoffSeconds":             func(a, def *dcos.App) { a.Backoff.InitialMillis = def.Backoff.InitialMillis },
	"maxLaunchDelaySeconds":      func(a, def *dcos.App) { a.Backoff.MaxMillis = def.Backoff.MaxMillis },
	"backoffFactor":              func(a, def *dcos.App) { a.Backoff.FactorMilli = def.Backoff.FactorMilli },
	"taskKillGracePeriodSeconds": func(a, def *dcos.App) { a.KillGraceMillis = def.KillGraceMillis },
	"unreachableStrategy":        func(a, def *dcos.App) { a.Unreachable = def.Unreachable },
	"fence":                      func(a, def *dcos.App) { a.Fence = def.Fence },
	"residency":                  func(a, def *dcos.App) { a.Residency = def.Residency },
	"killSelection":              func(a, def *dcos.App) { a.KillSelection = def.KillSelection },
	"fetch":                      func(a, def *dcos.App) { a.Fetch = def.Fetch },
	"resourceLimits":             func(a, def *dcos.App) { a.Limits = def.Limits },
	"resize":                     func(a, def *dcos.App) { a.Resize = def.Resize },
	"priority":                   func(a, def *dcos.App) { a.Priority = def.Priority },
	"rightsize":                  func(a, _ *dcos.App) { a.Rightsize = dcos.RightsizeRole },
	"spot":                       func(a, def *dcos.App) { a.Spot = def.Spot },
	"everyNode":                  func(a, def *dcos.App) { a.EveryNode = def.EveryNode },
	"autoscale":                  func(a, def *dcos.App) { a.Autoscale = def.Autoscale },
	"aliases":                    func(a, def *dcos.App) { a.Aliases = def.Aliases },
	"routes":                     func(a, def *dcos.App) { a.Routes = def.Routes },
	"tty":                        func(a, def *dcos.App) { a.TTY = def.TTY },
	"healthChecks":               func(a, def *dcos.App) { a.HealthChecks = def.HealthChecks },
	"readinessChecks":            func(a, def *dcos.App) { a.Readiness = def.Readiness },
	"check":                      func(a, def *dcos.App) { a.InfoCheck = def.InfoCheck },
	// With host networking the ports belong to portDefinitions, otherwise to the
	// container.
	"portDefinitions": func(a, def *dcos.App) {
		if a.Network == def.Network {
			a.Ports = def.Ports
		}
	},
	"container": func(a, def *dcos.App) {
		if a.Container = def.Container; a.Network != def.Network {
			a.Ports = def.Ports
		}
	},
	"networks": func(a, def *dcos.App) {
		if a.Network != def.Network {
			a.Network, a.Ports = def.Network, def.Ports
		}
	},
}

// unsetNulls resets the fields that are null in an update.
func (d *draft) unsetNulls(o *object) {
	def := defaults()
	for _, key := range o.keys {
		if reset := unset[key]; reset != nil && o.values[key] == nil {
			reset(&d.app, &def)
		}
	}
	if o.has("upgradeStrategy") && o.values["upgradeStrategy"] == nil { // its default depends on the rest
		d.noMinHealth, d.noMaxOver = true, true
		d.app.Canary, d.app.Rollback = nil, nil
	}
}

// Changed returns the fields in which two definitions of an app or a pod differ,
// sorted, in the form "container.docker.image". A list counts as one field.
func Changed(from, to *dcos.App) []string {
	out := []string{}
	diff("", UserFields(from), UserFields(WithPortsOf(from, to)), func(path string) { out = append(out, path) })
	return out
}

// WithPortsOf returns a new definition with what it keeps from the stored one: its service ports,
// and its setting for right-sizing.
func WithPortsOf(stored, a *dcos.App) *dcos.App {
	next := *a
	next.Ports, next.Rightsize = slices.Clone(a.Ports), a.Rightsize.Over(stored.Rightsize)
	for i := range next.Ports {
		if next.Ports[i].Port == 0 && i < len(stored.Ports) && state.MayAssignPort(stored.Ports[i].Port) {
			next.Ports[i].Port = stored.Ports[i].Port
		}
	}
	return &next
}

// UserFields returns a definition as decoded JSON, without what the state adds.
func UserFields(a *dcos.App) map[string]any {
	c := *a
	c.Version, c.LastScaling, c.LastConfigChange = 0, 0, 0
	var doc any
	if c.Pod != nil {
		doc = RenderPod(&c)
	} else {
		doc = Render(&c)
	}
	text, err := json.Marshal(doc)
	if err != nil {
		return nil // cannot happen
	}
	var out map[string]any
	d := json.NewDecoder(bytes.NewReader(client.MarathonJSON(text)))
	d.UseNumber()
	if err := d.Decode(&out); err != nil {
		return nil // cannot happen
	}
	return out
}

func diff(at string, from, to map[string]any, report func(path string)) {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(from)), maps.Keys(to))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		before, isObject := from[key].(map[string]any)
		after, staysObject := to[key].(map[string]any)
		switch {
		case isObject && staysObject:
			diff(at+key+".", before, after, report)
		case !reflect.DeepEqual(from[key], to[key]):
			report(at + key)
		}
	}
}
