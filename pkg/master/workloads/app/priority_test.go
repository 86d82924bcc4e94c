package app_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

const onePod = `"containers":[{"name":"c","resources":{"cpus":1,"mem":32},"exec":{"command":{"shell":"sleep 1"}}}]`

func TestPriorityAndRightsizeOfAppsAndPodsSurviveAnExport(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]dcos.App{
		`"priority":"normal"`:                     {},
		`"priority":"Best-Effort"`:                {Priority: dcos.PriorityBestEffort},
		`"priority":"critical","rightsize":"cpu"`: {Priority: dcos.PriorityCritical, Rightsize: dcos.RightsizeCPU},
		`"priority":"low","rightsize":true`:       {Priority: dcos.PriorityLow, Rightsize: dcos.RightsizeAll},
		`"rightsize":false`:                       {Rightsize: dcos.RightsizeOff},
	} {
		how := &app.Reading{Strict: true}
		for body, parse := range map[string]func([]byte) (dcos.App, error){`"cmd":"sleep 1"`: app.Parse, onePod: how.ParsePod} {
			doc := []byte(`{"id":"/a",` + body + "," + fields + "}")
			for range 2 {
				got, err := parse(doc)
				if err != nil || got.Priority != want.Priority || got.Rightsize != want.Rightsize {
					t.Fatalf("%s: priority %s, rightsize %q, %v", doc, got.Priority, got.Rightsize, err)
				}
				doc = app.Minimal(&got)
			}
		}
	}
}

func TestAWrongPriorityOrRightsizeIsRefusedByName(t *testing.T) {
	t.Parallel()
	const volume = `,"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","persistent":{"size":9}}]}`
	for fields, want := range map[string]string{
		`"priority":"urgent"`:               "best-effort or low or normal or high or critical",
		`"priority":5`:                      "/priority",
		`"rightsize":"mem"`:                 "off or cpu or all or role",
		`"rightsize":{}`:                    "/rightsize",
		`"rightsize":[]`:                    "/rightsize",
		`"priority":"best-effort"` + volume: "take low instead",
	} {
		if _, err := app.Parse([]byte(`{"id":"/a","cmd":"sleep 1",` + fields + "}")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", fields, err, want)
		}
	}
	for _, fields := range []string{`,"priority":"best-effort"`, volume} {
		how := &app.Reading{}
		if _, err := how.Parse("", []byte(`{"id":"/a","cmd":"sleep 1","rightsize":"all"`+fields+"}")); err != nil || !strings.Contains(strings.Join(how.Warnings, ""), "/rightsize has no effect") {
			t.Errorf("%s: %v, warnings %q", fields, err, how.Warnings)
		}
	}
}

func TestADefinitionWithoutRightsizeDoesNotDifferInIt(t *testing.T) {
	t.Parallel()
	stored, file := parsed(t, `"cmd":"sleep 1","rightsize":"all"`), parsed(t, `"cmd":"sleep 1"`)
	if got := app.Changed(&stored, &file); len(got) > 0 {
		t.Errorf("changed are %v", got)
	}
	file.Rightsize = dcos.RightsizeRole
	if got := app.Changed(&stored, &file); len(got) != 1 {
		t.Errorf("with role, changed are %v", got)
	}
}

func TestAJobNamesItsPriorityAtTheTopOrInItsRun(t *testing.T) {
	t.Parallel()
	const run = `"run":{"cmd":"true","cpus":1,"mem":32,"disk":0`
	for doc, refusal := range map[string]string{
		`"priority":"best-effort",` + run + "}":           "",
		run + `,"priority":"best-effort"}`:                "",
		`"priority":"low",` + run + `,"priority":"high"}`: "beside run.priority",
		`"priority":"lowest",` + run + "}":                "/priority",
		run + `,"priority":"lowest"}`:                     "/run/priority",
		run + `,"rightsize":"any"}`:                       "/run/rightsize",
	} {
		job, err := (&app.Reading{Strict: true}).ParseJob("", []byte(`{"id":"j",`+doc+"}"))
		if refusal != "" {
			if err == nil || !strings.Contains(err.Error(), refusal) {
				t.Errorf("%s: %v, want %q", doc, err, refusal)
			}
			continue
		}
		text, _ := json.Marshal(app.RenderJob(&job))
		again, err2 := (&app.Reading{Strict: true}).ParseJob("", text)
		if err != nil || err2 != nil || !again.Work.App("j", "r").BestEffort() {
			t.Errorf("%s is rendered as %s: %v, %v", doc, text, err, err2)
		}
	}
}

func TestARunLikeAnAppDoesNotTakeItsPriority(t *testing.T) {
	t.Parallel()
	like := parsed(t, `"cmd":"sleep 1","priority":"critical"`)
	for doc, want := range map[string]dcos.Priority{`{}`: dcos.PriorityNormal, `{"priority":"low"}`: dcos.PriorityLow} {
		if w, err := (&app.Reading{}).ParseWork("/run", &like, []byte(doc)); err != nil || w.Task.Priority != want {
			t.Errorf("%s: priority %s, %v", doc, w.Task.Priority, err)
		}
	}
}
