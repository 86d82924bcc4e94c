package app

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/resource"
)

// The limits of single values.
const (
	maxInstances   = 1_000_000
	maxPorts       = 1000
	maxSeconds     = 10 * 365 * 24 * 3600
	maxFactor      = 1000
	maxGPUs        = 1 << 20
	maxImage       = 1024
	minCPUs        = 0.001
	maxResource    = float64(resource.MaxScalar) / 1000
	defaultPort    = "default" // the name of the port of an app that asks for none
	executorInside = "//cmd"   // the only executor, which "" means too
)

// draft is an app whose document is being read.
type draft struct {
	form
	how    *Reading
	app    dcos.App
	fields *fields         // of the top level
	given  map[string]bool // top-level fields that are not null
	// namesRole is set if the document asks for a role, which may be the default one.
	namesRole bool
	// partial is set for an update that names only what changes.
	partial bool
	// legacy are the ports of the deprecated field "ports".
	legacy []dcos.PortDef
	net    network
	top    *object // the document
	scale  scaleDraft
	// routePorts has for each of the given routes the name of its port, or "".
	routePorts []string
	// silentRoutes are those that say nothing about a login.
	silentRoutes []dcos.Route
	// noMinHealth and noMaxOver are set if upgradeStrategy lacks that field.
	noMinHealth, noMaxOver bool
	warnings               []string // the first ones
	warned                 int      // the number of all
}

// handler reads the value of a field, which is never null.
type handler func(d *draft, path string, v any)

// fields are the fields that a kind of document may have.
type fields struct {
	handlers map[string]handler
	// unsupported are known fields without an effect. The function reports
	// whether a value asks for nothing: that is accepted, because clients send
	// back what they have read.
	unsupported map[string]func(v any) bool
	// readOnly are fields that only the API writes. They are ignored.
	readOnly map[string]bool
}

// appFields are the fields of an app.
var appFields = fields{handlers: map[string]handler{
	"id": func(d *draft, path string, v any) { d.text(path, v) }, // Parse reads its value
	"cmd": func(d *draft, path string, v any) {
		if s, ok := d.text(path, v); ok && s == "" {
			d.schema(path, "error.minLength")
		} else {
			d.app.Cmd = s
		}
	},
	"args":                       (*draft).args,
	"cpus":                       func(d *draft, path string, v any) { d.scalar(path, v, minCPUs, &d.app.Need.CPUs) },
	"mem":                        func(d *draft, path string, v any) { d.scalar(path, v, 0, &d.app.Need.Mem) },
	"disk":                       func(d *draft, path string, v any) { d.scalar(path, v, 0, &d.app.Need.Disk) },
	"gpus":                       (*draft).gpus,
	"gpuShare":                   (*draft).gpuShare,
	"gpuModel":                   (*draft).gpuModel,
	"gpuMem":                     (*draft).gpuMem,
	"instances":                  (*draft).instances,
	"user":                       func(d *draft, path string, v any) { d.app.User, _ = d.text(path, v) },
	"env":                        func(d *draft, path string, v any) { d.app.Env, d.app.SecretEnv = d.env(path, v) },
	"secrets":                    (*draft).secrets,
	"files":                      (*draft).files,
	"labels":                     func(d *draft, path string, v any) { d.app.Labels = d.texts(path, v) },
	"executor":                   (*draft).executor,
	"constraints":                (*draft).constraints,
	"acceptedResourceRoles":      (*draft).roles,
	"role":                       (*draft).role,
	"ports":                      (*draft).legacyPorts,
	"portDefinitions":            (*draft).portDefinitions,
	"requirePorts":               func(d *draft, path string, v any) { d.app.RequirePorts = d.flag(path, v) },
	"networks":                   (*draft).networks,
	"ipAddress":                  (*draft).ipAddress,
	"container":                  (*draft).container,
	"backoffSeconds":             func(d *draft, path string, v any) { d.millis(path, v, &d.app.Backoff.InitialMillis) },
	"maxLaunchDelaySeconds":      func(d *draft, path string, v any) { d.millis(path, v, &d.app.Backoff.MaxMillis) },
	"backoffFactor":              (*draft).backoffFactor,
	"taskKillGracePeriodSeconds": (*draft).killGrace,
	"upgradeStrategy":            (*draft).upgrade,
	"unreachableStrategy":        (*draft).unreachable,
	"fence":                      (*draft).fence,
	"residency":                  (*draft).residency,
	"killSelection":              (*draft).killSelection,
	"fetch":                      (*draft).fetch,
	"uris":                       (*draft).uris,
	"resourceLimits":             func(d *draft, path string, v any) { d.app.Limits = d.resourceLimits(path, v) },
	"resize":                     (*draft).resize,
	"priority":                   (*draft).priority,
	"rightsize":                  (*draft).rightsize,
	"spot":                       (*draft).spot,
	"everyNode":                  func(d *draft, path string, v any) { d.app.EveryNode = d.flag(path, v) },
	"autoscale":                  (*draft).autoscale,
	"aliases":                    (*draft).aliases,
	"routes":                     (*draft).routes,
	"tty":                        func(d *draft, path string, v any) { d.app.TTY = d.flag(path, v) },
	"healthChecks":               (*draft).healthChecks,
	"readinessChecks":            (*draft).readinessChecks,
	"check":                      (*draft).infoCheck,
	"dependencies":               func(*draft, string, any) {}, // see settleDependencies
	"executorResources":          idle("an app has no executor"),
	"storeUrls":                  idle("there is no store for artifacts; use fetch"),
}, readOnly: map[string]bool{
	"version": true, "versionInfo": true, "imageDigest": true, "tasksStaged": true, "tasksRunning": true, "tasksHealthy": true,
	"tasksUnhealthy": true, "deployments": true, "tasks": true, "lastTaskFailure": true,
	"readinessCheckResults": true, "tasksStats": true, "taskStats": true,
}}

// names returns the fields that a user may give, sorted.
func (f *fields) names() []string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(f.handlers)), maps.Keys(f.unsupported))
	slices.Sort(all)
	return all
}

// idle returns the handler of a field without effect.
func idle(why string) handler {
	return func(d *draft, path string, v any) {
		if !isEmpty(v) && v != false {
			d.noEffect(path, why)
		}
	}
}

func isEmpty(v any) bool {
	switch v := v.(type) {
	case []any:
		return len(v) == 0
	case *object:
		return len(v.keys) == 0
	}
	return false
}

// read reads every field of the document.
func (d *draft) read(o *object, f *fields) {
	d.given = make(map[string]bool, len(o.keys))
	d.top, d.fields, d.net.stored = o, f, d.app.Ports
	names := sync.OnceValue(f.names)
	for _, key := range o.keys {
		v, path := o.values[key], "/"+key
		handle, known := f.handlers[key]
		asksNothing, unsupported := f.unsupported[key]
		switch {
		case v == nil && (known || unsupported):
		case known:
			d.given[key] = true
			handle(d, path, v)
		case unsupported:
			if !asksNothing(v) {
				d.unsupported(path, "")
			}
		case !f.readOnly[key]:
			d.unknown(path, key, v, names())
		}
	}
}

func (d *draft) scalar(path string, v any, least float64, to *resource.Scalar) {
	x, ok := d.number(path, v, least, maxResource)
	if !ok {
		return
	}
	s, err := resource.FromFloat(x)
	if err != nil {
		d.schema(path, err.Error())
		return
	}
	*to = s
}

func (d *draft) millis(path string, v any, to *int64) {
	if x, ok := d.number(path, v, 0, maxSeconds); ok {
		*to = int64(x*1000 + 0.5)
	}
}

func (d *draft) args(path string, v any) {
	d.app.Args = nil
	for i, e := range d.list(path, v) {
		s, _ := d.text(fmt.Sprintf("%s(%d)", path, i), e)
		d.app.Args = append(d.app.Args, s)
	}
}

func (d *draft) instances(path string, v any) {
	if n, ok := d.whole(path, v, maxInstances); ok {
		d.app.Instances, d.scale.counted = uint32(n), true
	}
}

// env reads environment variables: the values of plain ones, and the keys of secret ones.
// A map without elements is nil.
func (d *draft) env(path string, v any) (plain, secret map[string]string) {
	o, ok := d.object(path, v)
	if !ok {
		return nil, nil
	}
	set := func(in *map[string]string, name, value string) {
		if *in == nil {
			*in = map[string]string{}
		}
		(*in)[name] = value
	}
	for _, name := range o.keys {
		at := path + "/" + name
		switch v := o.values[name].(type) {
		case string:
			if key, ok := client.SecretOf(v); ok {
				set(&secret, name, key)
			} else {
				set(&plain, name, v)
			}
		case *object:
			set(&secret, name, d.secretKey(at, v))
		default:
			d.otherType(at, "error.expected.jsstring", v, "text in quotes")
		}
	}
	return plain, secret
}

func (d *draft) executor(path string, v any) {
	if s, ok := d.text(path, v); ok && s != "" && s != executorInside {
		d.unsupported(path, `use "" or "//cmd"`)
	}
}

func (d *draft) constraints(path string, v any) { d.app.Constraints = d.constraintList(path, v) }

func (d *draft) constraintList(path string, v any) (all []dcos.Constraint) {
	for i, e := range d.list(path, v) {
		at := fmt.Sprintf("%s(%d)", path, i)
		parts := d.list(at, e)
		if n := len(parts); e != nil && (n < 2 || n > 3) {
			d.rule(at, "got %d parts, expected [field, operator] or [field, operator, value]", n)
			continue
		}
		var words [3]string
		for j, p := range parts {
			words[j], _ = d.text(fmt.Sprintf("%s(%d)", at, j), p)
		}
		all = append(all, dcos.Constraint{Field: words[0], Operator: dcos.Operator(strings.ToUpper(words[1])), Value: words[2]})
	}
	return all
}

// roles reads acceptedResourceRoles. checkRoles checks the values.
func (d *draft) roles(path string, v any) {
	d.app.Roles = nil
	list := d.list(path, v)
	if list != nil && len(list) == 0 {
		d.rule(path, "must not be empty")
	}
	for i, e := range list {
		s, ok := d.text(fmt.Sprintf("%s(%d)", path, i), e)
		if ok && slices.Contains(d.app.Roles, s) {
			d.rule(path, "the roles must be unique")
		} else if ok {
			d.app.Roles = append(d.app.Roles, s)
		}
	}
}

// checkRoles checks that an app accepts unreserved resources or edge nodes, and leaves out the roles
// whose resources it never gets. Only the persistent volumes of apps are reserved for a
// role, so an app that accepted nothing else would never run.
func (d *draft) checkRoles(path string) {
	roles, all, own := d.app.Roles, string(dcos.DefaultRole), string(d.app.EffectiveRole())
	switch {
	case len(roles) == 0:
		return
	case slices.Contains(roles, all):
	case slices.Contains(roles, string(PublicRole)) && d.how.NoEdges:
		d.rule(path, "%s means on an edge node, and there are none until the upgrade is finished: run `dcos upgrade finish`", PublicRole)
		return
	case slices.Contains(roles, string(PublicRole)):
		all = string(PublicRole)
	default:
		d.unsupported(path, `resources cannot be reserved for a role alone; leave the field out or give ["*"]`)
		return
	}
	d.app.Roles = nil
	for i, s := range roles {
		switch {
		case s == all || s == own && !d.app.Resident():
			d.app.Roles = append(d.app.Roles, s)
		case s == own:
			d.noEffect(path, `an app with persistent volumes uses only "*"`)
		default:
			d.noEffect(fmt.Sprintf("%s(%d)", path, i), fmt.Sprintf(`an app uses "*" and its own role, which is %q, and never %q`, own, cut(s)))
		}
	}
}

// role reads the role whose quota an app uses. The state checks that the role
// exists.
func (d *draft) role(path string, v any) {
	d.app.Role = ""
	s, ok := d.text(path, v)
	if !ok {
		return
	}
	if s == "" {
		d.schema(path, "error.minLength")
		return
	}
	id, err := dcos.ParseRoleID(s)
	if err != nil {
		d.rule(path, "%s", problem.Words(err, dcos.ErrInvalid))
	} else if id == PublicRole && !d.how.HasPublicRole && !d.how.Strict {
		d.noEffect(path, "it is the default role of DC/OS, and this cluster's is used instead")
	} else if d.namesRole = true; id != dcos.DefaultRole {
		d.app.Role = id
	}
}

func (d *draft) backoffFactor(path string, v any) {
	if x, ok := d.number(path, v, 1, maxFactor); ok {
		d.app.Backoff.FactorMilli = uint32(x*1000 + 0.5)
	}
}

func (d *draft) killGrace(path string, v any) {
	var ms int64
	d.millis(path, v, &ms)
	d.app.KillGraceMillis = &ms
}

func (d *draft) upgrade(path string, v any) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	share := func(name string, to *float64) (missing bool) {
		v := o.values[name]
		if v == nil {
			return true
		}
		if x, ok := d.number(path+"/"+name, v, 0, 1); ok {
			*to = x
		}
		return false
	}
	d.noMinHealth = share("minimumHealthCapacity", &d.app.Upgrade.MinHealth)
	d.noMaxOver = share("maximumOverCapacity", &d.app.Upgrade.MaxOver)
	d.care(path, o)
	d.onlyFields(path, o, "minimumHealthCapacity", "maximumOverCapacity", "canary", "rollback")
}

func (d *draft) unreachable(path string, v any) {
	d.app.Unreachable = dcos.Unreachable{}
	if s, isText := v.(string); isText {
		if d.app.Unreachable.Disabled = s == "disabled"; s != "disabled" {
			d.oneOf(path, s, "disabled", "an object")
		}
		return
	}
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	d.onlyFields(path, o, "inactiveAfterSeconds", "expungeAfterSeconds")
	var seconds [2]int64
	for i, name := range []string{"inactiveAfterSeconds", "expungeAfterSeconds"} {
		if v := o.values[name]; v != nil {
			seconds[i], _ = d.whole(path+"/"+name, v, maxSeconds)
		}
	}
	if seconds[0] > seconds[1] {
		d.rule(path, "inactiveAfterSeconds must not be more than expungeAfterSeconds")
	}
	d.app.Unreachable = dcos.Unreachable{InactiveSeconds: seconds[0], ExpungeSeconds: seconds[1]}
}

// fence reads what keeps an instance from running twice. Marathon has no such
// field.
func (d *draft) fence(path string, v any) {
	s, ok := d.text(path, v)
	switch {
	case !ok:
	case s == "none":
		d.app.Fence = dcos.FenceNone
	case s == "lease":
		d.app.Fence = dcos.FenceLease
	default:
		d.oneOf(path, s, "none", "lease")
	}
}

// resize reads how running tasks get other resources. Marathon has no such field.
func (d *draft) resize(path string, v any) {
	s, ok := d.text(path, v)
	switch {
	case !ok:
	case s == "replace":
		d.app.Resize = dcos.ResizeReplace
	case s == "live":
		d.app.Resize = dcos.ResizeInPlace
	default:
		d.oneOf(path, s, "replace", "live")
	}
}

func (d *draft) killSelection(path string, v any) {
	s, ok := d.text(path, v)
	switch {
	case !ok:
	case s == "YOUNGEST_FIRST":
		d.app.KillSelection = dcos.YoungestFirst
	case s == "OLDEST_FIRST":
		d.app.KillSelection = dcos.OldestFirst
	default:
		d.oneOf(path, s, "YOUNGEST_FIRST", "OLDEST_FIRST")
	}
}

// onlyFields treats every other field of a nested object as unknown.
func (d *draft) onlyFields(path string, o *object, known ...string) {
	for _, key := range o.keys {
		if !slices.Contains(known, key) {
			d.unknown(path+"/"+key, key, o.values[key], known)
		}
	}
}
