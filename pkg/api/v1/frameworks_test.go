package v1

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func (w *world) subscribe(id dcos.FrameworkID, name, owner string) {
	w.Do(state.SubscribeFramework{Framework: dcos.Framework{
		ID: id, Name: name, Owner: owner, Roles: []dcos.RoleID{dcos.DefaultRole}, Session: 1, FailoverMillis: 60_000,
		Capabilities: dcos.CapPartitionAware, WebUI: "javascript:alert(1)",
	}})
}

func (w *world) launch(f dcos.FrameworkID, task string) {
	w.Do(state.Accept{Framework: f, Node: "n1", Role: dcos.DefaultRole, Operations: []state.Operation{{Launch: &state.Launch{
		App:   dcos.App{Cmd: "true", Framework: &dcos.FrameworkOf{Kind: dcos.ExecutorCommand, Executor: dcos.ExecutorID(task)}},
		Tasks: []dcos.FrameworkTask{{ID: task, Name: task, Resources: []dcos.Portion{{Resources: resource.Set{CPUs: 100, Mem: resource.Whole(32)}}}}},
	}}}})
}

func TestAFrameworkIsFoundByANameThatOnlyItHas(t *testing.T) {
	t.Parallel()
	w, ctx := newWorld(t), t.Context()
	const name = "Spark Pi/1?"
	w.subscribe("f1", name, "admin")
	w.subscribe("f2", name, "admin")
	if _, err := w.admin.Framework(ctx, name); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("two frameworks have the name: got %v", err)
	}
	if err := w.admin.TeardownFramework(ctx, "f2"); err != nil {
		t.Fatal(err)
	}
	f, err := w.admin.Framework(ctx, name)
	if err != nil || f.ID != "f1" || f.State != "connected" || f.WebUI != "" || !slices.Equal(f.Capabilities, []string{"PARTITION_AWARE"}) {
		t.Errorf("got %+v, %v", f, err)
	}
	if err := w.admin.TeardownFramework(ctx, name); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("teardown by name: got %v", err)
	}
}

func TestWhyTellsHowAFrameworkAndItsTasksFare(t *testing.T) {
	t.Parallel()
	w, ctx := newWorld(t), t.Context()
	w.subscribe("f1", "batch", "admin")
	w.launch("f1", "old")
	w.launch("f1", "new")
	old, _ := w.View().FrameworkTask("f1", "old")
	k, _ := w.View().Task(old.Container.Row())
	w.Do(state.TaskStatuses{Node: "n1", Statuses: []dcos.Status{{
		Task: k.ID, Epoch: k.Epoch, Seq: 1, State: dcos.TaskFailed, Reason: dcos.ReasonCommand, Exit: &dcos.Exit{Code: 3}, Message: "exited with status 3",
	}}}, state.DisconnectFramework{ID: "f1", Session: 1})

	tasks, err := w.admin.FrameworkTasks(ctx, "batch", client.Query{})
	if err != nil || len(tasks.Items) != 2 || tasks.Items[0].Status != "starting" || tasks.Items[1].Status != "failed" || tasks.Items[1].Unacknowledged == 0 {
		t.Errorf("tasks: %+v, %v", tasks.Items, err)
	}
	why, err := w.admin.WhyFramework(ctx, "/frameworks/batch")
	if err != nil || !strings.Contains(why.Summary, "unless it subscribes again by") || why.LastError == nil || !strings.Contains(why.LastError.Message, "status 3") {
		t.Errorf("why: %+v, %+v, %v", why, why.LastError, err)
	}
	w.app(t, `{"id": "/batch", "cmd": "true"}`)
	if why, err := w.admin.Why(ctx, "/batch"); err != nil || !slices.Contains(why.Details, "a framework has this name too: dcos why f1") {
		t.Errorf("why of the app: %+v, %v", why, err)
	}
}

func TestAFrameworkIsTornDownByItsOwnerOrByWhoeverWritesApps(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.subscribe("theirs", "a", "admin")
	w.subscribe("mine", "b", "team")
	team := w.granted(t, "team", "/frameworks=write")
	team(http.StatusForbidden, "GET /dcos/v1/frameworks")
	team(http.StatusForbidden, "DELETE /dcos/v1/frameworks/theirs")
	team(http.StatusOK, "DELETE /dcos/v1/frameworks/mine?dryRun=1")
	team(http.StatusNoContent, "DELETE /dcos/v1/frameworks/mine")
	team(http.StatusConflict, "DELETE /dcos/v1/frameworks/mine")
	w.granted(t, "operator", "/apps=write")(http.StatusNoContent, "DELETE /dcos/v1/frameworks/theirs")
}
