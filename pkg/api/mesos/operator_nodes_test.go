package mesos

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestADrainKillsTasksAndEndsWithTheirAcknowledgement(t *testing.T) { // scenario 77
	t.Parallel()
	w := newOperatorWorld(t)
	w.subscribe("f")
	w.runApp("/web", 1, "n1")
	slow := w.launch("f", "n1", "slow", aCommand+`,"kill_policy":{"grace_period":{"nanoseconds":600000000000}}`)
	quick, other := w.launch("f", "n1", "quick", aCommand), w.launch("f", "n2", "other", aCommand)
	w.write(http.StatusBadRequest, "REACTIVATE_AGENT", agentArgument("n1"))
	w.write(http.StatusOK, "DRAIN_AGENT", `{"agent_id":{"value":"n1"},"max_grace_period":{"seconds":0}}`)
	w.write(http.StatusOK, "DRAIN_AGENT", `{"agent_id":{"value":"n1"},"max_grace_period":"10s"}`)
	for id, want := range map[dcos.TaskID][2]int64{slow: {int64(dcos.GoalStop), 10_000}, quick: {int64(dcos.GoalStop), 0}, other: {int64(dcos.GoalRun), 0}} {
		k, _ := w.View().Task(id)
		got := [2]int64{int64(k.Goal), 0}
		if k.Hold != nil && k.Hold.KillGraceMillis != nil {
			got[1] = *k.Hold.KillGraceMillis
		}
		if got != want {
			t.Errorf("%s has goal and grace %v, want %v", id, got, want)
		}
	}
	if news := w.makeOffers("f"); len(news.Offers) != 1 || news.Offers[0].Node.ID != "n2" {
		t.Errorf("offers: %+v", news.Offers)
	}
	w.Settle()
	if u := w.task("f", "slow").Latest; u.State != dcos.MesosKilled || u.Reason != dcos.ReasonAgentDraining || hasTasks(w.View(), "n1") {
		t.Errorf("the last update is %+v", u)
	}
	w.write(http.StatusBadRequest, "REACTIVATE_AGENT", agentArgument("n1"))
	w.acknowledge("f", "slow")
	w.acknowledge("f", "quick")
	if a := w.agent("n1"); a.DrainInfo.GetState() != mesospb.DrainState_DRAINED || !a.GetDeactivated() || a.DrainInfo.Config.MaxGracePeriod.GetNanoseconds() != 10e9 {
		t.Errorf("drained: %v", a)
	}
	w.write(http.StatusOK, "REACTIVATE_AGENT", agentArgument("n1"))
	if a := w.agent("n1"); a.DrainInfo != nil || a.GetDeactivated() {
		t.Errorf("reactivated: %v", a)
	}

	w.write(http.StatusOK, "DRAIN_AGENT", `{"agent_id":{"value":"n2"},"mark_gone":true,"max_grace_period":{"seconds":1}}`)
	w.write(http.StatusOK, "DRAIN_AGENT", agentArgument("n2")) // takes nothing back
	w.Settle()
	if got := w.task("f", "other").State(); got != dcos.MesosGoneByOperator || w.agent("n2") != nil {
		t.Errorf("with mark_gone the task is %s, and the agent %v", got, w.agent("n2"))
	}
}

func TestADeactivatedAgentKeepsItsTasksAndGetsNoOthers(t *testing.T) {
	t.Parallel()
	w := newOperatorWorld(t)
	w.subscribe("f")
	w.launch("f", "n1", "stays", aCommand)
	stays := w.runApp("/web", 1, "n1")[0]
	w.write(http.StatusOK, "DEACTIVATE_AGENT", agentArgument("n1"))
	row, _ := w.View().App("/web")
	more := *row.App
	more.ID, more.Instances = "/more", 4
	w.Do(state.PutApp{App: more})
	w.Settle()
	for k := range w.View().TasksOf("/more") {
		if k.Node != "n2" {
			t.Errorf("%s is on %q", k.ID, k.Node)
		}
	}
	k, _ := w.View().Task(stays)
	if a := w.agent("n1"); !a.GetDeactivated() || a.DrainInfo != nil || !k.Live() || w.task("f", "stays").Ended() || len(w.makeOffers("f").Offers) != 1 {
		t.Errorf("%v", a)
	}
	w.write(http.StatusOK, "REACTIVATE_AGENT", agentArgument("n1"))
}

func TestMaintenanceAsksFrameworksAndThenTakesTheMachineDown(t *testing.T) { // scenario 78
	t.Parallel()
	w := newOperatorWorld(t)
	w.subscribe("f")
	w.launch("f", "n1", "a", aCommand)
	const machine, when = `{"hostname":"n1.example"}`, `"unavailability":{"start":{"nanoseconds":1900000000123456789},"duration":{"nanoseconds":3600000000000}}`
	const schedule = `{"windows":[{"machine_ids":[{"hostname":"z"},` + machine + `],` + when + `},{"machine_ids":[{"ip":"192.0.2.1"}],"unavailability":{"start":{"nanoseconds":1}}}]}`
	w.post(http.StatusBadRequest, "machine/down", "["+machine+"]")
	w.post(http.StatusBadRequest, "maintenance/schedule", `{"windows":[{"machine_ids":[`+machine+`,`+machine+`],`+when+`}]}`)
	w.post(http.StatusBadRequest, "maintenance/schedule", `{"windows":[{`+when+`}]}`)
	w.post(http.StatusOK, "maintenance/schedule", schedule)
	var text json.RawMessage
	if w.get("maintenance/schedule", &text); string(text) != schedule {
		t.Errorf("the schedule is %s", text)
	}
	news := w.makeOffers("f")
	if len(news.Inverse) != 1 {
		t.Fatalf("%+v", news)
	}
	expect := func(want string) {
		t.Helper()
		if w.get("maintenance/status", &text); !strings.Contains(string(text), want) {
			t.Errorf("no %s in %s", want, text)
		}
	}
	expect(machine + `,"statuses":[{"status":"UNKNOWN","framework_id":{"value":"f"}`)
	w.offers.AnswerInverse(w.time(), "f", []offer.ID{news.Inverse[0].ID}, false, 0)
	expect(`"status":"DECLINE"`)
	w.offers.AnswerInverse(w.time(), "f", []offer.ID{w.makeOffers("f").Inverse[0].ID}, true, 0)
	expect(`"status":"ACCEPT"`)

	w.post(http.StatusBadRequest, "machine/up", "["+machine+"]")
	w.write(http.StatusOK, "START_MAINTENANCE", `{"machines":[`+machine+`]}`)
	w.post(http.StatusBadRequest, "maintenance/schedule", `{}`)
	w.Settle()
	expect(`"down_machines":[` + machine + `]`)
	if !w.task("f", "a").Ended() || !w.agent("n1").GetDeactivated() {
		t.Error("the machine is down, and its node still in use")
	}
	w.post(http.StatusOK, "machine/up", "["+machine+"]")
	if w.get("maintenance/schedule", &text); strings.Contains(string(text), machine) || w.agent("n1").GetDeactivated() {
		t.Errorf("the machine is up: %s", text)
	}
}

func TestAnAgentThatIsGoneCannotReturn(t *testing.T) { // scenario 79
	t.Parallel()
	for _, s := range []dcos.NodeState{dcos.NodeActive, dcos.NodeSuspect, dcos.NodeLost} {
		synctest.Test(t, func(t *testing.T) {
			w := newOperatorWorld(t)
			w.subscribe("f")
			w.launch("f", "n1", "a", aCommand)
			w.Do(state.SetNodeState{Node: "n1", Boot: "b1", State: s})
			if s == dcos.NodeActive { // nothing stops its task, and then something does
				w.write(http.StatusServiceUnavailable, "MARK_AGENT_GONE", agentArgument("n1"))
			}
			status := make(chan int)
			go func() { status <- postCall(w.admin, "", "MARK_AGENT_GONE", agentArgument("n1")).Code }()
			synctest.Wait()
			w.Settle()
			if got := <-status; got != http.StatusOK || w.task("f", "a").State() != dcos.MesosGoneByOperator {
				t.Errorf("%s: %d, and the task is %s", s, got, w.task("f", "a").State())
			}
			if _, res, _ := w.View().Try(w.time(), state.PutNode{Node: apitest.Node("n1")}); res.Err() == nil {
				t.Errorf("%s: it has registered again", s)
			}
			w.write(http.StatusOK, "MARK_AGENT_GONE", agentArgument("n1"))
			w.write(http.StatusNotFound, "MARK_AGENT_GONE", agentArgument("n9"))
		})
	}
}

func TestAnAgentWithoutRegionAndZoneHasAnEmptyDomain(t *testing.T) {
	t.Parallel()
	w, n := newOperatorWorld(t), apitest.Node("n3")
	n.Region, n.Zone = "", ""
	w.Do(state.PutNode{Node: n})
	if d := w.agent("n3").AgentInfo.Domain.GetFaultDomain(); d.GetRegion() == nil || d.GetZone() == nil || d.Region.GetName()+d.Zone.GetName() != "" {
		t.Errorf("got the domain %v", d)
	}
}
