package floating

import (
	"slices"
	"testing"

	"go.uber.org/goleak"
	"pgregory.net/rapid"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// member is a machine of a model group.
type member struct {
	edge, agent bool // they run
	holds       bool
	ownMisses   int
	views       []view
}

type group []*member

func newGroup(n int) group {
	g := make(group, n)
	for i := range g {
		g[i] = &member{edge: true, agent: true, views: make([]view, n)}
	}
	return g
}

func (g group) round(i int) {
	m := g[i]
	if !m.agent {
		return
	}
	for j, other := range g {
		m.views[j] = m.views[j].after(answer{alive: other.edge, holds: other.edge && other.holds, willing: other.edge && other.agent})
	}
	if m.ownMisses++; m.edge {
		m.ownMisses = 0
	}
	m.holds = wanted(m.holds, m.ownMisses, m.views[:i], m.views[i+1:])
}

// settle runs enough rounds, calls check after each, and returns the holders.
func (g group) settle(check func()) []int {
	for range 2*patience + 2 {
		for i := range slices.Backward(g) {
			g.round(i)
			check()
		}
	}
	return g.holders()
}

func (g group) holders() (out []int) {
	for i, m := range g {
		if m.holds {
			out = append(out, i)
		}
	}
	return out
}

func TestTheAddressMovesOnlyWhenItMust(t *testing.T) {
	g := newGroup(3)
	expect := func(when string, want, least, most int) {
		t.Helper()
		got := g.settle(func() {
			if n := len(g.holders()); n < least || n > most {
				t.Fatalf("%s: for a while the holders are %v", when, g.holders())
			}
		})
		if !slices.Equal(got, []int{want}) {
			t.Fatalf("%s: the holders are %v, want %d", when, got, want)
		}
	}
	expect("at the start", 0, 0, 1)
	g[0].agent = false
	expect("while the holder's agent is away", 0, 1, 1)
	g[0].agent, g[0].edge = true, false
	expect("when the holder's edge is dead", 1, 0, 2)
	g[0].agent, g[0].edge = false, true
	expect("when the first has an edge but no agent", 1, 1, 1)
	g[0].agent, g[1].agent = true, false
	expect("while the holder cannot let go", 1, 1, 1)
	g[1].agent = true
	expect("when all are back", 1, 1, 1)
	g[1].edge = false
	for range patience - 1 {
		g.round(0)
		g.round(1)
	}
	g[1].edge = true
	expect("after a few lost probes", 1, 1, 1)
}

func TestOneLivingMemberHoldsTheAddressWhateverHasHappened(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := newGroup(rapid.IntRange(1, 4).Draw(t, "members"))
		for range rapid.IntRange(0, 80).Draw(t, "steps") {
			i := rapid.IntRange(0, len(g)-1).Draw(t, "member")
			switch m := g[i]; rapid.IntRange(0, 6).Draw(t, "event") {
			case 0:
				m.edge = !m.edge
			case 1:
				m.agent, m.views, m.ownMisses = !m.agent, make([]view, len(g)), 0
			default:
				had := m.holds
				if g.round(i); m.holds && !had && !m.edge {
					t.Fatal("a member with a dead edge has taken the address")
				}
			}
		}
		var want []int
		for i, m := range g {
			if m.agent = true; m.edge {
				want = append(want, i)
			}
		}
		if got := g.settle(func() {}); len(got) != min(1, len(want)) || len(got) == 1 && !slices.Contains(want, got[0]) {
			t.Fatalf("the holders are %v, want one of %v", got, want)
		}
	})
}
