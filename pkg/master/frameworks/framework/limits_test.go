package framework_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	pb "github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

// ids returns n long ids.
func ids(n int) (out []string) {
	for i := range n {
		out = append(out, fmt.Sprintf("%0200d", i))
	}
	return out
}

// repeatUntil makes a call until it gets a status, and returns how often it was accepted.
func (s *scheduler) repeatUntil(status int, kind, body string) int {
	s.l.t.Helper()
	for n := range 20_000 {
		switch w := s.post(kind, body); w.Code {
		case status:
			return n
		case http.StatusAccepted:
		default:
			s.l.t.Fatalf("%s: status %d: %s", kind, w.Code, w.Body)
		}
	}
	s.l.t.Fatalf("%s never gets the status %d", kind, status)
	return 0
}

func TestAFrameworkThatDoesNotReadGetsItsAnswersLaterAndHarmsNobody(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", "")
		s.call("ACCEPT", acceptCall(s.offer(), launchOf(executor, "a")))
		resume := s.stopReading()
		ask := `{"tasks":[{"task_id":{"value":"` + strings.Join(ids(1000), `"}},{"task_id":{"value":"`) + `"}}]}`
		asked := 1000 * s.repeatUntil(503, "RECONCILE", ask)
		if sent := l.snapshot().Totals.Events[pb.Event_UPDATE]; sent > 1000 {
			t.Errorf("%d updates are held for a stream that takes none", sent)
		}
		k, _ := l.View().Executor(s.id, "n1", "e")
		for range 20 {
			l.server.FromExecutor(k.ID, make([]byte, 1<<20))
			settle()
		}
		if lost := l.snapshot().Totals.LostMessages; lost != 16 {
			t.Errorf("%d of 20 large messages were dropped, want 16", lost)
		}
		other := l.subscribe("", "")
		pass(5 * time.Second)
		other.run("b")
		resume()
		if got := len(s.take(pb.Event_UPDATE)); got != asked {
			t.Errorf("got %d answers to %d questions", got, asked)
		}
	})
}

func TestAStreamIsClosedIfRefusalsPileUp(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", `"failover_timeout":60`)
		resume := s.stopReading()
		s.repeatUntil(403, "ACCEPT", acceptCall("old", launchOf(command, ids(1000)...)))
		resume()
		if got := l.snapshot(); !s.ended() || got.Totals.Overflows != 1 || got.Sessions[0].Connected {
			t.Errorf("ended: %v, %+v", s.ended(), got)
		}
		l.subscribe(s.id, "").run("a")
	})
}

func TestCallsThatAreFarAheadOfTheLogAreRefused(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s, other := l.subscribe("", ""), l.subscribe("", "")
		s.run("a")
		release := l.holdLog()
		const kill = `{"task_id":{"value":"a"}}`
		s.repeatUntil(503, "KILL", kill)
		other.call("SHUTDOWN", `{"agent_id":{"value":"n1"},"executor_id":{"value":"e"}}`)
		release()
		s.call("KILL", kill)
	})
}

func TestNothingIsFollowedWhileNoFrameworkExists(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		settle()
		before := l.watches()
		s := l.subscribe("", "")
		during := l.watches()
		s.call("TEARDOWN", "")
		if before != 0 || during != 1 || l.watches() != 0 {
			t.Errorf("the feed was watched %d, %d and %d times, want only while the framework existed", before, during, l.watches())
		}
		l.subscribe("", "").run("a")
		if got := l.snapshot().Totals.Calls[pb.Call_SUBSCRIBE]; got != 2 {
			t.Errorf("%d subscriptions were counted", got)
		}
	})
}

func TestAnAcceptThatIsTooLargeForTheLogIsWrittenInParts(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", "")
		s.call("ACCEPT", acceptCall(s.offer(), launchOf(executor+`,"data":"`+strings.Repeat("A", 200<<10)+`"`, ids(15)...)))
		s.updates("")
		if got := l.View().FrameworkUse(s.id).Tasks; got != 15 {
			t.Errorf("%d of 15 tasks were launched", got)
		}
		s.run("next")
	})
}
