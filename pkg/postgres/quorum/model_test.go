package quorum

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/postgres/wal"
	"github.com/dcos-go/dcos/pkg/sim/seedtest"
	"github.com/dcos-go/dcos/pkg/sim/sizetest"
)

const patience = 10 * time.Second

// machine is a supervisor with a model of PostgreSQL. A record is the term in which it was written.
type machine struct {
	node     *Node // nil while it is off
	stored   State
	shown    Status
	pending  Action
	seen     [5]*Peer
	frozen   bool
	leaving  bool
	wish     Wish
	converts bool // at its next promotion

	log              []uint32
	layout           Layout
	lineage          wal.Lineage
	writes, receives uint32 // the term in which the server does so, or 0
	waitsFor         Voters
	confirmed        map[Member]wal.LSN
}

type world struct {
	*rand.Rand
	bug       string
	now       time.Time
	all       [5]*machine
	cut       [5][5]bool
	committed []uint32
	promoted  map[uint32]bool
	err       error
}

func (w *world) primaryOf(i int, term uint32) *machine {
	for j, p := range w.all {
		if term != 0 && p.writes == term && !p.frozen && !w.cut[i][j] {
			return p
		}
	}
	return nil
}

func (w *world) act(i int, m *machine) (r Result) {
	switch a := m.pending; a.Verb {
	case Detach:
		if m.writes = 0; w.bug != "a voter goes on receiving" {
			m.receives = 0
		}
		if m.stored.Data != None {
			r.End, r.Layout = m.lineage.At(wal.LSN(len(m.log))), m.layout
		}
	case Clone, Rewind:
		p := w.primaryOf(i, a.Primary.Term)
		m.log, m.receives = nil, 0
		if r.Failed = p == nil; p != nil {
			m.log, m.lineage = slices.Clone(p.log[:1+w.IntN(len(p.log))]), p.lineage
			if a.Verb == Clone {
				m.layout = p.layout
			}
		}
	case Swap:
		p := w.primaryOf(i, a.Primary.Term)
		if r.Failed = p == nil; p != nil {
			m.log, m.lineage, m.layout = slices.Clone(p.log), p.lineage, p.layout
		}
	case Yield:
		for j, o := range w.all {
			if w.primaryOf(j, o.receives) == m && !o.frozen {
				o.log = slices.Clone(m.log)
			}
		}
		m.writes = 0
	case Follow:
		m.receives, m.lineage = a.Primary.Term, a.Primary.Lineage
	case Promote:
		term := m.stored.Term
		if w.promoted[term] {
			w.err = fmt.Errorf("two primaries in term %d", term)
		}
		end := m.lineage.At(wal.LSN(len(m.log)))
		m.lineage = append(m.lineage.UpTo(end.Timeline), wal.Position{Timeline: term, LSN: end.LSN})
		w.promoted[term], m.writes, m.receives, m.confirmed = true, term, 0, map[Member]wal.LSN{}
		m.log, m.waitsFor, r.Lineage = append(m.log, term), m.stored.Voters, m.lineage
		if m.converts {
			m.layout, m.converts = Layout{Major: 17 + w.IntN(2), System: fmt.Sprint(term)}, false
		}
		r.Layout = m.layout
	case Require:
		if w.bug != "commits wait for the old voters" {
			m.waitsFor = m.stored.Voters
		}
	case Wait:
	}
	return r
}

func (w *world) keep(i int, m *machine) {
	if m.pending.Verb != Wait {
		m.node.Done(w.now, m.pending, w.act(i, m))
		m.pending = Action{}
		return
	}
	var peers []Peer
	for j, o := range w.all {
		if j != i && w.IntN(3) > 0 { // otherwise the old status stays
			if m.seen[j] = nil; o.node != nil && !o.frozen && !w.cut[i][j] {
				m.seen[j] = &Peer{o.shown, o.writes != 0}
			}
		}
		if m.seen[j] != nil {
			peers = append(peers, *m.seen[j])
		}
	}
	m.node.Leaving, m.node.Wish = m.leaving, m.wish
	switch w.bug {
	case "a copy forgets the position":
		m.node.Floor = wal.Position{}
	case "a conversion goes unnoticed":
		m.node.Layout = Layout{}
	case "voters change without waiting":
		m.node.Settled = true
	}
	runs := m.writes+m.receives != 0
	m.pending = m.node.Step(w.now, Server{
		Running: runs, Answers: runs, Streaming: w.primaryOf(i, m.receives) != nil, Flushed: wal.LSN(len(m.log)), Standbys: m.confirmed,
	}, peers)
	m.stored, m.shown = m.node.State, m.node.Status
	if m.shown.Role == Primary {
		w.commit(m, int(m.shown.Committed)) // what goes into the archive
	}
}

func (w *world) commit(m *machine, n int) {
	if !agree(m.log[:n], w.committed) {
		w.err = fmt.Errorf("a commit of term %d contradicts another", m.writes)
	} else if n > len(w.committed) {
		w.committed = append(w.committed, m.log[len(w.committed):n]...)
	}
}

func agree(a, b []uint32) bool {
	n := min(len(a), len(b))
	return slices.Equal(a[:n], b[:n])
}

func (w *world) serve(i int, m *machine) {
	if p := w.primaryOf(i, m.receives); p != nil {
		if len(m.log) > len(p.log) || !agree(m.log, p.log) || m.layout != p.layout {
			w.err = fmt.Errorf("%s follows a log that is not its own", m.stored.Self)
			return
		}
		m.log = append(m.log, p.log[len(m.log):][:w.IntN(len(p.log)-len(m.log)+1)]...)
		p.confirmed[m.stored.Self] = wal.LSN(len(m.log))
	}
	if m.writes == 0 {
		return
	}
	m.log = append(m.log, m.writes)
	for n := len(m.log); m.log[n-1] == m.writes; n-- {
		if m.waitsFor.Most(func(v Member) bool { return v == m.stored.Self || m.confirmed[v] >= wal.LSN(n) }) {
			w.commit(m, n)
			return
		}
	}
}

func (w *world) tick() {
	w.now = w.now.Add(100 * time.Millisecond)
	i := w.IntN(len(w.all))
	switch m := w.all[i]; {
	case m.node == nil || m.frozen:
	case w.IntN(3) > 0:
		w.keep(i, m)
	default:
		w.serve(i, m)
	}
}

func (w *world) heal() {
	w.cut = [5][5]bool{}
	for _, m := range w.all {
		if m.frozen = false; m.node == nil {
			m.node = New(m.stored, patience)
			m.shown = m.node.Status
		}
	}
}

func (w *world) fault(loseDisks bool) {
	i := w.IntN(len(w.all))
	if p := slices.IndexFunc(w.all[:], func(m *machine) bool { return m.writes != 0 }); p >= 0 && w.IntN(3) == 0 {
		i = p
	}
	switch m := w.all[i]; w.IntN(10) {
	case 0:
		m.node, m.writes, m.receives, m.pending = nil, 0, 0, Action{}
	case 1:
		m.frozen = true
	case 2:
		w.cut[w.IntN(len(w.all))][i] = true
	case 3:
		side := w.Uint32()
		for a := range w.all {
			for b := range w.all {
				w.cut[a][b] = side>>a&1 != side>>b&1
			}
		}
	case 4:
		m.leaving = !m.leaving
	case 5:
		w.now = w.now.Add(patience)
	case 6:
		if loseDisks {
			w.all[i] = &machine{stored: State{Self: Member(fmt.Sprintf("node-%d_%d", i, w.Uint32()))}}
			if w.bug == "a replacement inherits the vote" {
				w.all[i].stored = State{Self: m.stored.Self, Database: m.stored.Database}
			}
		}
	default:
		w.heal()
	}
}

// operate asks for a switchover, or for a conversion.
func (w *world) operate() {
	m, to := w.all[w.IntN(len(w.all))], w.all[w.IntN(len(w.all))]
	m.wish, to.converts = Wish{Term: m.shown.Term, For: to.stored.Self}, w.IntN(2) == 0
}

var errStalled = errors.New("the healed service does not work")

func newWorld(seed uint64, bug string) *world {
	w := &world{Rand: rand.New(rand.NewPCG(seed, 0)), bug: bug, now: time.Unix(0, 0), promoted: map[uint32]bool{}}
	for i := range w.all {
		w.all[i] = &machine{stored: State{Self: Member(fmt.Sprintf("node-%d_a", i))}, leaving: i > 2}
	}
	first := w.all[0]
	first.stored = State{Self: "node-0_a", Database: "d", Term: 1, Data: Whole, Voters: Voters{Members: []Member{"node-0_a"}}}
	first.log, first.lineage = []uint32{1}, wal.Lineage{{Timeline: 1}}
	first.layout = Layout{Major: 17}
	w.heal()
	return w
}

// play runs a seed without an operator, and with one.
func play(seed uint64, bug string) error {
	if err := playOnce(seed, bug, false); err != nil {
		return err
	}
	return playOnce(seed, bug, true)
}

func playOnce(seed uint64, bug string, operated bool) error {
	w := newWorld(seed, bug)
	loseDisks := seed%4 == 0 // perhaps of a majority, after which nothing may commit
	for range 6000 {
		if w.tick(); w.IntN(25) == 0 {
			w.fault(loseDisks)
		}
		if operated && w.IntN(100) == 0 {
			w.operate()
		}
	}
	w.heal()
	for _, m := range w.all {
		m.leaving = false
	}
	before := len(w.committed)
	for range 5000 {
		w.tick()
		if w.err != nil || loseDisks || len(w.committed) > before+20 && !slices.ContainsFunc(w.all[:], func(m *machine) bool { return !m.shown.Ready }) {
			return w.err
		}
	}
	err := errStalled
	for _, m := range w.all {
		err = fmt.Errorf("%w\n%+v", err, m.shown)
	}
	return err
}

const seeds = 200

func TestNoCommitIsLostAndAHealedServiceWorks(t *testing.T) {
	t.Parallel()
	for seed := range seedtest.Seeds(t, sizetest.Pick[uint64](30, seeds)) {
		if err := play(seed, ""); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestTheModelFindsPlantedBugs(t *testing.T) {
	t.Parallel()
	for _, bug := range []string{
		"a voter goes on receiving", "a copy forgets the position", "a replacement inherits the vote",
		"commits wait for the old voters", "voters change without waiting",
		"a conversion goes unnoticed",
	} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(seeds) {
				if err := play(seed, bug); err != nil && !errors.Is(err, errStalled) {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Error("no seed loses a commit")
		})
	}
}

// until runs a world without faults, in which supervisors are fast, until something holds.
func (w *world) until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for n := 0; !holds(); n++ {
		if w.tick(); w.err != nil || n > 50_000 {
			t.Fatalf("waiting until %s: %v", what, w.err)
		}
		w.now = w.now.Add(-90 * time.Millisecond)
	}
}

func (w *world) inStep() bool {
	return !slices.ContainsFunc(w.all[:3], func(m *machine) bool { return !m.shown.Ready })
}

func TestASwitchoverTakesOneTermAndLeadsToTheWishedMember(t *testing.T) {
	t.Parallel()
	for seed := range seedtest.Seeds(t, 30) {
		w := newWorld(seed, "")
		w.until(t, "all are in step", w.inStep)
		term, to := w.all[0].writes, w.all[seed%3]
		w.all[1].wish = Wish{Term: term, For: to.stored.Self}
		end := w.now.Add(5 * patience)
		if w.until(t, "time has passed", func() bool { return w.now.After(end) }); to.writes != term+1 || !w.inStep() {
			t.Fatalf("seed %d: after term %d: %+v", seed, term, to.shown)
		}
	}
}

func TestTheOldVersionGoesOnIfTheOnlyConvertedMemberIsLost(t *testing.T) {
	t.Parallel()
	w := newWorld(1, "")
	w.until(t, "all are in step", w.inStep)
	first := w.all[0]
	first.wish, first.converts = Wish{Term: first.writes, For: first.stored.Self}, true
	held := w.all[1:3]
	w.until(t, "both standbys copy", func() bool {
		for _, m := range held {
			m.frozen = m.shown.Role == Copying
		}
		return held[0].frozen && held[1].frozen
	})
	first.node, first.writes, held[0].frozen, held[1].frozen = nil, 0, false, false
	before := len(w.committed)
	w.until(t, "commits go on", func() bool { return len(w.committed) > before+20 })
}
