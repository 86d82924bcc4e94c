// Package reboot decides when each machine of a rolling reboot takes its turn.
//
// All progress is in the state, so any leader continues it. A machine is rebooted once, when it has
// no tasks and the masters and edges can do without it. None begins while another is overdue. The
// package moves no task itself: drains do, within the limits of apps and services.
package reboot

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	defaultTimeout = 30 * time.Minute
	// One machine in defaultShare may take its turn at a time.
	defaultShare = 20
	maxParallel  = 500
	maxSeconds   = 7 * 24 * 3600
	maxNamed     = 10
)

// Request is what an operator asks for; client.RebootRequest explains its fields.
type Request struct {
	Machines                                  []string
	All                                       bool
	Parallel, TimeoutSeconds, DeadlineSeconds int
	AllowDowntime                             bool
}

// Plan returns the command that begins a reboot, and what it does in words.
func Plan(v state.View, r Request) (c state.StartReboot, would []string, err error) {
	switch {
	case r.All == (len(r.Machines) > 0):
		return c, nil, fmt.Errorf("%w: name either some machines or all", dcos.ErrInvalid)
	case r.Parallel < 0 || r.Parallel > maxParallel:
		return c, nil, fmt.Errorf("%w: parallel: got %d, expected 1 to %d", dcos.ErrInvalid, r.Parallel, maxParallel)
	case min(r.TimeoutSeconds, r.DeadlineSeconds) < 0 || max(r.TimeoutSeconds, r.DeadlineSeconds) > maxSeconds:
		return c, nil, fmt.Errorf("%w: expected a timeout and a deadline of up to a week", dcos.ErrInvalid)
	case r.DeadlineSeconds > 0 && !r.AllowDowntime:
		return c, nil, fmt.Errorf("%w: a deadline stops tasks whatever their minimum: add --allow-downtime", dcos.ErrInvalid)
	}
	if err := v.CheckLevel(c); err != nil {
		return c, nil, err
	}
	all := members(v)
	if c.Machines, err = choose(v, all, r); err != nil {
		return c, nil, err
	}
	c.Rules = state.RebootRules{
		Parallel: cmp.Or(r.Parallel, min(max(1, len(all)/defaultShare), maxParallel)), AllowDowntime: r.AllowDowntime,
		TimeoutMillis: cmp.Or(int64(r.TimeoutSeconds)*1000, defaultTimeout.Milliseconds()), DeadlineMillis: int64(r.DeadlineSeconds) * 1000,
	}
	var names, losses []string
	s := newSurvey(v, Seen{})
	for _, id := range c.Machines {
		name, _ := v.MemberName(id)
		names = append(names, name)
		for _, loss := range s.downtime(id) {
			losses = append(losses, name+" "+loss)
		}
	}
	if len(losses) > 0 && !r.AllowDowntime {
		return c, nil, fmt.Errorf("%w: the reboot would cause downtime: %s. Leave those machines out, or add --allow-downtime", dcos.ErrConflict, some(losses, "; "))
	}
	would = []string{fmt.Sprintf("drain and reboot %s, at most %d at a time", some(names, ", "), c.Rules.Parallel)}
	for _, loss := range losses {
		would = append(would, "cause downtime: "+loss)
	}
	if r.All && len(names) < len(all) {
		would = append(would, "leave out the machines of pools")
	}
	return c, would, nil
}

func some(all []string, between string) string {
	if slices.Sort(all); len(all) > maxNamed {
		all = append(slices.Clone(all[:maxNamed]), fmt.Sprintf("and %d more", len(all)-maxNamed))
	}
	return strings.Join(all, between)
}

// members returns all machines, each with the words that name it.
func members(v state.View) map[state.Member][]string {
	all := map[state.Member][]string{}
	for n := range v.Nodes() {
		all[state.Member{Node: n.ID}] = []string{string(n.ID), n.Hostname, n.IP}
	}
	for m := range v.Masters() {
		id, agent := state.Member{Master: m.ID}, state.Member{Node: m.Node}
		names := append(all[agent], id.String(), m.Name)
		if at, err := netip.ParseAddrPort(m.Peer); err == nil {
			names = append(names, at.Addr().String())
		}
		if all[agent] != nil {
			id.Node = m.Node
		}
		delete(all, agent)
		all[id] = names
	}
	return all
}

func choose(v state.View, all map[state.Member][]string, r Request) ([]state.Member, error) {
	rented := func(id state.Member) bool { n, ok := v.Node(id.Node); return ok && n.Rented != nil }
	chosen, called := map[state.Member]bool{}, map[string][]state.Member{}
	for id, names := range all {
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			called[name] = append(called[name], id)
		}
		if r.All && !rented(id) {
			chosen[id] = true
		}
	}
	for id := range all { // a host name cannot hide an id
		called[id.String()] = []state.Member{id}
	}
	for _, name := range r.Machines {
		switch found := called[name]; {
		case len(found) == 0 || name == "":
			return nil, fmt.Errorf("%w: machine %.80q: see `dcos node list`", dcos.ErrNotFound, name)
		case len(found) > 1:
			return nil, fmt.Errorf("%w: %.80q stands for %d machines: give the id of one", dcos.ErrInvalid, name, len(found))
		case rented(found[0]):
			return nil, fmt.Errorf("%w: %.80s belongs to a pool: replace it with `dcos pool return`", dcos.ErrInvalid, name)
		default:
			chosen[found[0]] = true
		}
	}
	return slices.SortedFunc(maps.Keys(chosen), func(a, b state.Member) int { return cmp.Compare(a.String(), b.String()) }), nil
}
