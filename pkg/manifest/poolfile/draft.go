package poolfile

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/cron"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/resource"
)

// The times of a pool whose file names none.
const (
	defaultJoinSeconds = 600
	defaultCalmSeconds = 600
)

// MaxSettings bounds the bytes of a pool's settings, which are part of the user data.
const MaxSettings = 8 << 10

// Draft is a pool as a file describes it.
type Draft struct {
	// Pool is fit for asking the provider. Of its types only the names are set.
	Pool dcos.Pool
	// PricesFor is the region of the price list that Complete gets, if that is known.
	PricesFor string

	at    place
	types []typeOrName
	agent config.Config // of its machines
}

// Problem returns a problem with the pool, at the line of a field like /max, or "" for all of it.
func (d *Draft) Problem(field, format string, args ...any) manifest.Problem {
	return d.at.problem(field, format, args...)
}

func (r *reader) pool(at place, in *definition) {
	if r.seen++; r.seen > dcos.MaxPools {
		if r.seen == dcos.MaxPools+1 {
			r.refuse(at, "", "a cluster has at most %d pools", dcos.MaxPools)
		}
		return
	}
	at.subject = fmt.Sprintf("pool %.64s: ", in.Name)
	if i := slices.IndexFunc(r.Pools, func(d *Draft) bool { return d.Pool.Name == in.Name }); i >= 0 {
		first := r.Pools[i].at
		r.refuse(at, "/name", "line %d has a pool of this name already", first.doc.Line(first.pointer))
		return
	}
	before := len(r.problems)
	d := &Draft{at: at, types: in.Types, Pool: dcos.Pool{
		Name: in.Name, Order: uint32(in.Order), Provider: r.provider(at, in), Region: in.Region, Zones: in.Zones, Spot: in.Spot,
		Min: uint32(in.Min), Max: uint32(in.Max), Limit: r.limit(at, in.Limit),
		JoinMillis: millis(in.JoinSeconds, defaultJoinSeconds), CalmMillis: millis(in.CalmSeconds, defaultCalmSeconds),
		Attributes: in.Attributes, Settings: in.Settings, Masters: in.Masters,
	}}
	r.Pools = append(r.Pools, d)
	if in.Spare != nil {
		d.Pool.Spare = resource.Set{CPUs: scalar(in.Spare.CPUs), Mem: scalar(in.Spare.Mem)}
	}
	if len(in.Zones) == 0 && in.AWS != nil {
		d.Pool.Zones = slices.Sorted(maps.Keys(in.AWS.Subnets))
	}
	for _, t := range in.Types {
		d.Pool.Types = append(d.Pool.Types, dcos.MachineType{Name: t.Name})
	}
	if len(in.Types) == 0 && len(r.problems) == before && !d.Pool.Provider.Grouped() {
		r.refuse(at, "/types", "it is missing: name the types of machine that the pool may start")
	}
	r.schedules(d, in.Schedules)
	r.nodes(d)
	r.settings(d)
	if len(r.problems) == before {
		r.check(d)
	}
}

func millis(seconds *float64, usual int64) int64 {
	if seconds == nil {
		return usual * 1000
	}
	return int64(math.Round(*seconds * 1000))
}

// scalar converts a number that the file's reader has bounded.
func scalar(n float64) resource.Scalar { return resource.Scalar(math.Round(n * 1000)) }

// check applies the rules for stored pools, as if all types were known, so that no provider is
// opened for a pool that would be refused.
func (r *reader) check(d *Draft) {
	p := d.Pool
	p.Types = slices.Clone(p.Types)
	if len(p.Types) == 0 {
		p.Types = []dcos.MachineType{{Name: "of-the-group"}}
	}
	for i := range p.Types {
		p.Types[i].Size, p.Types[i].Hourly = resource.Set{CPUs: 1, Mem: 1}, 1
	}
	if err := p.Check(); err != nil {
		r.refuse(d.at, "", "%v", err)
	}
}

func (r *reader) provider(at place, in *definition) dcos.Provider {
	out := dcos.Provider{
		AWS: (*dcos.AWSProvider)(in.AWS), Azure: (*dcos.AzureProvider)(in.Azure), OpenStack: (*dcos.OpenStackProvider)(in.OpenStack),
		Command: (*dcos.CommandProvider)(in.Command), Endpoint: in.Endpoint, CA: in.CA,
	}
	if kinds := providers(&out); len(kinds) == 0 {
		r.refuse(at, "", "it has no provider: give it one of the fields aws, azure, openstack and command")
	} else if len(kinds) > 1 {
		r.refuse(at, "/"+kinds[1], "it has the provider %s already: make a pool for each", kinds[0])
	}
	if u, err := url.Parse(in.Endpoint); in.Endpoint != "" && (err != nil || u.Host == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http") {
		r.refuse(at, "/endpoint", "expected an address like https://cloud.example.com:5000, without a user or password")
	}
	if in.Secret != "" {
		id, err := dcos.ParseSecretID(in.Secret)
		if err != nil { // without the value, which may be the login itself
			r.refuse(at, "/secret", "expected the path of a stored secret, like /cloud/aws: `dcos secret create` stores the login")
		}
		out.Secret = string(id)
	}
	return out
}

// providers returns the fields of a file that stand for the pointers that are set.
func providers(p *dcos.Provider) (out []string) {
	for i, set := range []bool{p.AWS != nil, p.Azure != nil, p.OpenStack != nil, p.Command != nil} {
		if set {
			out = append(out, []string{"aws", "azure", "openstack", "command"}[i])
		}
	}
	return out
}

// ProviderName returns the field under which a file describes a valid provider.
func ProviderName(p *dcos.Provider) string { return strings.Join(providers(p), " ") }

func (r *reader) schedules(d *Draft, in []client.AutoscaleSchedule) {
	if len(in) > dcos.MaxScaleWindows {
		r.refuse(d.at, "/schedules", "got %d, expected at most %d", len(in), dcos.MaxScaleWindows)
		return
	}
	for i, s := range in {
		w := dcos.ScaleWindow{From: s.From, Until: s.Until, Zone: s.Timezone, Min: uint32(s.Min), Max: uint32(s.Max)}
		at := fmt.Sprintf("/schedules/%d", i)
		if _, given := d.at.doc.Lines[d.at.pointer+at+"/max"]; given && w.Max == 0 {
			r.refuse(d.at, at+"/max", "got 0, expected 1 or more: a schedule cannot close a pool")
			continue
		}
		for _, f := range cron.CheckWindow(w, d.Pool.Min, d.Pool.Max) {
			r.refuse(d.at, at+f.Path, "%s", f.Rule)
		}
		d.Pool.Schedules = append(d.Pool.Schedules, w)
	}
}

// nodes checks what the pool's machines are told, and what is said of them.
func (r *reader) nodes(d *Draft) {
	notInAddress := func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && !strings.ContainsRune(".-:[]", c)
	}
	for i, address := range d.Pool.Masters {
		if address == "" || len(address) > dcos.MaxName || strings.ContainsFunc(address, notInAddress) {
			r.refuse(d.at, fmt.Sprintf("/masters/%d", i), "got %.60q, expected ADDRESS or ADDRESS:PORT of a master's peer port", address)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.Pool.Attributes)) {
		if name == "" || name[0] == '@' || name == dcos.AttributeInstanceType {
			r.refuse(d.at, "/attributes", "%.40q cannot be set: dcos gives the nodes %s and the names that begin with @", name, dcos.AttributeInstanceType)
		}
	}
}

// insteadOfSetting says what takes the place of a key that a pool's agents must not be given.
func insteadOfSetting(key string) string {
	switch key {
	case "join":
		return "use the field masters"
	case "token", "token_file":
		return "each machine gets a token of its own"
	case "data_dir", "instance_id":
		return "the installation decides it"
	case "region", "zone", "fault_domain":
		return "use the fields region and zones"
	case "attributes":
		return "use the field attributes"
	}
	return ""
}

// settings checks that an agent would start with the pool's settings.
func (r *reader) settings(d *Draft) {
	var known []string
	for _, k := range config.Keys() {
		if k.ReadBy("agent") {
			known = append(known, k.Name)
		}
	}
	values, bytes := map[string]any{}, 0
	for _, key := range slices.Sorted(maps.Keys(d.Pool.Settings)) {
		bytes += len(key) + len(d.Pool.Settings[key])
		switch value, err := config.Setting(key, d.Pool.Settings[key]); {
		case !slices.Contains(known, key) && input.Nearest(key, known) != "":
			r.refuse(d.at, "/settings", "agents have no key %.40q; did you mean %s?", key, input.Nearest(key, known))
		case !slices.Contains(known, key):
			r.refuse(d.at, "/settings", "agents have no key %.40q: `dcos config reference` lists theirs", key)
		case insteadOfSetting(key) != "":
			r.refuse(d.at, "/settings/"+key, "a pool cannot set it: %s", insteadOfSetting(key))
		case err != nil:
			r.refuse(d.at, "/settings/"+key, "%.200v", err)
		default:
			values[key] = value
		}
	}
	if bytes > MaxSettings {
		r.refuse(d.at, "/settings", "they have over %d KiB, for which user data has no room: put files into the image", MaxSettings>>10)
	}
	var err error
	if d.agent, err = agentConfig(values); err != nil {
		r.refuse(d.at, "/settings", "%.300v", err)
	}
}

func agentConfig(values map[string]any) (config.Config, error) {
	file, err := json.Marshal(values)
	if err != nil {
		return config.Config{}, err
	}
	c, err := config.Load("agent", file, nil, nil)
	if err == nil && c.Resources != "" {
		_, err = resource.Set{}.With(c.Resources)
	}
	return c, err
}
