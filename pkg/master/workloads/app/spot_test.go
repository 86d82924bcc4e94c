package app_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

func TestSpotSurvivesAnExport(t *testing.T) {
	t.Parallel()
	how := &app.Reading{Strict: true}
	for body, parse := range map[string]func([]byte) (dcos.App, error){`"cmd":"sleep 1"`: app.Parse, onePod: how.ParsePod} {
		doc := []byte(`{"id":"/a","spot":true,` + body + "}")
		for range 2 {
			got, err := parse(doc)
			if err != nil || !got.Spot {
				t.Fatalf("%s: spot is %t, %v", doc, got.Spot, err)
			}
			doc = app.Minimal(&got)
		}
	}
	doc := []byte(`{"id":"a","run":{"cmd":"sleep 1","spot":true}}`)
	for range 2 {
		job, err := how.ParseJob("", doc)
		if err != nil || !job.Work.Task.Spot {
			t.Fatalf("%s: spot is %t, %v", doc, job.Work.Task.Spot, err)
		}
		if doc, err = json.Marshal(app.RenderJob(&job)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestSpotIsRefusedOrWarnedAboutWhereItCannotHold(t *testing.T) {
	t.Parallel()
	const volume = `true,"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW",`
	for value, want := range map[string]string{
		`"often"`:                             "/spot",
		volume + `"persistent":{"size":9}}]}`: "data would be lost",
		volume + `"hostPath":"/srv"}]}`:       "/spot has no effect",
	} {
		how := &app.Reading{}
		_, err := how.Parse("", []byte(`{"id":"/a","cmd":"sleep 1","spot":`+value+"}"))
		said := strings.Join(how.Warnings, "")
		if err != nil {
			said = err.Error()
		}
		if !strings.Contains(said, want) {
			t.Errorf("%s: it says %q, want %q", value, said, want)
		}
	}
}
