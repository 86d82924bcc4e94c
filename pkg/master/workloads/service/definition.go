// Package service deploys, repairs and changes services: software that consists of
// several pods.
//
// A package describes a service in a service.yaml. Open reads it together with a
// user's options, and its Definition renders the pods. The engine (Reconciler) is
// part of the leader's turn: it compares the rows of a service with its definition
// and returns the next commands. Each of its decisions is applied together with the
// row from which it follows, or not at all, so that a new leader goes on with the
// next step and never repeats one.
package service

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Definition is a configuration of a service, ready to be rendered.
type Definition struct {
	Config *dcos.ServiceConfig
	// Pods are the types of pod in the order in which they are deployed.
	Pods []PodType
	// Plans are the package's own plans by name, such as backup.
	Plans []PlanType
	// Driver names the type of pod with the service's work: when the process of its only
	// instance has ended, so has the service. "" means that it has no end.
	Driver string
	// ReplaceAfter is how long an instance may be lost before it is replaced; 0
	// means that only an operator replaces it.
	ReplaceAfter time.Duration

	spec  *spec
	root  map[string]any    // what all templates know: options and service
	ports map[string]uint16 // the usual numbers by pod and port
	// decided are the values that are rendered once, as a new service gets them.
	decided map[string]string
	// asked are the counts that the user's options give to the pods that can grow.
	asked map[string]uint32
	// keepsRacks is set if a replaced instance must keep the rack of its predecessor.
	keepsRacks bool
	// ownNetwork is set if instances and commands work with addresses of their own, which change.
	ownNetwork bool
	security   security
	checking   *checking // nil except in the copy that a check renders
}

// PodType is a kind of pod of a service.
type PodType struct {
	Name  string
	Count uint32
	// Parallel deploys the instances side by side.
	Parallel bool
	// Canary is after how many changed instances an update waits for an operator; 0
	// means never.
	Canary uint32
	// These are names of commands, "" if there is none. Joined runs on each
	// instance that was there before, after others have joined. Leave runs on an
	// instance before it is removed for good. Both may name a command of another pod,
	// such as "name.members", which then runs on all instances of that pod. Gone runs on a ready instance before
	// another one that is lost is replaced, and succeeds if the peers miss it too;
	// its parameter "ip" is the address of the lost one.
	Joined, Leave, Gone string
	// Settled runs on the first instance at the end of each deployment and update.
	// MayStop runs on a working instance before it is stopped, and succeeds if the
	// service can do without it.
	Settled, MayStop string
	// Renewed runs on each instance when its certificate was renewed; PlanRestart restarts it instead.
	Renewed string
	// KeepZone replaces an instance only in the zone of its rack.
	KeepZone bool
	// LiveFailures is the number of consecutive failures of the live check after
	// which an instance is to be restarted; 0 if there is no such check.
	LiveFailures uint32
	Grow         GrowRule
	// OnDemand types have a Count of 0, and up to Most instances that the service asks for.
	OnDemand bool
	Most     uint32
}

// PlanType is a plan of the package's own.
type PlanType struct {
	Name   string
	Params []Param
	// Schedule is when the plan starts by itself, as five fields of cron in UTC; ""
	// means only on demand.
	Schedule string
	// SelfClearing is set if a failed run gives way to the next, and does not wait for an operator.
	SelfClearing bool
	Phases       []PhaseType
}

// Param is a parameter of a plan.
type Param struct {
	Name        string
	Description string
	Default     *string // nil if it must be given
}

// PhaseType runs a command on each instance of a pod type, or restarts them.
type PhaseType struct {
	Name     string
	Pod      string
	Command  string // "" restarts the instances
	Parallel bool
	// First runs only on the first instance.
	First bool
}

// Instance is what the engine knows of a pod that is to be rendered.
type Instance struct {
	Member dcos.Member
	// Count is how many instances of its type there will be.
	Count uint32
}

// CommandRun is one run of a command beside an instance.
type CommandRun struct {
	Name   string
	Run    uint64 // of the plan
	Params map[string]string
	// Started is when the plan began, the same for all its commands.
	Started dcos.Time
	// Node and Volumes are those of the instance's task.
	Node    dcos.NodeID
	Volumes []dcos.VolumeID
	// Ports are those of the instance, which differ from the service's until an update
	// has reached it.
	Ports []dcos.PortDef
}

// Endpoint is a port of a pod type.
type Endpoint struct {
	// Name is the port's, after the pod's if several pods have such a port: "cql" or
	// "node-http".
	Name string
	Pod  string
	Port string // the key in dcos.Service.Ports: "node.cql"
	// Advertised endpoints are meant for clients; the others are for the service
	// itself.
	Advertised bool
	Protocol   string // see dcos.PortDef
	VIP        string // the label of its virtual IP, or ""
}

// maxCount bounds the instances of a type of pod.
const maxCount = 1000

// defaultReplaceAfter applies if a package does not say otherwise.
const defaultReplaceAfter = 10 * time.Minute

// Open reads a configuration's service.yaml and renders what does not depend on an
// instance. It returns a *SpecError that lists what is wrong.
func Open(cfg *dcos.ServiceConfig) (*Definition, error) {
	s, err := parseSpec(cfg.Spec)
	if err != nil {
		return nil, err
	}
	options, err := readOptions(cfg.Options)
	if err != nil {
		return nil, err
	}
	for path := range cfg.Secrets {
		if !strings.HasPrefix(path, dcos.OwnPrefix) {
			hide(options, path)
		}
	}
	d := &Definition{Config: cfg, spec: s, asked: s.raise(options, cfg.Grown), ports: map[string]uint16{}, root: map[string]any{
		"options": options,
		"backup":  map[string]any{"on": cfg.Backup != nil},
		"restore": map[string]any{"on": cfg.Restore != nil},
		"service": map[string]any{"id": string(cfg.Service), "name": serviceName(cfg.Service), "dns": cfg.Service.Domain()},
	}}
	r := d.renderer(nil)
	r.checkScripts()
	d.ReplaceAfter = defaultReplaceAfter
	if s.replaceAfter.given() {
		d.ReplaceAfter = r.replaceAfter(s.replaceAfter)
	}
	for i := range s.pods {
		p := &s.pods[i]
		r.leaveOut(p)
		d.Pods = append(d.Pods, PodType{
			Name: p.name, Count: uint32(r.whole(p.count, 1, 0, maxCount)), Parallel: r.flag(p.parallel), Canary: uint32(r.whole(p.canary, 0, 0, maxCount)),
			Joined: p.joined.value, Leave: p.leave.value, Gone: p.gone.value, LiveFailures: r.liveFailures(p.live),
			Settled: p.settled.value, MayStop: p.mayStop.value, Renewed: p.renewed.value, KeepZone: r.flag(p.keepZone),
		})
		if t := &d.Pods[i]; p.onDemand.given() {
			t.Count, t.OnDemand, t.Most = 0, true, uint32(r.whole(p.onDemand, 0, 0, maxCount))
		}
		d.Pods[i].Grow = r.growRule(p, d.Pods[i].Count)
		for _, port := range p.ports {
			d.ports[p.name+"."+port.name] = uint16(r.whole(port.number, 0, 1, 65535))
		}
	}
	d.security = r.security()
	d.ownNetwork = r.flag(s.ownNetwork)
	d.Driver = r.driver(s.driver)
	d.decided = r.decide(false)
	d.keepsRacks = slices.ContainsFunc(s.templates, func(t text) bool { return t.rack }) ||
		slices.ContainsFunc(d.Pods, func(t PodType) bool { return t.KeepZone })
	for i := range s.plans {
		d.Plans = append(d.Plans, r.planType(&s.plans[i]))
	}
	return d, r.err()
}

// decide renders the values that never change, for a new service or for an older one.
func (r *renderer) decide(older bool) map[string]string {
	out := map[string]string{}
	for _, v := range r.def.spec.decided {
		t := v.install
		if older {
			t = v.update
		}
		if out[v.name] = r.text(t); len(out[v.name]) > maxParam {
			r.wrong(t, out[v.name], "at most %d bytes", maxParam)
		}
	}
	return out
}

// podType returns a type of pod, the zero value if there is none of that name.
func (d *Definition) podType(name string) PodType {
	for _, t := range d.Pods {
		if t.Name == name {
			return t
		}
	}
	return PodType{}
}

// driver renders the name of the pod whose process is the service's work.
func (r *renderer) driver(t text) string {
	if !t.given() {
		return ""
	}
	name := strings.TrimSpace(r.text(t))
	if name != "" && r.def.count(name) != 1 {
		r.wrong(t, name, "the name of a pod with a count of 1, or an empty text")
	}
	return name
}

// count returns how many instances of a type there will be.
func (d *Definition) count(pod string) uint32 { return d.podType(pod).Count }

// WantedPorts returns the usual numbers of the service's ports by pod and port,
// such as "node.cql".
func (d *Definition) WantedPorts() map[string]uint16 { return maps.Clone(d.ports) }

// NewValues returns the values to make when the service is installed, by name:
//   - "uuid" is a random UUID,
//   - "base64" is 16 random bytes in URL-safe base64 without padding,
//   - "password" is a sealed password in standard base64.
func (d *Definition) NewValues() map[string]string { return maps.Clone(d.spec.values) }

// Endpoints returns the ports of all pods in the order of the package.
func (d *Definition) Endpoints() []Endpoint {
	count := map[string]int{}
	for i := range d.spec.pods {
		for _, port := range d.spec.pods[i].ports {
			count[port.name]++
		}
	}
	var out []Endpoint
	for i := range d.spec.pods {
		pod := d.spec.pods[i].name
		for _, port := range d.spec.pods[i].ports {
			e := Endpoint{Name: port.name, Pod: pod, Port: pod + "." + port.name, Advertised: !port.internal, Protocol: port.protocol, VIP: port.vip}
			if count[port.name] > 1 {
				e.Name = pod + "-" + port.name
			}
			out = append(out, e)
		}
	}
	return out
}

// SmallOptions returns the options of a service.yaml that apply on a cluster with a
// single machine unless the user says otherwise, as a JSON object; nil if there are
// none.
func SmallOptions(spec string) ([]byte, error) {
	s, err := parseSpec(spec)
	if err != nil || len(s.small) == 0 {
		return nil, err
	}
	return json.Marshal(s.small)
}

func serviceName(id dcos.AppID) string { return string(id[strings.LastIndexByte(string(id), '/')+1:]) }

// readOptions decodes options for templates: whole numbers are int64, and null is
// like a missing key.
func readOptions(doc []byte) (map[string]any, error) {
	out := map[string]any{}
	if len(doc) == 0 {
		return out, nil
	}
	d := json.NewDecoder(strings.NewReader(string(doc)))
	d.UseNumber()
	if err := d.Decode(&out); err != nil {
		return nil, fmt.Errorf("%w: options: %w", dcos.ErrInvalid, err)
	}
	value, err := templateValue(out)
	if out, _ = value.(map[string]any); out == nil {
		out = map[string]any{}
	}
	return out, err
}

var errMark = fmt.Errorf("%w: options: the characters U+FDD0 and U+FDD1 are reserved", dcos.ErrInvalid)

func templateValue(v any) (_ any, err error) {
	switch v := v.(type) {
	case json.Number:
		if n, err := v.Int64(); err == nil {
			return n, nil
		}
		f, err := v.Float64()
		if err != nil {
			return nil, fmt.Errorf("%w: options: %s is too large", dcos.ErrInvalid, v)
		}
		if n := int64(f); float64(n) == f && n > -1<<53 && n < 1<<53 {
			return n, nil
		}
		return f, nil
	case string:
		if hasMark(v) {
			return nil, errMark
		}
	case []any:
		for i := range v {
			if v[i], err = templateValue(v[i]); err != nil {
				return nil, err
			}
		}
	case map[string]any:
		for k, e := range v {
			if hasMark(k) {
				return nil, errMark
			}
			if e == nil {
				delete(v, k)
			} else if v[k], err = templateValue(e); err != nil {
				return nil, err
			}
		}
	}
	return v, nil
}
