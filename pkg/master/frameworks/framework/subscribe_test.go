package framework_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	pb "github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/state"
)

// Scenario 17.
func TestANewSubscriptionTakesThePlaceOfTheOld(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		old := l.subscribe("", "")
		stale := old.offer()
		next := l.subscribe(old.id, "")
		if next.id != old.id || next.header.Get("Mesos-Stream-Id") == old.header.Get("Mesos-Stream-Id") {
			t.Errorf("got the id %s and the headers %v", next.id, next.header)
		}
		old.endsWith("Framework failed over")
		old.gets(400, "REVIVE", "")
		next.call("ACCEPT", acceptCall(stale, launchOf(command, "a")))
		next.updates("a LOST")
		next.run("b")
	})
}

// Scenarios 19 and 20.
func TestAFrameworkHasItsFailoverTimeoutToComeBack(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", `"failover_timeout":10`)
		s.run("a")
		s.run("b")
		s.hangUp()
		pass(5 * time.Second)
		s = l.subscribe(s.id, `"failover_timeout":10`)
		pass(time.Minute)
		l.report(s, "a", dcos.TaskFinished)
		s.updates("a FINISHED")
		b, _ := l.View().FrameworkTask(s.id, "b")
		s.hangUp()
		if pass(9 * time.Second); l.removed(s) {
			t.Fatal("it was torn down early")
		}
		pass(time.Second)
		if k, _ := l.View().Task(b.Container.Row()); !l.removed(s) || k.Goal != dcos.GoalStop {
			t.Errorf("removed: %v, its container: %+v", l.removed(s), k)
		}
		l.try(subscribeCall(s.id, "")).endsWith("Framework has been removed")
		s.gets(400, "REVIVE", "")
	})
}

func TestWithoutAFailoverTimeoutOnlyANewLeaderWaits(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		leaves, returns, stays, patient := l.subscribe("", ""), l.subscribe("", ""), l.subscribe("", ""), l.subscribe("", `"failover_timeout":3600`)
		if leaves.hangUp(); !l.removed(leaves) {
			t.Error("a framework without a timeout has outlived its stream")
		}
		l.failOver()
		returns.endsWith("") // an error would make many schedulers give up
		returns.gets(403, "REVIVE", "")
		pass(4 * time.Minute)
		returns = l.subscribe(returns.id, "")
		if pass(time.Minute); !l.removed(stays) || l.removed(returns) || l.removed(patient) {
			t.Errorf("after five minutes: %+v", l.snapshot().Sessions)
		}
		pass(40 * time.Minute)
		l.failOver() // does not begin the hour again
		if pass(16 * time.Minute); !l.removed(patient) {
			t.Errorf("after an hour: %+v", l.snapshot().Sessions)
		}
	})
}

// Scenario 22.
func TestTeardownEndsTheStreamAndGivesTheResourcesToOthers(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", "")
		s.run("a")
		a, _ := l.View().FrameworkTask(s.id, "a")
		if w := s.post("TEARDOWN", ""); w.Code != 202 || !l.removed(s) {
			t.Fatalf("status %d, removed: %v", w.Code, l.removed(s))
		}
		settle()
		s.endsWith("")
		l.Status(a.Container.Row(), dcos.TaskKilled)
		other := l.subscribe("", "")
		if other.take(); len(other.offers) != 1 || other.offers[0].Resources[0].GetScalar().GetValue() != 4 {
			t.Errorf("got the offers %v, want all 4 CPUs", other.offers)
		}
		l.Do(state.TeardownFramework{ID: other.id})
		settle()
		other.endsWith("Framework has been removed")
	})
}

// Scenario 23.
func TestANewSubscriptionKeepsPrincipalUserAndCheckpoint(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("mine", `"principal":"p","user":"u"`)
		l.try(subscribeCall(s.id, `"principal":"q"`)).endsWith("principal")
		s.call("REVIVE", "")
		l.subscribe(s.id, `"principal":"p","user":"v","checkpoint":true,"name":"n","webui_url":"w","failover_timeout":7`)
		if f, _ := l.View().Framework("mine"); f.User != "u" || f.Checkpoint || f.Name != "n" || f.WebUI != "w" || f.FailoverMillis != 7000 {
			t.Errorf("got %+v", f)
		}
	})
}

// Scenario 25.
func TestUpdateFrameworkRescindsTheOffersOfARoleThatItGivesUp(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		const roles = `"capabilities":[{"type":"MULTI_ROLE"}],"roles":`
		s := l.subscribe("f", roles+`["a"]`)
		s.run("t")
		update := func(info string) string {
			return `{"framework_info":{` + withDefaults(`"id":{"value":"f"},`+info) + `}}`
		}
		s.gets(400, "UPDATE_FRAMEWORK", update(roles+`["b"],"checkpoint":true`))
		if got := s.take(pb.Event_RESCIND); len(got) > 0 {
			t.Errorf("a refused update has led to %v", got)
		}
		if w := s.gets(200, "UPDATE_FRAMEWORK", update(roles+`["b"]`)); w.Header().Get("Content-Type") != "application/json" {
			t.Errorf("got the headers %v", w.Header())
		}
		if got := s.take(pb.Event_RESCIND); len(got) == 0 || len(s.offers) != 1 || s.offers[0].AllocationInfo.GetRole() != "b" {
			t.Errorf("got %v, and has the offers %v", got, s.offers)
		}
		if k, _ := l.View().FrameworkTask("f", "t"); k.State() != dcos.MesosRunning || k.Kill != nil {
			t.Errorf("the task is %+v", k)
		}
	})
}

func TestAFrameworkBelongsToItsUser(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", `"role":"dev/ci","principal":"admin","failover_timeout":60`, "User: ann")
		l.try(subscribeCall(s.id, `"principal":"admin"`), "User: bob").endsWith("another user")
		s.gets(403, "UPDATE_FRAMEWORK", fmt.Sprintf(`{"framework_info":{"id":{"value":%q},"user":"test","name":"n","principal":"admin","role":"prod"}}`, s.id))
		secret := `"command":{"value":"true","environment":{"variables":[{"name":"A","type":"SECRET","secret":{"type":"REFERENCE","reference":{"name":"/db"}}}]}}`
		s.call("ACCEPT", acceptCall(s.offer(), launchOf(secret, "a")))
		if u := s.updates("a ERROR")[0]; u.GetReason().String() != "REASON_TASK_UNAUTHORIZED" {
			t.Errorf("got %v", u)
		}
		l.Do(state.RemoveUser{ID: "ann"}) // the handler takes her token for expired, which ends no stream
		settle()
		s.endsWith("ann was removed")
		l.subscribe(s.id, `"principal":"admin"`)
	})
}

func TestTheAuditHasWhatUsersDecideAndNotTheirRoutine(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("f", "", "User: ann")
		s.run("a")
		l.subscribe("f", "", "User: ann").call("TEARDOWN", "")
		var got []string
		for row := range l.View().Audit() {
			got = append(got, row.Principal+" "+row.Act)
		}
		if want := []string{"ann subscribe-framework", "ann teardown-framework"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestAThousandSubscriptionsLeaveOneStreamAndHarmNobody(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		release := l.holdLog()
		var all []*scheduler
		for range 1000 {
			all = append(all, l.open(l.handler, subscribeCall("f", ""), "User: ann"))
		}
		other := l.try(subscribeCall("", ""), "User: bob")
		release()
		count := map[int]int{}
		for _, s := range all {
			if s.ended() {
				count[s.status]++
			}
		}
		if count[http.StatusOK] != 255 || count[http.StatusTooManyRequests] != 744 {
			t.Errorf("the streams that have ended, by status: %v", count)
		}
		pass(5 * time.Second)
		other.subscribed().run("a")
	})
}

func TestAFrameworkThatNeverLearnsItsIDIsTornDown(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		release := l.holdLog()
		l.try(subscribeCall("", `"failover_timeout":1e6`)).hangUp()
		release()
		if got := slices.Collect(l.View().Frameworks()); len(got) != 1 || !got[0].Removed() {
			t.Errorf("got %+v", got)
		}
	})
}

func TestAnOldStreamThatEndsAsTheNewOneIsCommittedEndsNoFramework(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		old, slow := l.subscribe("", ""), make(chan struct{})
		l.mu.Lock()
		l.slow = slow
		l.mu.Unlock()
		next := l.try(subscribeCall(old.id, ""))
		old.hangUp()
		close(slow)
		if settle(); l.removed(old) {
			t.Fatal("it was torn down")
		}
		next.subscribed().run("a")
	})
}

func TestAFrameworkLosesARoleWithItsUser(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", `"role":"dev"`, "User: ann")
		u, _ := l.View().User("ann")
		less := *u
		less.Grants = []dcos.Grant{{Path: "/frameworks/other", Actions: []string{"write"}}}
		l.Do(state.PutUser{User: less})
		s.launch("a")
		if u := s.updates("a LOST")[0]; u.GetReason().String() != "REASON_TASK_UNAUTHORIZED" {
			t.Errorf("got %v", u)
		}
	})
}
