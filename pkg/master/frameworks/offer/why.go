package offer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
)

// maxExplained is how many roles of a framework Why goes through.
const maxExplained = 10

// Why says in sentences why a connected framework is not offered more, and what it does
// with its offers. The most important one is first. It changes nothing that a framework
// could notice.
func (c *Core) Why(now dcos.Time, id dcos.FrameworkID) []string {
	f, ok := c.frameworks[id]
	if !ok {
		return nil
	}
	c.now = max(c.now, now)
	var out []string
	switch {
	case f.withheld != "":
		out = append(out, f.withheld)
	case len(f.members) == 0:
		out = append(out, "it gets no offers, because it has no roles")
	case len(c.nodes) == 0:
		out = append(out, "it gets no offers, because the cluster has no nodes")
	}
	out = append(out, c.holding(f)...)
	for _, m := range f.members[:min(len(f.members), maxExplained)] {
		for _, s := range c.explain(m) {
			if len(f.members) > 1 {
				s = fmt.Sprintf("in role %s, %s", m.role, s)
			}
			out = append(out, s)
		}
	}
	if more := len(f.members) - maxExplained; more > 0 {
		out = append(out, fmt.Sprintf("it has %s, which are not shown", english.Count(more, "more role")))
	}
	return append(out, c.history(f)...)
}

// holding describes the outstanding offers of a framework.
func (c *Core) holding(f *framework) []string {
	offers := f.outstanding()
	if len(offers) == 0 {
		return nil
	}
	var sum resource.Set
	for _, o := range offers {
		sum = added(sum, o.what.amounts(), 1)
	}
	out := []string{fmt.Sprintf("it has not answered %s of %s; the oldest is %s old, and is rescinded when it is %s old",
		english.Count(len(offers), "offer"), words(sum), span(c.now.Sub(offers[0].Made)), span(c.opt.Timeout))}
	if c.full(f) {
		out = append(out, "it gets no more offers until it answers some of these")
	}
	return out
}

// explain describes the habits of a member, and what keeps nodes from it.
func (c *Core) explain(m *member) []string {
	if m.suppressed {
		return []string{"it gets no offers, because it has suppressed them; it must call REVIVE when it has work"}
	}
	var out []string
	switch m.mood(c.now) {
	case sits:
		out = append(out, "it sits on its offers, so others are offered the same resources and may take them first")
	case declines:
		out = append(out, fmt.Sprintf("it has declined its last %d offers, so those who use theirs go first; if it has work, its own log says what the offers lack", m.declines))
	case keen, asking:
	}
	if m.f.withheld != "" {
		return out
	}
	var found [obstacles]finding
	for _, n := range c.slots {
		if n != nil && n.row != nil {
			o, until := c.diagnose(m, n)
			found[o].add(n, until)
		}
	}
	order := make([]obstacle, 0, obstacles)
	for o := range obstacles {
		if found[o].nodes > 0 && o != offered {
			order = append(order, o)
		}
	}
	slices.SortStableFunc(order, func(a, b obstacle) int { return cmp.Compare(found[b].nodes, found[a].nodes) })
	for _, o := range order {
		out = append(out, c.sentence(m, o, &found[o]))
	}
	return out
}

// finding counts the nodes with one obstacle.
type finding struct {
	nodes int
	first *node
	until dcos.Time // the earliest end of a refusal
}

func (f *finding) add(n *node, until dcos.Time) {
	if f.nodes++; f.first == nil {
		f.first = n
	}
	f.until = dcos.Earlier(f.until, until)
}

// diagnose is examine, but tells apart the reasons for which too little is available.
func (c *Core) diagnose(m *member, n *node) (o obstacle, until dcos.Time) {
	what, v := c.examine(m, n)
	switch {
	case v.obstacle == refused:
		return refused, m.refuses(n, what, c.now)
	case v.obstacle.lasting():
		return v.obstacle, 0
	case v.own > 0:
		return offered, 0
	case v.obstacle != tooSmall:
		return v.obstacle, 0
	case m.content(c.usablePart(m, n.stock)):
		return othersFirst, 0
	case m.content(n.stock.guaranteed()):
		return reservedForOthers, 0
	case slices.EqualFunc(m.minimum, defaultMinimum, resource.Set.Equal) || n.stock.guaranteed().isZero():
		return busy, 0
	}
	return tooSmall, 0
}

func (c *Core) sentence(m *member, o obstacle, f *finding) string {
	nodes := f.first.row.Hostname
	if f.nodes > 1 {
		nodes += " and " + english.Count(f.nodes-1, "more node")
	}
	because := func(format string, args ...any) string {
		return "it gets no offers of " + nodes + ": " + fmt.Sprintf(format, args...)
	}
	switch o {
	case notActive:
		return because("the agent is not connected")
	case drained:
		if placement.Reboots(f.first.row) {
			return because("being rebooted (dcos node reboot --status)")
		}
		return because("being drained (dcos node drain NODE --undo)")
	case deactivated:
		return because("deactivated by an operator (REACTIVATE_AGENT ends that)")
	case tooOld:
		return because("the agent is too old for frameworks (dcos upgrade)")
	case spot:
		return because("spot machines may be taken back at any time, and frameworks have no way to allow that")
	case hasGPUs:
		return because("nodes with GPUs need the capability GPU_RESOURCES")
	case otherRegion:
		return because("nodes outside the masters' region %s need the capability REGION_AWARE", c.opt.Region)
	case constrained:
		return because("excluded by its own offer constraints")
	case busy:
		if m.f.Capabilities.Has(dcos.CapRevocableResources) {
			return because("nothing is free there, and nothing is idle enough to be lent")
		}
		return because("nothing is free there")
	case reservedForOthers:
		return because("what is free there is reserved for other roles, or in a way that its capabilities do not cover")
	case othersFirst:
		return because("others have a head start of a moment there, and it is next if they leave something")
	case quotaUsed:
		return because("%s", c.quotaWords(m))
	case tooSmall:
		return because("less is free there than its min_allocatable_resources (%s)", minimumWords(m.minimum))
	case refused:
		return because("it has refused what is free there, for another %s at least; REVIVE ends that", span(f.until.Sub(c.now)))
	case none, offered, obstacles:
	}
	return "it is about to be offered " + nodes
}

// quotaWords says which limit or guarantee keeps resources from a member.
func (c *Core) quotaWords(m *member) string {
	need := resource.Set{CPUs: leastCPUs, Mem: leastMem}
	if len(m.minimum) > 0 {
		need = added(need, m.minimum[0].Excess(need), 1)
	}
	if n, why := share.New(c.view).Role(m.role).Fit(need); n == 0 {
		return why.Words() + "; " + why.Help()
	}
	return fmt.Sprintf("all that limits and guarantees leave for role %s is on offer already", m.role)
}

// history describes the races that a framework has lost, and the nodes that it should leave.
func (c *Core) history(f *framework) []string {
	var out []string
	if n := int(f.stats.Lost); n > 0 {
		out = append(out, fmt.Sprintf("it has lost %s for resources that others were offered too, the last one %s ago to %s",
			english.Count(n, "race"), span(c.now.Sub(f.lostAt)), f.lastLoss))
	}
	if n := int(f.stats.TimedOut); n > 0 {
		out = append(out, fmt.Sprintf("it has let %s expire", english.Count(n, "offer")))
	}
	if asked := c.Inverses(f.ID); len(asked) > 0 {
		first, answer := asked[0], "has not answered"
		if first.Answered != 0 {
			answer = map[bool]string{true: "has agreed", false: "has declined"}[first.Accepted]
		}
		s := fmt.Sprintf("it was asked to leave %s, and %s", c.nodes[first.Node].row.Hostname, answer)
		if len(asked) > 1 {
			s += "; it was also asked to leave " + english.Count(len(asked)-1, "more node")
		}
		out = append(out, s)
	}
	return out
}

// span rounds a duration up to whole seconds.
func span(d time.Duration) time.Duration { return (d + time.Second - 1).Truncate(time.Second) }

// words returns amounts for a sentence: "2 cpus, 512 MiB of memory".
func words(s resource.Set) string {
	var parts []string
	for _, p := range []struct {
		amount resource.Scalar
		unit   string
	}{{s.CPUs, "cpus"}, {s.Mem, "MiB of memory"}, {s.Disk, "MiB of disk"}, {resource.Whole(s.GPUs), "gpus"}} {
		if p.amount > 0 {
			parts = append(parts, p.amount.String()+" "+p.unit)
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "ports")
}

func minimumWords(minimum []resource.Set) string {
	var parts []string
	for _, s := range minimum[:min(len(minimum), 3)] {
		parts = append(parts, words(s))
	}
	return strings.Join(parts, ", or ")
}
