package sim

import (
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// A run with clouds lasts for hours, since lists lag for minutes and money is counted by the hour.
// Raft's ticks would make that too long, so the log is simulated by what raft promises: entries are
// applied in order, those of a dead leader before the next one begins or never, and a deposed
// leader continues for a while with what it knows. State, scheduler and the cores of pools are real.

// Cloud describes a run of pools against hostile providers. Its length follows from its story.
type Cloud struct {
	// Provider, if set, replaces the rules of the seed by a short story with one pool of that kind,
	// in which no leader dies by chance.
	Provider Provider
	// KillAt, unless it is 0, kills the leader at this step of that story. Outcome.Counts has their
	// number under Steps.
	KillAt int
	// PauseAt is like KillAt, but the leader only stands still until long after it was deposed.
	PauseAt int
}

// Steps is the name under which the steps of all leaders' loops for pools are counted.
const Steps = "event " + leaderStep

const leaderStep = "step of a leader"

// Provider is a kind of simulated provider.
type Provider string

// The kinds of provider.
const (
	Idempotent Provider = "idempotent" // a repeated start returns the same machine, but even one that was listed may not be found
	Forgetful  Provider = "forgetful"  // a repeated start makes another machine
	Group      Provider = "group"      // it keeps a number of machines, and replaces those that end
	Rack       Provider = "rack"       // it switches installed machines on and off
)

// Providers returns all kinds of provider.
func Providers() []Provider { return []Provider{Idempotent, Forgetful, Group, Rack} }

// CloudTable is Table for runs with clouds.
func CloudTable(out io.Writer, counts map[string]int) (never []string) {
	var all []string
	for group, names := range map[string]string{ // the order does not matter
		"fault": "leader killed,leader paused,backup restored,request lost,answer lost,throttled,keys wrong,quota exhausted,zone sold out," +
			"group at its maximum,new machine not found,machine between pages,machine never joins,machine joins late,machine too small," +
			"spot notice,machine vanishes,machine fails,link cut,stray machine,node decommissioned,maximum changed",
		"command": "AskRentals,TryRental,SeeRental,AdoptRental,JoinRental,NoticeRental,LeaveRental,StayRental,ReturnRental,EndRental," +
			"PutTrouble,ClearTrouble,DropPool,StartRebalance,DropVolume,MoveVolumes,ReportSurvey,AddCharges",
		"event": "call list,call start,call grow,call trim,call stop,outcome unknown,volume written",
	} {
		for name := range strings.SplitSeq(names, ",") {
			all = append(all, group+" "+name)
		}
	}
	return printTable(out, counts, all)
}

// hybrid is a cluster with own machines and pools.
type hybrid struct {
	w     *world
	story story
	start dcos.Time

	store   *state.Store
	pending []*proposed // proposed by the leader, in order
	leader  *renter     // nil during an election
	elected []*renter   // also the former ones, which may only be paused
	terms   int

	providers []*provider
	own       []*vm
	disks     map[dcos.NodeID]*volumes
	made      int // numbers machines and boots
	audit     audit
	metered   bool // leaders charge the rent to the work
	over      bool
}

// proposed is a proposal on its way into the log.
type proposed struct {
	cmds []state.Command
	at   dcos.Time
	done func(state.Result)
}

// runCloud runs a seed with clouds in a world that has no masters and agents of its own.
func runCloud(r Run) (out Outcome) {
	w := &world{rng: chance{r.Seed*0x9e3779b97f4a7c15 + 33}, trace: newTrace(r.Trace), counts: map[string]int{}, cover: newCover()}
	defer w.end(&out, r.Seed)
	h := &hybrid{w: w, story: drawStory(&w.rng, r), store: state.New(), disks: map[dcos.NodeID]*volumes{}}
	w.data = newLedger(w)
	h.start, h.audit = h.story.start, newAudit(h)
	h.metered = r.Seed%11 == 0 // not drawn, so that the kept seeds keep their stories
	h.begin()
	for !h.over {
		it := w.q.pop() // the audit always has a next round
		w.now = it.at
		w.trace.event(it.at, it.what, it.who)
		if w.events++; w.events > 20_000+100*int(w.now.Seconds()) {
			w.fail("too many events: something runs in a loop")
		}
		w.do(it)
	}
	return out
}

// time returns the true time of day.
func (h *hybrid) time() dcos.Time { return h.start.Add(h.w.now) }

func (h *hybrid) view() state.View { return h.store.View() }

// apply appends an entry to the log, and tells everybody what has changed.
func (h *hybrid) apply(at dcos.Time, cmds ...state.Command) state.Result {
	data, err := state.EncodeProposal(state.Proposal{Commands: cmds})
	if err != nil {
		h.w.fail("a proposal cannot be encoded: %v", err)
	}
	before := h.view()
	commit, results, err := h.store.Apply(before.Index()+1, state.EncodeEntry(at, data))
	if err != nil {
		h.w.fail("%v", err)
	}
	h.w.cover.commands(cmds)
	h.audit.applied(before, commit, cmds, results[0])
	h.tellAgents(commit)
	if h.leader != nil {
		h.leader.commit(commit)
	}
	return results[0]
}

// flush applies the pending entries up to one of them, unless that was applied or lost before.
func (h *hybrid) flush(last *proposed) {
	for slices.Contains(h.pending, last) {
		e := h.pending[0]
		h.pending = h.pending[1:]
		e.done(h.apply(e.at, e.cmds...))
	}
}

// insist runs f as soon as there is a leader. f writes with h.write.
func (h *hybrid) insist(what string, f func()) {
	if h.leader == nil {
		h.w.after(time.Second, what, 0, func() { h.insist(what, f) })
		return
	}
	f()
}

// write applies commands of users or agents, and returns the first error.
func (h *hybrid) write(cmds ...state.Command) error {
	at := h.time()
	if h.leader != nil {
		at = h.leader.time()
	}
	return h.apply(at, cmds...).Err()
}

// must is write for commands that nothing should refuse.
func (h *hybrid) must(cmds ...state.Command) {
	if err := h.write(cmds...); err != nil {
		h.w.fail("a user is refused: %v", err)
	}
}

// depose ends the leader's term. The next one begins after a pause, with some of what was pending.
func (h *hybrid) depose(pause time.Duration) {
	w := h.w
	h.leader.deposed, h.leader = true, nil
	kept := h.pending[:w.rng.below(len(h.pending)+1)]
	h.pending = nil
	w.after(pause, "election", 0, func() {
		for _, e := range kept {
			h.apply(e.at, e.cmds...)
		}
		h.elect()
	})
}

// restore replaces the state by an earlier one, after all masters have been down for some minutes.
func (h *hybrid) restore(backup *state.Store) {
	w := h.w
	for _, l := range h.elected {
		l.die()
	}
	h.leader, h.pending = nil, nil
	w.count("fault backup restored")
	w.after(4*time.Minute, "restore", 0, func() {
		w.note("a backup from %s is restored", backup.View().Time())
		h.store = backup
		if _, _, err := backup.Apply(dcos.RestoredIndex(h.time()), nil); err != nil { // as package consensus does
			w.fail("%v", err)
		}
		w.data.restored(h.view())
		h.apply(h.view().Time(), h.view().AfterRestore()...)
		h.audit.restored()
		h.elect()
		h.reconnectAll()
	})
}
