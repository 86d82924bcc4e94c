package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/reboot"
	"github.com/dcos-go/dcos/pkg/state"
)

// rebootTime is added to the phase without faults: each machine may use up its timeout.
const rebootTime = 5 * time.Minute

// rebootEvents are the names of what must happen to rolling reboots.
var rebootEvents = []string{"agent rebooted in turn", "master rebooted in turn", "reboots side by side", "reboot overdue", "reboot taken over", "machine shut down"}

func (r *rules) rollsReboots() {
	r.onlyApps(rebootTime)
	r.reboots, r.faults = true, append(r.faults, shutdownFault)
}

// shutdownFault is a reboot that nobody has told the cluster about.
var shutdownFault = fault{"plain reboot", func(w *world) bool {
	m := w.aMachine()
	if m.up {
		m.after(0, "shut down", func() { m.step(agent.ShutDown{Limit: w.rng.between(4*time.Second, time.Minute)}) })
	}
	return m.up
}}

// switchOff ends a shutdown, which must have left no task running.
func (m *machine) switchOff() {
	for _, id := range slices.Sorted(maps.Keys(m.tasks)) {
		if m.tasks[id].alive {
			m.w.fail("machine %s has shut down under task %s", m.addr(), id)
		}
	}
	m.w.count("machine shut down")
	m.powerLoss()
}

// rollReboots has an operator begin round after round and cancel a few, until the faults end.
func (c *client) rollReboots() {
	w := c.w
	if !w.rules.reboots || w.now > w.length-w.rules.calm-quiet {
		return
	}
	w.after(w.rng.between(5*time.Second, 15*time.Second), "user reboots", 0, func() {
		ask := reboot.Request{All: true, Parallel: 1 + w.rng.below(3), TimeoutSeconds: 15 + w.rng.below(25), AllowDowntime: w.rng.one(2)}
		if ask.AllowDowntime {
			ask.DeadlineSeconds = 10 * w.rng.below(2)
		}
		if m := c.any(); w.rng.one(30) {
			c.send(state.CancelReboot{}, func(state.Item, error) {})
		} else if m.up {
			if cmd, _, err := reboot.Plan(m.store.View(), ask); err == nil {
				c.send(cmd, func(state.Item, error) {})
			}
		}
		c.rollReboots()
	})
}

// booted returns the process of a machine, its boot, and what reboots it. A removed master has none.
func (w *world) booted(id state.Member) (p *process, boot string, restart func()) {
	if id.Node != "" {
		m := w.machineOf(id.Node)
		return &m.process, m.config().Node.Boot, m.powerLoss
	}
	if m := w.member(id.Master); m != nil {
		return &m.process, fmt.Sprint("boot-", m.boot), m.powerLoss
	}
	return nil, "", nil
}

// orderReboot answers as a machine does. One that is killed before it goes down forgets the order.
func (m *master) orderReboot(v state.View, o reboot.Order) reboot.Answer {
	w := m.w
	p, boot, restart := w.booted(o.To)
	switch {
	case !m.reaches(p):
		return reboot.Answer{}
	case o.Check && w.bad(5):
		return reboot.Answer{Boot: boot, Refusal: "it may not reboot"}
	case o.Boot == boot:
		w.check.toldToReboot(v, o.To, boot)
		p.after(w.rng.between(0, 3*time.Second), "reboot", restart)
	case w.check.round.told[o.To] != boot:
		delete(w.check.round.away, o.To)
	}
	return reboot.Answer{Boot: boot}
}

// round is what the machines have seen of a rolling reboot.
type round struct {
	started dcos.Time
	told    map[state.Member]string // the boot that each was told to end
	away    map[state.Member]bool   // those that have not answered from another boot since
}

// toldToReboot checks an order that a machine is about to obey.
func (c *checker) toldToReboot(v state.View, id state.Member, boot string) {
	w := c.w
	r, _ := v.Reboot()
	if c.round.started != r.StartedAt {
		c.round = round{r.StartedAt, map[state.Member]string{}, map[state.Member]bool{}}
	}
	for k := range v.TasksOn(id.Node) {
		w.fail("machine %s is told to reboot under task %s", id, k.ID)
	}
	if was, again := c.round.told[id]; was == boot {
		return
	} else if again {
		w.fail("machine %s is rebooted twice in one round: in %s and in %s", id, was, boot)
	}
	w.note("machine %s is told to end %s", id, boot)
	maps.DeleteFunc(c.round.away, func(o state.Member, _ bool) bool { _, member := v.MemberName(o); return !member })
	for o := range c.round.away {
		if w.count("reboots side by side"); o.Master != 0 && id.Master != 0 {
			w.fail("master %d is rebooted before master %d is back", id.Master, o.Master)
		}
	}
	if c.round.told[id], c.round.away[id] = boot, true; len(c.round.away) > r.Rules.Parallel {
		w.fail("%d machines reboot at once, but only %d may", len(c.round.away), r.Rules.Parallel)
	}
	if id.Master != 0 {
		w.count("master rebooted in turn")
	} else {
		w.count("agent rebooted in turn")
	}
}

// rebootRow checks that a machine counts as back only in another boot.
func (c *checker) rebootRow(ch *state.Change) {
	m, _ := ch.New.(*state.RebootMachine)
	if m == nil {
		return
	}
	if c.w.note("state: the reboot of %s is %s %s", m.Name, m.Phase, m.Why); m.Overdue {
		c.w.count("reboot overdue")
	}
	if _, boot, _ := c.w.booted(m.ID); m.Phase == state.RebootRecovering && boot == m.Boot {
		c.w.fail("machine %s counts as back, but is still in %s", m.Name, boot)
	}
}

// rebootUnrest names what is left of a rolling reboot.
func rebootUnrest(v state.View) string {
	for m := range v.RebootMachines() {
		if m.Busy() {
			return fmt.Sprintf("the reboot of %s is %s: %s", m.Name, m.Phase, m.Why)
		}
	}
	if r, ok := v.Reboot(); ok && r.Left != 0 {
		return fmt.Sprintf("%d machines are left to reboot", r.Left)
	}
	for n := range v.Nodes() {
		if n.ShutsDown() || n.Drain != nil && n.Drain.Why == state.DrainToReboot {
			return fmt.Sprintf("the reboot has left %s drained", n.Hostname)
		}
	}
	return ""
}
