package app_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

func TestFieldsAboutGPUsSurviveAnExport(t *testing.T) {
	t.Parallel()
	const kind = `"gpuModel":"A100,H100","gpuMem":40000`
	want := []dcos.Constraint{{Field: "gpuModel", Operator: dcos.Matches, Value: "A100,H100"}, {Field: "gpuMem", Operator: dcos.AtLeast, Value: "40000"}}
	how := &app.Reading{Strict: true}
	check := func(doc []byte, got *dcos.App, err error) {
		t.Helper()
		if err != nil || !cmp.Equal(got.Constraints, want) || got.Pod == nil && got.Need.AllGPUs() != 250 || got.Check() != nil {
			t.Fatalf("%s: needs %s and %v: %v, %v", doc, got.Need, got.Constraints, err, got.Check())
		}
	}
	for body, parse := range map[string]func([]byte) (dcos.App, error){
		`"cmd":"sleep 1","gpuShare":0.25`: app.Parse,
		`"containers":[{"name":"c","exec":{"command":{"shell":"sleep 1"}},"resources":{"cpus":1,"mem":9,"gpus":1}}]`: how.ParsePod,
	} {
		doc := []byte(`{"id":"/a",` + kind + "," + body + "}")
		for range 2 {
			got, err := parse(doc)
			check(doc, &got, err)
			doc = app.Minimal(&got)
		}
	}
	doc := []byte(`{"id":"a","run":{"cmd":"sleep 1","gpuShare":0.25,` + kind + `}}`)
	for range 2 {
		job, err := how.ParseJob("", doc)
		check(doc, &job.Work.Task, err)
		if doc, err = json.Marshal(app.RenderJob(&job)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAnUpdateChangesTheModelApartFromTheConstraints(t *testing.T) {
	t.Parallel()
	a, err := app.Parse([]byte(`{"id":"/a","cmd":"sleep 1","gpuShare":0.5,"gpuModel":"T4"}`))
	for _, c := range [][2]string{
		{`{"constraints":[["rack","IS","a"]]}`, "a T4"}, {`{"gpuModel":"A10"}`, "a A10"}, {`{"constraints":null}`, "A10"}, {`{"gpuModel":null,"gpuShare":null}`, ""},
	} {
		if err == nil {
			a, err = new(app.Reading).Merge(a, []byte(c[0]))
		}
		var values []string
		for _, one := range a.Constraints {
			values = append(values, one.Value)
		}
		if err != nil || strings.Join(values, " ") != c[1] {
			t.Fatalf("%s: %v, %v", c[0], a.Constraints, err)
		}
	}
}

func TestContradictionsAboutGPUsAreRefusedByName(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]string{
		`"gpus":0.5`:                           "write gpuShare: 0.5",
		`"gpuShare":1`:                         "/gpuShare",
		`"gpuShare":0.0001`:                    "/gpuShare",
		`"gpuShare":0.5,"gpus":1`:              "beside gpus",
		`"gpuModel":"T4"`:                      "give gpus too",
		`"gpus":1,"gpuModel":"T4,"`:            "/gpuModel",
		`"gpus":1,"gpuMem":-1`:                 "/gpuMem",
		`"constraints":[["a","at least","1"]]`: "is unknown",
		`"gpuShare":0.5,"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","persistent":{"size":9}}]}`: "persistent volumes",
	} {
		if _, err := app.Parse([]byte(`{"id":"/a","cmd":"sleep 1",` + fields + "}")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", fields, err, want)
		}
	}
}
