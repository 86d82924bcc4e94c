package frameworks

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAFrameworkIsFoundByANameThatOnlyItHas(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	const name = "Spark Pi/1?"
	w.Subscribe("f1", name, "admin")
	w.Subscribe("f2", name, "admin")
	if _, err := w.Admin.Framework(ctx, name); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("two frameworks have the name: got %v", err)
	}
	if err := w.Admin.TeardownFramework(ctx, "f2"); err != nil {
		t.Fatal(err)
	}
	f, err := w.Admin.Framework(ctx, name)
	if err != nil || f.ID != "f1" || f.State != "connected" || f.WebUI != "" || !slices.Equal(f.Capabilities, []string{"PARTITION_AWARE"}) {
		t.Errorf("got %+v, %v", f, err)
	}
	if err := w.Admin.TeardownFramework(ctx, name); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("teardown by name: got %v", err)
	}
}

func TestWhyTellsHowAFrameworkAndItsTasksFare(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	w.Subscribe("f1", "batch", "admin")
	w.Launch("f1", "old")
	w.Launch("f1", "new")
	old, _ := w.View().FrameworkTask("f1", "old")
	k, _ := w.View().Task(old.Container.Row())
	w.Do(state.TaskStatuses{Node: "n1", Statuses: []dcos.Status{{
		Task: k.ID, Epoch: k.Epoch, Seq: 1, State: dcos.TaskFailed, Reason: dcos.ReasonCommand, Exit: &dcos.Exit{Code: 3}, Message: "exited with status 3",
	}}}, state.DisconnectFramework{ID: "f1", Session: 1})

	tasks, err := w.Admin.FrameworkTasks(ctx, "batch", client.Query{})
	if err != nil || len(tasks.Items) != 2 || tasks.Items[0].Status != "starting" || tasks.Items[1].Status != "failed" || tasks.Items[1].Unacknowledged == 0 {
		t.Errorf("tasks: %+v, %v", tasks.Items, err)
	}
	why, err := w.Admin.WhyFramework(ctx, "/frameworks/batch")
	if err != nil || !strings.Contains(why.Summary, "unless it subscribes again by") || why.LastError == nil || !strings.Contains(why.LastError.Message, "status 3") {
		t.Errorf("why: %+v, %+v, %v", why, why.LastError, err)
	}
	w.App(t, `{"id": "/batch", "cmd": "true"}`)
	if why, err := w.Admin.Why(ctx, "/batch"); err != nil || !slices.Contains(why.Details, "a framework has this name too: dcos why f1") {
		t.Errorf("why of the app: %+v, %v", why, err)
	}
}

func TestAFrameworkIsTornDownByItsOwnerOrByWhoeverWritesApps(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.Subscribe("theirs", "a", "admin")
	w.Subscribe("mine", "b", "team")
	team := w.Granted(t, "team", "/frameworks=write")
	team(http.StatusForbidden, "GET /dcos/v1/frameworks")
	team(http.StatusForbidden, "DELETE /dcos/v1/frameworks/theirs")
	team(http.StatusOK, "DELETE /dcos/v1/frameworks/mine?dryRun=1")
	team(http.StatusNoContent, "DELETE /dcos/v1/frameworks/mine")
	team(http.StatusConflict, "DELETE /dcos/v1/frameworks/mine")
	w.Granted(t, "operator", "/apps=write")(http.StatusNoContent, "DELETE /dcos/v1/frameworks/theirs")
}
