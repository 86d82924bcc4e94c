package apply_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// shows fails unless the difference or the warnings of a request have some texts.
func (w *world) shows(request *client.Apply, texts ...string) {
	w.t.Helper()
	plan, err := w.plan(request)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, text := range texts {
		if got := fmt.Sprint(plan.Changes, plan.Warnings); !strings.Contains(got, text) {
			w.t.Errorf("%q is missing in %s", text, got)
		}
	}
}

func TestARenamedAppGetsItsHostPortButNotItsData(t *testing.T) {
	const port = "requirePorts: true, portDefinitions: [{port: 31005}]"
	w := newWorld(t)
	w.apply(w.files("a", app("old", port)), "create /old")
	renamed := w.files("a", app("new", port))
	w.shows(renamed, "host port 31005, which /old holds")
	w.shows(pruning(renamed), "stops first")
	if w.apply(renamed, "create /new", "delete /old"); w.app("/old") != nil || w.View().GroupDeployments()[0].State != state.GroupSucceeded {
		t.Error("the two wait for each other")
	}
	w.apply(w.files("b", app("db", withVolume)), "create /db")
	w.shows(pruning(w.files("b", app("sql", withVolume))), "/sql does not get the data of /db")
}

func TestPruningStopsARunOnlyByForce(t *testing.T) {
	w := newWorld(t)
	w.apply(w.files("a", app("web"), "{id: j, run: {cmd: date}}"), "create /web", "create /j")
	w.Do(state.StartRun{ID: dcos.NewRunID(dcos.TimeOf(w.Now()), "x"), Job: "j"})
	request := pruning(w.files("a", app("web")))
	if _, err := w.plan(request); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("got %v", err)
	}
	request.Force = true
	w.shows(request, "stops any run")
}

func TestWhatRestartsAndWhatRunsOnIsShown(t *testing.T) {
	const compose = "labels: {DCOS_COMPOSE_SERVICE: x}, networks: [{mode: container, name: n}]"
	w := newWorld(t)
	with := func(value string) *client.Apply {
		r := w.files("s", "{id: /shop/password, kind: secret}")
		r.Values = map[string][]byte{"/shop/password": []byte(value)}
		return r
	}
	w.start(with("1"))
	proxy := app("/shop/proxy", compose, "dependencies: [web]")
	w.apply(w.files("a", app("/shop/web", usesPassword), proxy), "create /shop/web", "create /shop/proxy")
	w.shows(with("2"), "restarts /shop/web")
	release := w.files("a", app("/shop/web"), proxy)
	release.Force = true
	w.shows(release, "replaces its tasks", "/shop/proxy runs on while /shop/web gets a new address")
}

func TestJoinedTimesAndNamesWithDotsNeedLevelFive(t *testing.T) {
	const job = "{id: j, run: {cmd: date}, schedules: [{cron: '0 3 1 * * | */90 * * * 1'}]}"
	w := newWorld(t)
	w.shows(w.files("a", job), "more often than every 90 minutes")
	w.Cluster = apitest.NewAt(4, dcos.Master{ID: 1, Name: "m1", Peer: "10.0.0.1:7444", API: "10.0.0.1:8443", Voter: true, Level: state.Level})
	if _, err := w.plan(w.files("a", job)); err == nil || !strings.Contains(err.Error(), "dcos upgrade finish") {
		t.Errorf("got %v", err)
	}
	w.shows(w.files("a", app("web", "networks: [{}], aliases: [a.b]")), "is left out")
}
