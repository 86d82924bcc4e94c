package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// pulls starts a task of /web's current version, which finds an image under its tag.
func (w *world) pulls(image int) string {
	row, _ := w.cluster.View().App("/web")
	w.cluster.Do(state.AddTasks{App: "/web", Version: row.App.Version, Count: 1, First: row.NextOrdinal})
	digest := fmt.Sprintf("sha256:%064d", image)
	for k := range w.cluster.View().TasksOf("/web") {
		if k.State == dcos.TaskWaiting {
			w.cluster.Do(state.Place{Items: []state.Placement{{Task: k.ID, Node: "n1"}}})
			k, _ = w.cluster.View().Task(k.ID)
			w.cluster.Do(state.TaskStatuses{Node: "n1", Statuses: []dcos.Status{{Task: k.ID, Epoch: k.Epoch, Seq: 1, State: dcos.TaskStarting, Digests: []string{digest}}}})
		}
	}
	return digest
}

func TestRollbackReturnsToTheImageThatWorked(t *testing.T) {
	t.Parallel()
	for _, steps := range []string{"update settle", "restart settle", "restart", "update update update update update update"} {
		t.Run(steps, func(t *testing.T) {
			w := applyWorld(t)
			w.cluster.Do(state.PutNode{Node: apitest.Node("n1")})
			w.run(cmdline.ExitOK, `{"id":"/web","cpus":0.1,"portDefinitions":[],"container":{"docker":{"image":"web:latest"}}}`, "marathon", "app", "add", "--no-wait")
			want := w.pulls(0)
			w.cluster.Settle()
			for i, step := range strings.Fields(steps) {
				if step == "settle" {
					w.cluster.Settle()
					continue
				}
				w.run(cmdline.ExitOK, fmt.Sprintf(`{"cmd":"serve %d"}`, i), "marathon", "app", step, "/web", "--force", "--no-wait")
				w.pulls(i + 1)
			}
			w.run(cmdline.ExitOK, "", "rollback", "/web", "--no-wait")
			if row, _ := w.cluster.View().App("/web"); dcos.PinnedDigest(row.Pins, row.App, 0) != want {
				t.Errorf("configuration %s has the pins %v", row.App.LastConfigChange, row.Pins)
			}
		})
	}
}

func TestCancellingPassesOverWhatNeverCameUp(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"/shop/web", "/shop"} {
		for releases, want := range map[string]string{"one two huge": "two", "one crash huge": "one", "crash huge": "crash"} {
			t.Run(name+" "+releases, func(t *testing.T) {
				w := applyWorld(t)
				w.cluster.Do(state.PutNode{Node: apitest.Node("n1")})
				for cmd := range strings.FieldsSeq(releases) {
					w.releaseWeb(name, cmd)
				}
				d, _ := w.cluster.View().DeploymentOf("/shop/web")
				w.run(cmdline.ExitOK, "", "marathon", "deployment", "rollback", string(w.cluster.View().Outermost(d)))
				if row, _ := w.cluster.View().App("/shop/web"); row.App.Cmd != want {
					t.Errorf("went back to %q, want %q", row.App.Cmd, want)
				}
			})
		}
	}
}
