package apply_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestPruneRemovesWhatIsLeftOverButNoData(t *testing.T) {
	w := newWorld(t)
	w.apply(w.files("other", app("foreign")), "create /foreign")
	w.apply(w.files("a", app("web"), app("old"), app("db", withVolume), "{id: n, run: {cmd: date}}", "{id: s, generate: true}"),
		"create /s", "create /db", "create /old", "create /web", "create /n")
	w.apply(w.files("a", app("web")), "keep /db", "leftover /old", "leftover /n", "keep /s")
	plan := w.apply(pruning(w.files("a", app("web"))), "keep /db", "delete /old", "delete /n", "keep /s")
	if _, job := w.View().Job("n"); job || w.app("/old") != nil || w.app("/db") == nil || w.app("/foreign") == nil {
		t.Error("something else than /old and /n was removed")
	}
	if note := plan.Changes[1].Note; !strings.Contains(note, "dcos marathon app remove /db") {
		t.Errorf("the note is %q", note)
	}
	w.Do(state.DeleteApp{App: "/db"}, state.RemoveSecret{ID: "/s"})
	w.apply(w.files("a", app("web")))
	if rows := slices.Collect(w.View().Origins()); len(rows) != 2 {
		t.Errorf("%d origins are left, want those of /web and /foreign", len(rows))
	}
}

func TestPruneLeavesWhatOthersHaveMadeSince(t *testing.T) {
	for name, since := range map[string]func(w *world){
		"another source": func(w *world) { w.apply(w.files("b", app("old"))) },
		"a person": func(w *world) {
			again := *w.app("/old")
			w.Do(state.DeleteApp{App: "/old"})
			w.Settle()
			w.Do(state.PutApp{App: again})
		},
	} {
		w := newWorld(t)
		w.apply(w.files("a", app("web"), app("old")), "create /old", "create /web")
		planned, err := w.plan(pruning(w.files("a", app("web"))))
		if err != nil {
			t.Fatal(err)
		}
		since(w)
		if _, res, _ := w.View().Try(dcos.TimeOf(w.Now()), planned.Command); !errors.Is(res.Err(), state.ErrOutdated) {
			t.Errorf("%s: a plan from before gives %v", name, res.Err())
		}
		w.apply(pruning(w.files("a", app("web"))))
	}
}

func TestWhatASourceNeverGotToMakeIsNotItsOwn(t *testing.T) {
	w := newWorld(t)
	plan := w.start(w.files("a", app("db"), app("web", "dependencies: [db]")))
	w.Do(state.CancelGroupDeployment{ID: dcos.DeploymentID(plan.Deployment)})
	byHand := *w.app("/db")
	byHand.ID, byHand.Ports = "/web", nil
	w.Do(state.PutApp{App: byHand})
	w.apply(pruning(w.files("a", app("db"))))
}

func TestFoldersOfOneNameAreTheSameOnlyIfTheyShareMost(t *testing.T) {
	w := newWorld(t)
	w.apply(w.files("deploy@shop", app("a"), app("b"), app("c"), app("cache")), "create /a", "create /b", "create /c", "create /cache")
	w.apply(pruning(w.files("deploy@blog", app("x"), app("cache"))), "create /x")
	w.apply(pruning(w.files("deploy@clone", app("a"), app("b"), app("d"))), "create /d", "delete /c")
	w.apply(pruning(w.files("deploy@shop", app("e"))), "create /e", "delete /a", "delete /b", "delete /d")
}

func TestAPartOfAFolderTakesNothingFromIt(t *testing.T) {
	w := newWorld(t)
	w.apply(w.files("shop", app("web"), app("db")), "create /db", "create /web")
	part := pruning(w.files("web.yaml", app("web", "user: me")))
	part.Source.Within = []string{"shop"}
	w.apply(part, "update /web")
	w.apply(pruning(w.files("shop", app("db"))), "delete /web")
	if _, err := w.plan(pruning(w.files("shop"))); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("no documents: %v", err)
	}
}

func TestFilesThatGiveUpAVolumeWithDataAreRefused(t *testing.T) {
	w := newWorld(t)
	w.apply(w.files("a", app("db", withVolume)), "create /db")
	if _, err := w.plan(w.files("a", app("db"))); err == nil || !strings.Contains(err.Error(), "/db has data in the persistent volumes") {
		t.Errorf("got %v", err)
	}
}

func TestAFolderWithOneSharedAppPrunesNothingOfAnother(t *testing.T) {
	w := newWorld(t)
	w.apply(w.files("deploy@shop", app("a"), app("b"), app("cache")), "create /a", "create /b", "create /cache")
	other := pruning(w.files("deploy@wiki", app("cache")))
	if got := fmt.Sprint(w.apply(other).Warnings); !strings.Contains(got, "not pruned") {
		t.Error(got)
	}
}

func TestAnotherCheckoutPrunesOneOfTwoApps(t *testing.T) {
	w := newWorld(t)
	w.apply(w.files("deploy@one", app("a"), app("b")), "create /a", "create /b")
	w.apply(pruning(w.files("deploy@two", app("a"))), "delete /b")
}
