package app_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

func carefulDoc(strategy, more string) []byte {
	return []byte(`{"id":"/web","cmd":"serve","upgradeStrategy":` + strategy + more + `}`)
}

func TestCanaryAndRollbackHaveDefaultsAndAreReadBack(t *testing.T) {
	t.Parallel()
	usual := &dcos.Rollback{DeadlineMillis: 600_000, StableMillis: 10_000, Failures: 3}
	for strategy, want := range map[string]dcos.App{
		`{}`:                                 {},
		`{"rollback":{}}`:                    {Rollback: usual},
		`{"rollback":{"deadlineSeconds":8}}`: {Rollback: &dcos.Rollback{DeadlineMillis: 8000, StableMillis: 4000, Failures: 3}},
		`{"canary":{}}`:                      {Rollback: usual, Canary: &dcos.Canary{Instances: 1, Share: 10, MinRequests: 20}},
		`{"canary":{"instances":2,"percent":50,"promoteAfterSeconds":1.5,"minimumRequests":0},"rollback":{"stableSeconds":0,"failures":1}}`: {
			Rollback: &dcos.Rollback{DeadlineMillis: 600_000, Failures: 1}, Canary: &dcos.Canary{Instances: 2, Share: 50, PromoteMillis: 1500},
		},
	} {
		a, err := app.Parse(carefulDoc(strategy, ""))
		if err != nil {
			t.Fatal(err)
		}
		pod, err := app.ParsePod([]byte(`{"id":"/p","scheduling":{"upgrade":` + strategy + `},"containers":[{"name":"c","resources":{"cpus":1,"mem":32},"exec":{"command":{"shell":"serve"}}}]}`))
		if err != nil {
			t.Fatal(err)
		}
		doc, _ := json.Marshal(app.Render(&a))
		again, _ := app.Parse(doc)
		doc, _ = json.Marshal(app.RenderPod(&pod))
		podAgain, _ := app.ParsePod(doc)
		scaled, _ := app.Merge(a, []byte(`{"instances":2}`))
		for _, got := range []dcos.App{a, again, pod, podAgain, scaled} {
			if diff := cmp.Diff(want, dcos.App{Canary: got.Canary, Rollback: got.Rollback}); diff != "" {
				t.Errorf("%s: %s", strategy, diff)
			}
		}
		for _, patch := range []string{`{"upgradeStrategy":null}`, `{"upgradeStrategy":{"minimumHealthCapacity":1}}`} {
			if got, err := app.Merge(a, []byte(patch)); err != nil || got.Canary != nil || got.Rollback != nil {
				t.Errorf("%s leaves %+v and %+v, %v", patch, got.Canary, got.Rollback, err)
			}
		}
	}
}

func TestACanaryThatCannotWorkIsRefusedByName(t *testing.T) {
	t.Parallel()
	const volume = `,"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","persistent":{"size":1}}]}`
	for _, row := range [][3]string{
		{`{"canary":{}}`, volume, "/upgradeStrategy/canary: cannot be used with persistent volumes"},
		{`{"canary":{}}`, `,"fence":"lease"`, "cannot be used with a fence"},
		{`{"canary":{}}`, `,"everyNode":true`, "cannot be used with everyNode"},
		{`{"canary":{}}`, `,"labels":{"MARATHON_SINGLE_INSTANCE_APP":"true"}`, "cannot be used with the label"},
		{`{"canary":true}`, "", "expected an object"},
		{`{"canary":{"percent":100}}`, "", "percent: got 100, expected 99 or less"},
		{`{"canary":{"percent":0.1}}`, "", "percent: got 0.1, expected 1 or more"},
		{`{"canary":{"instances":1.5}}`, "", "a whole number"},
		{`{"canary":{"share":5}}`, "", "share: unknown field, expected one of: instances, percent"},
		{`{"rollback":{"deadlineSeconds":5,"stableSeconds":5}}`, "", "must be less than deadlineSeconds"},
	} {
		if _, err := (&app.Reading{}).Parse("", carefulDoc(row[0], row[1])); err == nil || !strings.Contains(err.Error(), row[2]) {
			t.Errorf("%s%s: %v, want %q", row[0], row[1], err, row[2])
		}
	}
	fenced, err := app.Parse(carefulDoc(`{"rollback":{}}`, `,"fence":"lease"`))
	if err != nil || fenced.Upgrade != (dcos.Upgrade{MinHealth: 0.5}) {
		t.Fatalf("a fenced app with a rollback: %+v, %v", fenced.Upgrade, err)
	}
	if _, err := app.Merge(fenced, []byte(`{"fence":null,"upgradeStrategy":{"canary":{}}}`)); err == nil || !strings.Contains(err.Error(), "the present version, which has a fence") {
		t.Errorf("a canary beside fenced instances: %v", err)
	}
}
