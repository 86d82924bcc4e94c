package apply_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestFilesTakeOverARestartButNoChange(t *testing.T) {
	for _, change := range []string{"instances: 3", "env: {A: b}"} {
		w := newWorld(t)
		w.apply(w.files("a", app("web", "instances: 2")), "create /web")
		old := map[dcos.TaskID]bool{}
		for k := range w.View().TasksOf("/web") {
			old[k.ID] = true
		}
		w.Do(state.RestartApp{App: "/web"})
		if plan := w.apply(w.files("a", app("web", change)), "update /web"); len(plan.Warnings) != 1 || !strings.Contains(plan.Warnings[0].Text, "restart") {
			t.Errorf("%s: got the warnings %v", change, plan.Warnings)
		}
		for k := range w.View().TasksOf("/web") {
			if old[k.ID] && k.Live() {
				t.Errorf("%s: %s was not restarted", change, k.ID)
			}
		}

		theirs := *w.app("/web")
		theirs.Env = map[string]string{"BY": "somebody else"}
		w.Do(state.PutApp{App: theirs})
		if _, err := w.plan(w.files("a", app("web", "instances: 5"))); !errors.Is(err, dcos.ErrConflict) {
			t.Errorf("%s: during a change: %v", change, err)
		}
	}
}
