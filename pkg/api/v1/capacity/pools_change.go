package capacity

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/manifest/poolfile"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/state"
)

// poolChange is a write to pools, with its sentences for the user.
type poolChange struct {
	client.PoolChange
	v        state.View
	now      dcos.Time
	dry      bool
	commands []state.Command
	// bounded are the pools whose bounds or limits are set; state.AllPools is one of them.
	bounded []string
}

// changePools makes the change that plan describes, or tries it in a dry run.
func (s *server) changePools(w http.ResponseWriter, r *http.Request, plan func(*poolChange) error) error {
	dry, err := api.DryRun(r)
	if err != nil {
		return err
	}
	var c *poolChange
	_, err = s.State.Checked(r, func(v state.View) error {
		c = &poolChange{v: v, now: max(s.State.Time(), v.Time()), dry: dry}
		if err := plan(c); err != nil {
			return err
		}
		after, res, _ := v.Try(c.now, c.commands...) // one by one, for errors in the user's words
		if res.Err() == nil {
			c.consequences(after)
		}
		return res.Err()
	})
	if err != nil {
		return err
	}
	if dry {
		for _, text := range c.Warnings {
			c.Changes = append(c.Changes, "warning: "+text)
		}
		return endpoint.DryRun(w, c.Changes...)
	}
	cmd := c.commands[0]
	if len(c.commands) > 1 {
		cmd = state.All{Commands: c.commands}
	}
	if _, err := s.State.Propose(r, cmd); err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, c.PoolChange)
	return nil
}

// say adds a sentence. It begins with one verb in a dry run, and with another otherwise.
func (c *poolChange) say(would, did, format string, args ...any) {
	if !c.dry {
		would = did
	}
	c.Changes = append(c.Changes, would+" "+fmt.Sprintf(format, args...))
}

func (c *poolChange) note(format string, args ...any) {
	c.Changes = append(c.Changes, fmt.Sprintf(format, args...))
}

func (c *poolChange) warn(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}

func (c *poolChange) limitWords(l dcos.SpendLimit) string {
	var parts []string
	if l.Hour > 0 {
		parts = append(parts, moneyWords(c.v, l.Hour)+" an hour")
	}
	if l.Month > 0 {
		parts = append(parts, moneyWords(c.v, l.Month)+" a month")
	}
	if parts == nil {
		return "no limit"
	}
	return "at most " + strings.Join(parts, " and ")
}

func (c *poolChange) setLimitForAll(l dcos.SpendLimit) {
	c.commands, c.bounded = append(c.commands, state.SetSpendLimit{Limit: l}), append(c.bounded, state.AllPools)
	if old := c.v.SpendLimit(); old == l {
		c.note("the limit for all pools is unchanged: %s", c.limitWords(l))
	} else {
		c.say("change", "changed", "the limit for all pools from %s to %s", c.limitWords(old), c.limitWords(l))
	}
}

func (c *poolChange) put(p *dcos.Pool) {
	c.commands, c.bounded = append(c.commands, state.PutPool{Pool: *p}), append(c.bounded, p.Name)
	old, had := c.v.Pool(p.Name)
	if !had {
		var types []string
		for _, t := range p.Types {
			types = append(types, t.Name+" at "+moneyWords(c.v, t.Hourly))
		}
		c.say("add", "added", "pool %s: %d to %s from %s, %s; an hour costs: %s", p.Name, p.Min, english.Count(int(p.Max), "machine"), p.Source(), c.limitWords(p.Limit), english.First(8, types))
		if p.Provider.Grouped() {
			c.note("its machines can join only with the user data that `dcos pool user-data %s` prints: put that into the group", p.Name)
		}
		return
	}
	var fields []string
	for _, f := range apply.Between(poolfile.Definition(old), poolfile.Definition(p)) {
		fields = append(fields, fmt.Sprintf("%s from %.100s to %.100s", f.Path, cmp.Or(string(f.From), "nothing"), cmp.Or(string(f.To), "nothing")))
	}
	switch {
	case len(fields) > 0:
		c.say("change", "changed", "pool %s: %s", p.Name, strings.Join(fields, ", "))
	case !old.Removing:
		c.note("pool %s is unchanged", p.Name)
	}
	if old.Removing {
		c.say("call off", "called off", "the removal of pool %s", p.Name)
	}
	differs := !maps.Equal(old.Settings, p.Settings) || !slices.Equal(old.Masters, p.Masters)
	if differs && p.Provider.Grouped() {
		c.warn("pool %s: put the new `dcos pool user-data %[1]s` into the group", p.Name)
	}
	differs = differs || !reflect.DeepEqual(old.Provider, p.Provider) || !reflect.DeepEqual(old.Types, p.Types) || !slices.Equal(old.Zones, p.Zones)
	if differs && c.v.Machines(p.Name) > 0 {
		c.note("the machines that pool %s has stay as they were started, and keep their prices; `dcos pool return MACHINE` replaces one", p.Name)
	}
}

// consequences says what the new bounds and limits do to the machines, and what they rule out.
func (c *poolChange) consequences(after state.View) {
	for _, name := range c.bounded {
		purse, of, said := after.Purse(name, c.now), "all pools", len(c.Changes)
		if p, ok := after.Pool(name); ok {
			of = "pool " + name
			c.limitedBy(after, p)
		}
		if out := purse.RunsOut(); out != 0 && out <= c.now.Add(dcos.ReturnReserve) {
			c.note("the monthly budget for %s is used up: %s drained and returned now", of, machinesAre(after.Machines(name)))
		} else if purse.Excess() > 0 {
			c.note("the machines of %s cost %s an hour more than the limit: some are drained and returned now", of, moneyWords(after, purse.Excess()))
		} else if _, end := dcos.MonthOf(c.now); out != 0 && out < end {
			c.warn("with the current machines, the monthly budget for %s lasts until %s", of, out)
		}
		if held := HoldingData(after, name); len(c.Changes) > said && len(held) > 0 {
			c.warn("machines that hold data are never returned, and keep costing money: %s", english.First(8, held))
		}
	}
}

func machinesAre(n int) string {
	return english.Count(n, "machine") + english.Plural(n, " is", " are")
}

// limitedBy says what a pool's maximum returns, and warns of limits that contradict its bounds.
func (c *poolChange) limitedBy(after state.View, p *dcos.Pool) {
	bounds, staying := scheduler.PoolBounds(p, c.now), 0
	for r := range after.RentalsOf(p.Name) {
		if !r.Going() {
			staying++
		}
	}
	if over := staying - int(bounds.Max); over > 0 {
		c.note("pool %s has %d, so %s drained and returned; work that fits nowhere else is stopped", p.Name, staying, machinesAre(over))
	}
	least, all := cheapest(p)*int64(bounds.Min), after.SpendLimit()
	above := func(l dcos.SpendLimit) bool {
		return l.Hour > 0 && least > l.Hour || l.Month > 0 && least/1000*cost.HoursPerMonth > l.Month/1000
	}
	switch lack := LackOfMoney(after, p, c.now).String(); {
	case lack != "" && after.Machines(p.Name) == 0:
		c.warn("pool %s: %s", p.Name, lack)
	case above(p.Limit) || above(all):
		c.warn("pool %s: its minimum of %s costs %s an hour, which the limits do not allow all month; the limits win", p.Name, english.Count(int(bounds.Min), "machine"), moneyWords(after, least))
	}
}

// HoldingData returns the host names of a pool's machines that hold data.
func HoldingData(v state.View, pool string) (names []string) {
	for r := range v.RentalsOf(pool) {
		if n, ok := v.NodeOfRental(r); ok && v.KeepsData(n.ID) {
			names = append(names, n.Hostname)
		}
	}
	return names
}

// load describes some machines with what runs on them.
func (c *poolChange) load(rentals ...*dcos.Rental) string {
	var names []string
	tasks := 0
	for _, r := range rentals {
		names = append(names, cmp.Or(r.Instance, r.ID))
		for range c.v.TasksOn(r.Node) {
			tasks++
		}
	}
	return fmt.Sprintf("%s (%s) with %s", english.Count(len(names), "machine"), english.First(8, names), english.Count(tasks, "task"))
}

func (s *server) removePool(w http.ResponseWriter, r *http.Request) error {
	forget, err := api.Flag(r.URL.Query(), "forget", false)
	if err != nil {
		return err
	}
	return s.changePools(w, r, func(c *poolChange) error {
		p, err := findPool(c.v, r.PathValue("name"))
		if err != nil {
			return err
		}
		c.commands = append(c.commands, state.RemovePool{Name: p.Name, Forget: forget})
		switch rentals := slices.Collect(c.v.RentalsOf(p.Name)); {
		case forget && len(rentals) > 0:
			c.say("forget", "forgot", "pool %s and %s; their nodes count as your own", p.Name, c.load(rentals...))
			c.warn("the machines keep costing money until you end them at %s", p.Source())
		case forget:
			c.say("forget", "forgot", "pool %s, without asking its provider whether a machine is left", p.Name)
		case len(rentals) > 0:
			c.say("remove", "removing", "pool %s: %s %s drained and returned first; work that fits nowhere else is stopped", p.Name, c.load(rentals...), english.Plural(len(rentals), "is", "are"))
		default:
			c.say("remove", "removing", "pool %s, which has no machines", p.Name)
		}
		return nil
	})
}

func (s *server) returnMachine(w http.ResponseWriter, r *http.Request) error {
	why := "returned by " + api.PrincipalOf(r.Context()).ID
	return s.changePools(w, r, func(c *poolChange) error {
		p, err := findPool(c.v, r.PathValue("name"))
		if err != nil {
			return err
		}
		m, ok := c.v.Rental(r.PathValue("id"))
		switch {
		case !ok || m.Pool != p.Name:
			return fmt.Errorf("machine %.40q of pool %s: %w; `dcos pool list` shows the machines", r.PathValue("id"), p.Name, dcos.ErrNotFound)
		case m.Phase == dcos.RentalReturning:
			return fmt.Errorf("%w: machine %s is being returned already", dcos.ErrConflict, m.ID)
		case m.Coming():
			c.commands = append(c.commands, state.ReturnRental{ID: m.ID, Why: why})
			c.say("return", "returning", "machine %s of pool %s, which has not joined yet", m.ID, p.Name)
			return nil
		}
		c.commands = append(c.commands, state.LeaveRental{ID: m.ID, Why: why})
		c.say("drain and return", "draining and returning", "%s of pool %s; `dcos node drain %s --undo` keeps it", c.load(m), p.Name, m.Node)
		if lack := LackOfMoney(c.v, p, c.now).String(); lack != "" || c.v.Machines(p.Name) >= int(scheduler.PoolBounds(p, c.now).Max) {
			c.warn("pool %s can start no other machine before this one is gone; if the work fits nowhere else, `dcos node drain %s --deadline 1m` stops it", p.Name, m.Node)
		}
		return nil
	})
}

// setSpendLimit sets the limit of the pool that the request names, or else that for all.
func (s *server) setSpendLimit(w http.ResponseWriter, r *http.Request) error {
	var in client.SpendLimit
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	limit, err := poolfile.Limit(in)
	if err != nil {
		return err
	}
	return s.changePools(w, r, func(c *poolChange) error {
		if r.PathValue("name") == "" {
			c.setLimitForAll(limit)
			return nil
		}
		old, err := findPool(c.v, r.PathValue("name"))
		if err != nil {
			return err
		}
		if old.Removing {
			return fmt.Errorf("%w: pool %s is being removed; `dcos pool add` calls that off", dcos.ErrConflict, old.Name)
		}
		p := *old
		p.Limit = limit
		c.put(&p)
		return nil
	})
}
