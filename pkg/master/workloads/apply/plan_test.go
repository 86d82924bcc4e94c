package apply_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/state"
)

const usesPassword = "secrets: {p: {source: /shop/password}}, env: {P: {secret: p}}"

func shop(release string) []string {
	return []string{
		app("/shop/web", "labels: {release: "+release+"}", "dependencies: [db]", usesPassword), app("/shop/db"),
		"{id: /shop/password, generate: true}",
		"{id: /shop/migrate, after: [db], before: [web], run: {cmd: migrate, cpus: 0.01}}",
	}
}

func TestAnApplicationComesUpInOrderAndThenNeedsNothing(t *testing.T) {
	w := newWorld(t)
	w.apply(w.files("shop", shop("1")...), "create /shop/password", "create /shop/db", "create /shop/migrate", "run /shop/migrate", "create /shop/web")
	if plan := w.apply(w.files("shop", shop("1")...)); plan.Command != nil || plan.Deployment != "" {
		t.Errorf("unchanged files propose %+v", plan.Command)
	}
	w.apply(w.files("shop", shop("2")...), "run /shop/migrate", "update /shop/web")
}

func TestWhatLeavesTheFilesLeavesTheCluster(t *testing.T) {
	w := newWorld(t)
	w.apply(w.files("a", app("web", "env: {A: 1, B: 2}"), "{id: n, run: {cmd: date}, schedules: [{cron: 0 3 1 1 *, enabled: false}]}"), "create /web", "create /n")
	plan := w.apply(w.files("a", app("web", "env: {A: 3}"), "{id: n, run: {cmd: date}}"), "update /web", "update /n")
	want := []client.FieldDifference{{Path: "env.A", From: []byte(`"1"`), To: []byte(`"3"`)}, {Path: "env.B", From: []byte(`"2"`)}}
	if diff := cmp.Diff(want, plan.Changes[0].Fields); diff != "" {
		t.Error(diff)
	}
	if job, _ := w.View().Job("n"); len(job.Schedules) > 0 || len(w.app("/web").Env) != 1 {
		t.Errorf("left are %v and %v", job.Schedules, w.app("/web").Env)
	}
}

func TestACountSurvivesUnlessTheFileGivesOne(t *testing.T) {
	for id, doc := range map[dcos.AppID]string{
		"/web":   "{id: web, cmd: date, cpus: 0.01, mem: 8 %s}",
		"/g/web": "{id: g, apps: [{id: web, cmd: date, cpus: 0.01, mem: 8 %s}]}",
		"/pod":   "{id: pod, containers: [{name: a, exec: {command: {shell: date}}, resources: {cpus: 0.01, mem: 8}}] %s}",
	} {
		w, count := newWorld(t), ", instances: %d"
		if id == "/pod" {
			count = ", scaling: {instances: %d}"
		}
		for _, step := range []struct {
			given string
			want  uint32
		}{{"", 1}, {fmt.Sprintf(count, 3), 3}, {"", 3}, {fmt.Sprintf(count, 0), 0}, {"", 0}} {
			w.start(w.files("a", fmt.Sprintf(doc, step.given)))
			if w.Settle(); w.app(id).Instances != step.want {
				t.Errorf("%s with %q has %d instances, want %d", id, step.given, w.app(id).Instances, step.want)
			}
		}
	}
}

func TestAllProblemsAreNamedAtOnce(t *testing.T) {
	w := newWorld(t)
	_, err := w.plan(w.files("a",
		app("a", "instanses: 2"),
		app("b", "dependencies: [c]"), app("c", "dependencies: [b]"),
		app("d", "dependencies: [nothing]"),
		app("shop/e", usesPassword),
		app("d"),
		"{id: f, run: {cmd: date}, schedules: [{cron: 0 0 30 2 *}]}",
		"{id: g, run: {cmd: date, array: 1-1000000}}",
		"{id: h, kind: secret, value: hunter2}",
		app("i", "dependencies: [a]"), // a is defined, though badly
		"{id: j, apps: [{id: k, cmd: date, mem: much}]}",
		"{id: l, before: [nothing], run: {cmd: date}}",
	))
	var fields *dcos.InvalidFields
	if !errors.As(err, &fields) {
		t.Fatal(err)
	}
	want := map[string]string{
		"0/instanses": `did you mean "instances"`, "1/dependencies": "/b -> /c -> /b", "3/dependencies": "/nothing", "4/secrets/p": "dcos secret set /shop/password",
		"5/id": "/d is defined in line 7 too", "6/schedules/0/cron": "never", "7/run/array": "1000000", "8/value": "never stand in files", "10/apps/0/mem": "expected a number",
		"11/before": "/nothing",
	}
	for _, f := range fields.Fields {
		at := strings.TrimPrefix(f.Path, "/documents/")
		if part, ok := want[at]; !ok || !strings.Contains(f.Rule, part) || strings.Contains(f.Rule, "hunter2") {
			t.Errorf("%s: got %q, want %q", at, f.Rule, part)
		}
		delete(want, at)
	}
	if len(want) > 0 {
		t.Errorf("not named: %v", want)
	}
}

func TestValuesAreStoredOnceAndNeverShown(t *testing.T) {
	w := newWorld(t)
	with := func(value string) *client.Apply {
		r := w.files("a", "{id: /s, kind: secret}")
		r.Values = map[string][]byte{"/s": []byte(value)}
		return r
	}
	w.apply(with("marked-1"), "create /s")
	w.apply(with("marked-1"))
	plan := w.apply(with("marked-2"), "update /s")
	if answer, _ := json.Marshal(plan.Applied); bytes.Contains(answer, []byte("marked")) || !secret.Holds(w.View(), w.keys, "/s", []byte("marked-2")) {
		t.Errorf("the answer is %s", answer)
	}
	w.apply(w.files("a", "{id: /s, generate: true}"))
	w.Do(state.RemoveSecret{ID: "/s"})
	if _, err := w.plan(w.files("a", "{id: /s, generate: true}")); err == nil || !strings.Contains(err.Error(), "dcos secret restore /s") {
		t.Errorf("a removed secret is generated anew: %v", err)
	}
}

func TestOnlyTheDifferenceThatWasShownIsApplied(t *testing.T) {
	w := newWorld(t)
	w.apply(w.files("a", app("web")), "create /web")
	mine := w.files("a", app("web", "user: me"))
	shown, err := w.plan(mine)
	if err != nil {
		t.Fatal(err)
	}
	mine.Plan = shown.Plan
	w.apply(w.files("a", app("web", "user: you")), "update /web")
	if _, err := w.plan(mine); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("after another apply: %v", err)
	}
	if _, res, _ := w.View().Try(dcos.TimeOf(w.Now()), shown.Command); !errors.Is(res.Err(), state.ErrOutdated) {
		t.Errorf("the command that lost the race: %v", res.Err())
	}
	w.apply(w.files("a", app("web", "user: me")), "update /web")
	w.apply(mine) // somebody has done the same
}

func TestTheSameFilesFollowTheirDeploymentAndOthersWait(t *testing.T) {
	w := newWorld(t)
	first := w.start(w.files("shop", shop("1")...))
	if again := w.start(w.files("shop@elsewhere", shop("1")...)); !again.UnderWay || again.Deployment != first.Deployment || again.Command != nil {
		t.Errorf("got %+v, want to follow %s", again, first.Deployment)
	}
	other := w.files("shop", shop("2")...)
	if _, err := w.plan(other); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("other files: %v", err)
	}
	other.Force = true
	w.start(other)
	if w.Settle(); w.app("/shop/web").Labels["release"] != "2" {
		t.Error("force has not replaced the deployment")
	}
}

func TestMendedFilesReplaceADeploymentThatIsStuck(t *testing.T) {
	for want, stick := range map[string]func(w *world){
		"find no node": func(w *world) {
			w.start(w.files("a", "{id: web, cmd: date, mem: 9999999}"))
			w.Settle()
			w.late = 5 * time.Second
		},
		"fail": func(w *world) {
			w.start(w.files("a", app("web", "instances: 2")))
			w.Status(w.Run("/web", "n1")[0], dcos.TaskFailed)
		},
		"has not become healthy": func(w *world) {
			w.start(w.files("a", app("web", "healthChecks: [{protocol: TCP}]")))
			w.Run("/web", "n1")
			if _, err := w.plan(w.files("a", app("web"))); !errors.Is(err, dcos.ErrConflict) {
				t.Errorf("it has only just started: %v", err)
			}
			w.late = apply.MoveWithin
		},
	} {
		w := newWorld(t)
		stick(w)
		if plan := w.apply(w.files("a", app("web", "instances: 1")), "update /web"); len(plan.Warnings) != 1 || !strings.Contains(plan.Warnings[0].Text, want) {
			t.Errorf("got the warnings %v, want %q", plan.Warnings, want)
		}
	}
}

func TestApplyNeedsItsFeatureLevel(t *testing.T) {
	w := newWorld(t)
	w.Cluster = apitest.NewAt(3, dcos.Master{ID: 1, Name: "m1", Peer: "10.0.0.1:7444", API: "10.0.0.1:8443", Voter: true, Level: state.Level})
	if _, err := w.plan(w.files("a", app("web"))); err == nil || !strings.Contains(err.Error(), "dcos upgrade finish") {
		t.Errorf("got %v", err)
	}
	if _, res, _ := w.View().Try(1, state.RecordSource{Source: state.Source{Name: "a"}}); res.Err() == nil {
		t.Error("level 3 records a source")
	}
}

func FuzzMake(f *testing.F) {
	f.Add("app", []byte(`{"id":"a","cmd":"date","dependencies":["a"]}`))
	f.Add("group", []byte(`{"id":"g","apps":[{"id":"a"}],"Groups":[{"id":".."}]}`))
	f.Add("secret", []byte(`{"id":"a","generate":true,"length":20}`))
	f.Add("package", []byte(`{"id":"a","package":"b","options":{}}`))
	f.Add("job", []byte(`{"id":"a","before":["a"],"run":{"cmd":"date"}}`))
	w := newWorld(f)
	f.Fuzz(func(t *testing.T, kind string, definition []byte) {
		_, err := w.plan(&client.Apply{Documents: []client.Document{{Kind: kind, Definition: definition}}})
		if err != nil && !errors.Is(err, dcos.ErrInvalid) {
			t.Fatal(err)
		}
	})
}

func BenchmarkUnchanged(b *testing.B) {
	w := newWorld(b)
	var docs []string
	for i := range 1000 {
		docs = append(docs, app(fmt.Sprint("/many/app-", i), "instances: 0", "env: {A: b}"))
	}
	request := w.files("many", docs...)
	w.start(request)
	w.Settle()
	for b.Loop() {
		w.start(request)
	}
}

func TestNewJobsThatStartEachOtherAreNamedAsACycle(t *testing.T) {
	w := newWorld(t)
	_, err := w.plan(w.files("a", "{id: j, run: {cmd: date}, dependencies: [{id: k}]}", "{id: k, run: {cmd: date}, dependencies: [{id: j}]}"))
	if err == nil || !strings.Contains(err.Error(), "cyclic dependencies: /j -> /k -> /j") || strings.Contains(err.Error(), "does not exist") {
		t.Errorf("got %v", err)
	}
}
