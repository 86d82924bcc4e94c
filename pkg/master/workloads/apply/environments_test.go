package apply_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
)

func (w *world) environment(name string, lifetime time.Duration, docs ...string) *client.Apply {
	r := w.files("shop@here", docs...)
	r.Source.Environment, r.ExpireSeconds = name, int64(lifetime.Seconds())
	return r
}

func TestNoEnvironmentTakesOverOrRemovesAnother(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(w.environment("", 0, app("/shop/web")), "create /shop/web")
	w.apply(pruning(w.environment("a", 0, app("/a/web"))), "create /a/web")
	for name, id := range map[string]string{"a": "/shop/web", "b": "/a/web", "": "/a/web"} {
		r := w.environment(name, 0, app(id))
		r.Force = true
		if _, err := w.plan(r); !strings.Contains(fmt.Sprint(err), "the environment") {
			t.Errorf("%q applies %s: %v", name, id, err)
		}
	}
	other, own := w.files("shop@there", app("/blog/web")), w.environment("a", 0)
	other.Remove, own.Remove = true, true
	w.apply(other)
	w.apply(own, "delete /a/web")
}

func TestAPreviewExpiresAfterItsLastApplyAndKeepsItsData(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	preview := func(name string, lifetime time.Duration, more ...string) {
		w.start(w.environment(name, lifetime, app("/"+name+"/web", more...), "{id: /"+name+"/key, generate: true}"))
		w.Settle()
	}
	after := func(d time.Duration, want string) (next dcos.Time) {
		t.Helper()
		for range 3 {
			cmds, at := apply.Expire(w.View(), dcos.TimeOf(w.Now().Add(d)))
			if next = at; len(cmds) > 0 {
				w.Do(cmds...)
			}
			w.Settle()
		}
		var left []string
		for _, id := range []string{"/a/web", "/a/key", "/b/web", "/b/key", "/c/web"} {
			if _, secret := w.View().Secret(dcos.SecretID(id)); secret || w.app(dcos.AppID(id)) != nil {
				left = append(left, id)
			}
		}
		if got := strings.Join(left, " "); got != want {
			t.Fatalf("after %s there are %s, want %s", d, got, want)
		}
		return next
	}
	preview("a", time.Hour)
	preview("c", time.Hour)
	late, _ := apply.Expire(w.View(), dcos.TimeOf(w.Now().Add(2*time.Hour)))
	preview("b", time.Hour, withVolume)
	preview("a", 3*time.Hour)
	preview("c", 0)
	if _, res, _ := w.View().Try(0, late...); res.Items[0].Err == nil || res.Items[1].Err == nil {
		t.Error("an expiry wins over an apply that came between")
	}
	after(2*time.Hour, "/a/web /a/key /b/key /c/web")
	if next := after(365*24*time.Hour, "/b/key /c/web"); next != 0 || len(w.View().Homes("/b/web")) != 1 {
		t.Errorf("the next turn is at %v, or the volume is gone", next)
	}
	preview("a", time.Hour)
	after(0, "/a/web /a/key /b/key /c/web")
}

func TestShipRestoredMastersRemoveNoPreview(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(w.environment("a", time.Hour, app("/a/web")), "create /a/web")
	w.Do(w.View().AfterRestore()...)
	if cmds, next := apply.Expire(w.View(), dcos.TimeOf(w.Now().Add(2*time.Hour))); next != 0 {
		t.Errorf("got %v", cmds)
	}
}

func TestAnApplyThatJoinsADeploymentStillEndsTheExpiry(t *testing.T) {
	t.Parallel()
	w, docs := newWorld(t), []string{app("/a/db"), app("/a/web", "dependencies: [db]")}
	w.start(w.environment("a", time.Hour, docs...))
	if !w.start(w.environment("a", 0, docs...)).UnderWay {
		t.Fatal("the first deployment has ended")
	}
	w.Settle()
	if _, next := apply.Expire(w.View(), dcos.TimeOf(w.Now())); next != 0 || len(apply.Environments(w.View())[0]) != len(docs) {
		t.Errorf("the environment expires at %v, and has %v", next, apply.Environments(w.View()))
	}
}
