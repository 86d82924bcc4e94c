package service

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const asking = "pods: {head: {image: i, ports: {demand: 2000}}, worker: {image: i, on-demand: 2"

func TestInstancesOnDemandNeedSomebodyWhoAsksAndKeepNoData(t *testing.T) {
	t.Parallel()
	for spec, want := range map[string]string{
		"level: 4\n" + asking + "}}":                                      "needs `level: 5`",
		"level: 4\npods: {web: {image: i, shm: 100}}":                     "needs `level: 5`",
		"level: 5\npods: {web: {image: i, shm: 1, containers: {c: {}}}}":  "belongs to each of the containers",
		"level: 5\npods: {worker: {image: i, on-demand: 2}}":              "a port named demand",
		"level: 5\n" + asking + ", count: 1}}":                            "cannot be combined",
		"level: 5\n" + asking + ", volumes: {v: {path: /v, size: 100}}}}": "cannot be combined",
		"level: 5\njob: head\n" + asking + "}}":                           "in a job",
		"level: 5\n" + asking + "000}}":                                   "from 0 to 1000",
	} {
		if _, err := Open(&dcos.ServiceConfig{Service: "/s", Spec: spec}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", spec, err, want)
		}
	}
}

func FuzzWantedInstances(f *testing.F) {
	def, err := Open(&dcos.ServiceConfig{Service: "/s", Spec: "level: 5\n" + asking + "}}"})
	if err != nil {
		f.Fatal(err)
	}
	f.Add("worker-1 worker-4294967295\nworker-1 worker-3")
	f.Add("head-0 worker--1")
	f.Fuzz(func(t *testing.T, text string) {
		numbers, _, _ := wanted(def, def.podType("worker"), text)
		for _, n := range numbers {
			if len(numbers) > 2 || !strings.Contains(text, InstanceName("worker", n)) {
				t.Errorf("%q asks for %v", text, numbers)
			}
		}
	})
}
