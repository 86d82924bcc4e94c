package framework_test

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	pb "github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/state"
)

const aware = `"capabilities":[{"type":"PARTITION_AWARE"}]`

// Scenario 45.
func TestAnUpdateIsRepeatedUntilItIsAcknowledgedAndHoldsBackTheNext(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", "")
		s.launch("a")
		l.report(s, "a", dcos.TaskStarting)
		first := s.updates("a STARTING")[0]
		l.report(s, "a", dcos.TaskRunning)
		l.report(s, "a", dcos.TaskFinished)
		pass(time.Second / 2)
		for _, wait := range []int{10, 20, 40, 80, 160, 320, 600, 600} {
			pass(time.Duration(wait-2) * time.Second)
			s.updates("")
			pass(2 * time.Second)
			s.updates("a STARTING")
		}
		s.acknowledge(&mesospb.TaskStatus{AgentId: first.AgentId, TaskId: first.TaskId, Uuid: make([]byte, 16)})
		s.acknowledge(&mesospb.TaskStatus{AgentId: &mesospb.AgentID{Value: new("n2")}, TaskId: first.TaskId, Uuid: first.Uuid})
		s.updates("")
		s = l.subscribe(s.id, "")
		s.updates("a STARTING")
		release := l.holdLog()
		s.acknowledge(first)
		s.updates("")
		release()
		running := s.updates("a RUNNING")[0]
		s.acknowledge(first)
		l.failOver()
		s = l.subscribe(s.id, "")
		if again := s.updates("a RUNNING")[0]; !slices.Equal(again.Uuid, running.Uuid) {
			t.Errorf("the new leader has sent %v for %v", again, running)
		}
		s.acknowledge(running)
		s.acknowledge(s.updates("a FINISHED")[0])
		pass(time.Hour)
		if s.updates(""); l.snapshot().Sessions[0].Unacknowledged != 0 {
			t.Errorf("got %+v", l.snapshot())
		}
	})
}

func TestCallsKeepTheirOrderWhileTheLogIsSlow(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", "")
		s.run("a")
		l.report(s, "a", dcos.TaskFinished)
		end := s.updates("a FINISHED")[0]
		release := l.holdLog()
		s.launch("b")
		s.acknowledge(end)
		s.launch("a") // its id is free again
		s.call("KILL", `{"task_id":{"value":"a"}}`)
		s.call("RECONCILE", "{}")
		s.updates("a STAGING, b STAGING")
		release()
		if k, ok := l.View().FrameworkTask(s.id, "a"); !ok || k.Kill == nil {
			t.Errorf("got %+v, want the second task a, being killed", k)
		}
	})
}

func TestWhatTheMastersRefuseIsRepeatedOrReported(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", aware)
		s.run("a")
		l.Fail(fmt.Errorf("%w: the disk is full", dcos.ErrUnavailable))
		s.launch("b")
		if u := s.updates("b DROPPED")[0]; !strings.Contains(u.GetMessage(), "disk is full") || u.Uuid != nil {
			t.Errorf("got %v", u)
		}
		s.call("KILL", `{"task_id":{"value":"a"}}`)
		s.gets(503, "TEARDOWN", "")
		if other := l.try(subscribeCall("", "")); other.status != 503 {
			t.Errorf("a subscription has got the status %d", other.status)
		}
		l.Fail(nil)
		pass(2 * time.Second)
		if k, _ := l.View().FrameworkTask(s.id, "a"); k.Kill == nil {
			t.Error("the kill was lost")
		}
		l.holdLog() // for good, so the outcome is unknown
		s.launch("c")
		pass(time.Minute)
		if s.endsWith(""); l.removed(s) {
			t.Error("the framework cannot come back to reconcile")
		}
	})
}

func TestAnOfferThatIsUsedTwiceLosesTheSecondTask(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", "")
		offer := s.offer()
		s.call("ACCEPT", acceptCall(offer, launchOf(command, "a")))
		s.call("ACCEPT", acceptCall(offer, launchOf(command, "b")))
		if u := s.updates("b LOST")[0]; u.GetReason() != mesospb.TaskStatus_REASON_INVALID_OFFERS || u.Uuid != nil {
			t.Errorf("got %v", u)
		}
		s.launch("a")
		s.updates("a ERROR")
		if got := l.snapshot().Sessions[0]; got.Rejected != 2 || !strings.Contains(got.Refusal, "task a") {
			t.Errorf("got %+v", got)
		}
	})
}

// Scenarios 51, 54 and 55.
func TestReconciliationAnswersAtOnceForEveryTask(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s, old := l.subscribe("", aware), l.subscribe("", `"role":"old"`)
		old.call("SUPPRESS", "")
		s.run("a")
		s.launch("b")
		s.call("RECONCILE", "{}")
		for _, u := range s.updates("a RUNNING, b STAGING") {
			if u.Uuid != nil || u.GetReason() != mesospb.TaskStatus_REASON_RECONCILIATION || u.GetSource() != mesospb.TaskStatus_SOURCE_MASTER {
				t.Errorf("got %v", u)
			}
		}
		l.Do(state.PutNode{Node: apitest.Node("lost")}, state.PutNode{Node: apitest.Node("gone")})
		l.Do(lose("lost"), lose("gone"), state.RetireNode{Node: "gone"})
		settle()
		if got := old.take(pb.Event_FAILURE); len(got) != 2 || got[0].Failure.AgentId.GetValue() != "lost" || got[0].Failure.ExecutorId != nil {
			t.Errorf("got the failures %v", got)
		}
		ask := `{"tasks":[{"task_id":{"value":"a"}},{"task_id":{"value":"x"}}`
		for _, node := range []string{"n1", "lost", "gone", "never"} {
			ask += fmt.Sprintf(`,{"task_id":{"value":%q},"agent_id":{"value":%[1]q}}`, node)
		}
		s.call("RECONCILE", ask+"]}")
		if u := s.updates("a RUNNING, x UNKNOWN, n1 GONE, lost UNREACHABLE, gone GONE_BY_OPERATOR, never UNKNOWN")[3]; u.UnreachableTime == nil {
			t.Errorf("got %v", u)
		}
		old.call("RECONCILE", ask+"]}")
		old.updates("a LOST, x LOST, n1 LOST, lost LOST, gone LOST, never LOST")

		s.call("KILL", `{"task_id":{"value":"x"}}`)
		s.call("KILL", `{"task_id":{"value":"y"},"agent_id":{"value":"lost"}}`)
		s.call("KILL", `{"task_id":{"value":"a"},"agent_id":{"value":"lost"}}`)
		old.call("KILL", `{"task_id":{"value":"a"}}`)
		s.updates("x UNKNOWN, y GONE")
		old.updates("a LOST")
		if k, _ := l.View().FrameworkTask(s.id, "a"); k.Kill != nil {
			t.Error("a kill for another agent or by another framework has had an effect")
		}
	})
}

func TestTheFeedbackOfAnOperationIsRepeatedUntilItIsAcknowledged(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", `"role":"db"`)
		reserve := func(id string, cpus int) string {
			return fmt.Sprintf(`{"id":{"value":%q},"type":"RESERVE","reserve":{"resources":[{"name":"cpus","type":"SCALAR","scalar":{"value":%d},"role":"db","reservation":{}}]}}`, id, cpus)
		}
		feedback := func(want string) (last *mesospb.OperationStatus) {
			t.Helper()
			var got []string
			for _, e := range s.take(pb.Event_UPDATE_OPERATION_STATUS) {
				last = e.UpdateOperationStatus.Status
				got = append(got, fmt.Sprint(last.OperationId.GetValue(), " ", strings.TrimPrefix(last.GetState().String(), "OPERATION_"), " ", last.Uuid != nil))
			}
			if strings.Join(got, ", ") != want {
				t.Fatalf("got %q, want %q", got, want)
			}
			return last
		}
		release := l.holdLog()
		s.call("ACCEPT", acceptCall(s.offer(), reserve("r", 1)))
		s.call("ACCEPT", acceptCall("old", reserve("late", 1)))
		s.call("RECONCILE_OPERATIONS", "{}")
		feedback("late DROPPED false, r PENDING false")
		release()
		feedback("r FINISHED true")
		s.call("RECONCILE_OPERATIONS", "{}")
		pass(10 * time.Second)
		done := feedback("r FINISHED false, r FINISHED true")
		s.call("ACKNOWLEDGE_OPERATION_STATUS", fmt.Sprintf(`{"agent_id":{"value":"n1"},"operation_id":{"value":"r"},"uuid":%q}`, base64.StdEncoding.EncodeToString(done.Uuid.Value)))
		pass(time.Minute)
		s.call("RECONCILE_OPERATIONS", `{"operations":[{"operation_id":{"value":"r"}}]}`)
		feedback("r UNKNOWN false")
	})
}

func TestMessagesAndTheEndOfAnExecutorReachItsFramework(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s, other := l.subscribe("", ""), l.subscribe("", "")
		s.call("ACCEPT", acceptCall(s.offer(), launchOf(executor, "a")))
		l.report(s, "a", dcos.TaskRunning)
		const to = `"agent_id":{"value":"n1"},"executor_id":{"value":"e"}`
		s.call("MESSAGE", `{`+to+`,"data":"aGk="}`)
		other.call("MESSAGE", `{`+to+`,"data":"bm8="}`)
		other.call("SHUTDOWN", `{`+to+`}`)
		k, _ := l.View().Executor(s.id, "n1", "e")
		l.server.FromExecutor(k.ID, []byte("ho"))
		settle()
		if got := s.take(pb.Event_MESSAGE); !slices.Equal(l.messages, []string{"hi"}) || len(got) != 1 || string(got[0].Message.Data) != "ho" || k.Goal == dcos.GoalStop {
			t.Errorf("the executor %+v has got %q, the scheduler %v", k, l.messages, got)
		}
		s.call("SHUTDOWN", `{`+to+`}`)
		if k, _ = l.View().Task(k.ID); k.Goal != dcos.GoalStop {
			t.Errorf("got %+v", k)
		}
		l.report(s, "a", dcos.TaskFailed)
		if got := s.take(pb.Event_FAILURE); len(got) != 1 || got[0].Failure.ExecutorId.GetValue() != "e" || got[0].Failure.GetStatus() != 3<<8 {
			t.Errorf("got %v", got)
		}
	})
}

func TestUpdatesArriveThoughTheFeedHasDroppedThem(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", "")
		s.run("a")
		k, _ := l.View().FrameworkTask(s.id, "a")
		l.whileBlind(func() { l.Status(k.Container.Row(), dcos.TaskFinished) })
		s.updates("a FINISHED")
	})
}

func TestAnExecutorIsChargedOnceThoughItsLaunchIsNotCommitted(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		const large = `"executor":{"executor_id":{"value":"e"},"command":{"value":"run"},"resources":[{"name":"cpus","type":"SCALAR","scalar":{"value":3}}]}`
		s := l.subscribe("", "")
		release := l.holdLog()
		for _, id := range []string{"a", "b"} {
			s.call("ACCEPT", acceptCall(s.offer(), launchOf(large, id)))
		}
		release()
		if s.updates(""); l.View().FrameworkUse(s.id).Tasks != 2 {
			t.Errorf("got %+v", l.View().FrameworkUse(s.id))
		}
	})
}
