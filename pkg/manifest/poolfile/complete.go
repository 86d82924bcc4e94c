package poolfile

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/cron"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/resource"
)

// usablePercent is the part of a machine's memory that its firmware and kernel are expected to leave.
const usablePercent = 95

// completion is a draft on its way to a pool.
type completion struct {
	*Draft
	pool     dcos.Pool
	offer    cloud.Offer
	prices   *dcos.PriceList
	listed   []string // the types whose price is from the list
	remarks  []string // warnings about types
	problems manifest.Problems
}

// Complete returns the pool, with warnings for the user. What the file does not say of a type comes
// from the provider's offer, or else from the price list. The error is of the type manifest.Problems.
func (d *Draft) Complete(offer cloud.Offer, prices *dcos.PriceList) (*dcos.Pool, []string, error) {
	c := completion{Draft: d, pool: d.Pool, offer: offer, prices: prices}
	types := d.types
	if d.Pool.Provider.Grouped() {
		types = c.group()
	}
	c.pool.Types = nil
	for i, t := range types {
		c.addType(fmt.Sprintf("/types/%d", i), t)
	}
	if len(c.problems) > 0 {
		for _, w := range offer.Warnings { // they may name the cause
			c.refuse("", "the provider warns: %s", w)
		}
		return nil, nil, c.problems
	}
	if err := c.pool.Check(); err != nil {
		return nil, nil, manifest.Problems{d.Problem("", "%v", err)}
	}
	return &c.pool, c.warnings(), nil
}

func (c *completion) refuse(field, format string, args ...any) {
	c.problems = append(c.problems, c.Problem(field, format, args...))
}

// group takes from a group what only it decides, and returns its type.
func (c *completion) group() []typeOrName {
	p, o := &c.pool, c.offer
	if o.Max > 0 && int(p.Max) > o.Max {
		c.refuse("/max", "got %d, but the group may have only %d machines: lower max, or raise the group's maximum", p.Max, o.Max)
	}
	if p.Spot && !o.Spot {
		c.refuse("/spot", "the group does not start spot machines: leave this out, or change the group")
	}
	if len(p.Zones) > 0 && len(o.Zones) > 0 && !slices.Equal(slices.Sorted(slices.Values(p.Zones)), slices.Sorted(slices.Values(o.Zones))) {
		c.refuse("/zones", "the group chooses among %s: leave this out", strings.Join(o.Zones, ", "))
	}
	if p.Spot = o.Spot; len(p.Zones) == 0 {
		p.Zones = o.Zones
	}
	switch {
	case len(c.types) == 0 && len(o.Types) == 0:
		c.refuse("/types", "the provider does not tell the group's type of machine: name it")
	case len(c.types) == 0:
		return []typeOrName{{Name: o.Types[0].Name}}
	case len(o.Types) > 0 && named(o.Types, c.types[0].Name).Name == "":
		c.refuse("/types", "the group starts machines of the type %s: name that one, or leave this out", o.Types[0].Name)
		return nil
	}
	return c.types
}

// named returns the type of a name, or an empty one.
func named(all []dcos.MachineType, name string) dcos.MachineType {
	if i := slices.IndexFunc(all, func(t dcos.MachineType) bool { return strings.EqualFold(t.Name, name) }); i >= 0 {
		return all[i]
	}
	return dcos.MachineType{}
}

func (c *completion) addType(at string, t typeOrName) {
	told, listed := named(c.offer.Types, t.Name), named(c.prices.Types, t.Name)
	baseline, burstable := c.baseline(t, told.Size.CPUs, listed.Size.CPUs)
	if c.pool.Provider.DiskGiB() > 0 { // it replaces the disk of the image or flavor
		told.Size.Disk = 0
	}
	full := resource.Set{
		CPUs: cmp.Or(scalar(t.CPUs), baseline, told.Size.CPUs, listed.Size.CPUs),
		Mem:  cmp.Or(resource.Whole(int64(math.Round(t.GiB*1024))), told.Size.Mem, listed.Size.Mem),
		GPUs: cmp.Or(t.GPUs, told.Size.GPUs, listed.Size.GPUs),
		Disk: cmp.Or(resource.Whole(int64(math.Round(t.DiskGiB*1024))), told.Size.Disk),
	}
	out := dcos.MachineType{Name: t.Name, Size: offered(full, &c.agent), Hourly: cmp.Or(told.Hourly, listed.Hourly), Burstable: burstable}
	switch {
	case t.Hourly != nil:
		out.Hourly = micros(*t.Hourly)
	case told.Hourly == 0:
		c.listed = append(c.listed, t.Name)
	}
	switch {
	case full.CPUs == 0 || full.Mem == 0:
		c.refuse(at, "neither the provider nor the price list tells the size of %s: write {name: %[1]s, cpus: 2, memGiB: 8, pricePerHour: 0.1}, with its figures", t.Name)
	case out.Size.CPUs <= 0 || out.Size.Mem <= 0:
		c.refuse(at, "%s has nothing left for tasks after what agents keep for the host: take a larger type, or lower reserve_mem_mb or reserve_cpus in settings", t.Name)
	case t.Hourly == nil && out.Hourly == 0:
		c.refuse(at, "the price of %s is not known: write {name: %[1]s, pricePerHour: 0.1} with its price, or add it to the price list (dcos price set)", t.Name)
	}
	c.pool.Types = append(c.pool.Types, out)
}

// offered returns what the agent of a machine is expected to offer.
func offered(full resource.Set, agent *config.Config) resource.Set {
	out := resource.Set{
		CPUs: full.CPUs - scalar(agent.ReserveCPUs), Mem: full.Mem/100*usablePercent - resource.Whole(int64(agent.ReserveMemMB)), GPUs: full.GPUs,
	}
	out.Disk = full.Disk
	if set, err := out.With(agent.Resources); err == nil {
		out.CPUs, out.Mem, out.GPUs, out.Disk = set.CPUs, set.Mem, set.GPUs, set.Disk
	}
	return out
}

// fullSize returns the size of a machine for which offered returns a size.
func fullSize(offered resource.Set, agent *config.Config) (cpus, gib float64) {
	mem := offered.Mem + resource.Whole(int64(agent.ReserveMemMB))
	return (offered.CPUs + scalar(agent.ReserveCPUs)).Float(), math.Round(mem.Float()*100/usablePercent) / 1024
}

func (c *completion) warnings() (out []string) {
	warn := func(format string, args ...any) { out = append(out, c.at.subject+fmt.Sprintf(format, args...)) }
	p := &c.pool
	for _, w := range slices.Concat(c.offer.Warnings, c.remarks) {
		warn("%s", w)
	}
	if len(c.listed) > 0 && c.PricesFor != "" && p.Region != "" && p.Region != c.PricesFor {
		warn("the price list (dcos price list) gives the price of %s in %s, but the pool is in %s: set pricePerHour to the price there, since limits and bids for spot machines count with it",
			strings.Join(c.listed, ", "), c.PricesFor, p.Region)
	} else if len(c.listed) > 0 {
		warn("the price list (dcos price list) gives the price of %s; if you pay another, set pricePerHour, since limits count with it", strings.Join(c.listed, ", "))
	}
	if command := p.Provider.Command; command != nil && command.Installed && len(p.Settings)+len(p.Masters) > 0 {
		warn("settings and masters do not reach machines that are installed already: configure those themselves")
	}
	for _, w := range p.Schedules {
		for _, text := range append(cron.Warnings(w.From), cron.Warnings(w.Until)...) {
			warn("schedules: %s", text)
		}
	}
	if p.Max == 0 {
		warn("max is 0, so it starts no machine")
	}
	return out
}
