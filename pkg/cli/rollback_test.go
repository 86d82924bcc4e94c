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

func TestRollbackPassesOverWhatNeverCameUp(t *testing.T) {
	for _, name := range []string{"/shop/web", "/shop"} {
		for releases, want := range map[string]string{
			"one two three": "two", "one crash three": "one", "one crash crash2 four": "one", "one huge three": "one",
			"one crash huge": "one", "crash two": "",
		} {
			t.Run(name+" "+releases, func(t *testing.T) {
				w := applyWorld(t)
				w.cluster.Do(state.PutNode{Node: apitest.Node("n1")})
				for cmd := range strings.FieldsSeq(releases) {
					w.releaseWeb(name, cmd)
				}
				if want == "" {
					_, errs := w.run(cmdline.ExitNotFound, "", "rollback", name, "--no-wait")
					contains(t, errs, "that came up")
					return
				}
				w.run(cmdline.ExitOK, "", "rollback", name, "--no-wait")
				if row, _ := w.cluster.View().App("/shop/web"); row.App.Cmd != want {
					t.Errorf("went back to %q, want %q", row.App.Cmd, want)
				}
			})
		}
	}
}

// releaseWeb deploys /shop/web, alone or with its group. The command says how it fares.
func (w *world) releaseWeb(name, cmd string) {
	doc := fmt.Sprintf(`{"id":"/shop/web","cmd":%q,"cpus":%d}`, cmd, map[bool]int{true: 1000, false: 1}[cmd == "huge"])
	if _, exists := w.cluster.View().App("/shop/web"); exists && name != "/shop" {
		w.run(cmdline.ExitOK, doc, "marathon", "app", "update", name, "--force", "--no-wait")
	} else {
		w.run(cmdline.ExitOK, doc, "apply", "-", "--force", "--no-wait")
	}
	w.cluster.Settle()
	for k := range w.cluster.View().TasksOf("/shop/web") {
		if strings.HasPrefix(cmd, "crash") {
			w.cluster.Status(k.ID, dcos.TaskFailed)
		}
	}
}

func TestARollbackIsAdvisedOnlyIfSomethingIsLeftToUndo(t *testing.T) {
	t.Parallel()
	const files = "id: /shop/web\ncmd: serve\ncpus: %d\nupgradeStrategy: {rollback: {deadlineSeconds: %d, stableSeconds: 0}}\n---\nid: /shop/db\ninstances: 0\ncmd: %s\n"
	for db, advised := range map[string]bool{"old": false, "new": true} {
		w := applyWorld(t)
		w.live()
		w.run(cmdline.ExitOK, fmt.Sprintf(files, 1, 600, "old"), "apply", "-")
		_, errs := w.run(cmdline.ExitFailed, fmt.Sprintf(files, 1000, 1, db), "apply", "-")
		out, _ := w.run(cmdline.ExitOK, "", "status")
		if strings.Contains(errs, "dcos rollback") != advised || strings.Contains(out, "or roll back") != advised {
			t.Errorf("with the %s database:\n%s%s", db, errs, out)
		}
	}
}
