package dispatch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// answered returns the answers that were sent in a session since the last clear.
func (r *rig) answered(sess uint64) string {
	var out []string
	for _, m := range sent[wire.Answers](r, sess) {
		for _, a := range m.Answers {
			s := a.Name + fmt.Sprint(a.Exists)
			for _, h := range a.Hosts {
				s += " " + h.Addr().String()
			}
			out = append(out, s)
		}
	}
	r.clear()
	return strings.Join(out, ", ")
}

func (r *rig) wantAnswered(sess uint64, want string) {
	r.t.Helper()
	if got := r.answered(sess); got != want {
		r.t.Fatalf("session %d was told %q, want %q", sess, got, want)
	}
}

func withIP(id, ip string) wire.Hello {
	h := hello(id)
	h.Node.IP = ip
	return h
}

func TestAgentsHearOfEveryChangeOfTheNamesTheyWatch(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, withIP("n1", "10.0.0.1"))
	r.open(2, withIP("n2", "10.0.0.2"))
	if w := sent[wire.Welcome](r, 1); len(w) != 1 || !w[0].Names {
		t.Fatalf("welcome %+v, want one that offers names", w)
	}
	r.clear()
	r.step(Got{Sess: 1, Msg: wire.Watch{Add: []string{"a.dcos", "b.dcos"}}})
	r.wantAnswered(1, "a.dcostrue, b.dcosfalse")
	r.place("n2", 1)
	r.later(time.Second)
	r.wantAnswered(1, "a.dcostrue 10.0.0.2")
	r.apply(state.PutRole{Role: "unrelated"})
	r.later(time.Second)
	r.wantAnswered(1, "")

	// A machine has another address.
	r.open(3, withIP("n2", "10.0.0.3"))
	r.later(time.Second)
	r.wantAnswered(1, "a.dcostrue 10.0.0.3")

	// Another agent that watches the name gets the present answer.
	r.step(Got{Sess: 3, Msg: wire.Watch{Add: []string{"a.dcos"}}})
	r.wantAnswered(3, "a.dcostrue 10.0.0.3")
	r.step(Got{Sess: 1, Msg: wire.Watch{Drop: []string{"a.dcos", "never.dcos"}}})
	r.place("n1", 1)
	r.later(time.Second)
	if got := r.answered(1); got != "" {
		t.Errorf("told about a name that it no longer watches: %s", got)
	}
	r.step(Closed{Sess: 1})
	r.step(Closed{Sess: 3})
	if n := &r.core.names; len(n.watched)+len(n.byKey)+len(n.changed) != 0 {
		t.Errorf("names are kept without a session: %+v", n)
	}
}

func TestNamesPerAgentAreLimited(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n1"))
	for range 2 {
		var many []string
		for i := range wire.MaxNames {
			many = append(many, fmt.Sprintf("x%d-%d.dcos", len(r.core.names.watched), i))
		}
		r.step(Got{Sess: 1, Msg: wire.Watch{Add: many}})
	}
	if n := len(r.core.names.watched); n != wire.MaxNames {
		t.Errorf("%d names are watched, want %d", n, wire.MaxNames)
	}
	for _, m := range sent[wire.Answers](r, 1) {
		if len(m.Answers) > answersPerMsg {
			t.Errorf("%d answers in a message", len(m.Answers))
		}
	}
}

func TestLeaderKnowsItself(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.apply(state.PutMaster{Master: dcos.Master{ID: 7, Name: "m", Peer: "10.0.1.7:7444", API: "m:8443", Voter: true, Level: state.Level}})
	r.step(Lead{Term: 2, View: r.store.View(), Master: 7})
	r.open(1, hello("n1"))
	r.clear()
	r.step(Got{Sess: 1, Msg: wire.Watch{Add: []string{"leader.mesos"}}})
	if got := sent[wire.Answers](r, 1); len(got) != 1 || !slices.Contains(strings.Fields(r.answered(1)), "10.0.1.7") {
		t.Errorf("leader.mesos: %+v", got)
	}
}

func TestNamesThatAreMadeUpLeaveRoomForOthers(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	const full = maxWatched / wire.MaxNames
	for sess := uint64(1); sess <= full+1; sess++ {
		r.open(sess, hello(fmt.Sprint("n", sess)))
		var many []string
		for i := range wire.MaxNames {
			many = append(many, fmt.Sprintf("x%d-%d.dcos", sess, i))
		}
		r.step(Got{Sess: sess, Msg: wire.Watch{Add: many}})
		r.clear()
	}
	if n := len(r.core.names.watched); n != maxWatched+fewNames {
		t.Errorf("%d names are watched", n)
	}
	r.step(Got{Sess: full + 1, Msg: wire.Watch{Add: []string{"a.dcos", "b.dcos"}}})
	r.wantAnswered(full+1, "a.dcostrue")
}
