package app_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

func withRule(rule, more string) []byte {
	return []byte(`{"id":"/web","cmd":"serve","portDefinitions":[{"name":"http"},{"name":"admin"}],"autoscale":` + rule + more + `}`)
}

func TestARuleIsReadAndRenderedWhole(t *testing.T) {
	t.Parallel()
	a, err := app.Parse(withRule(`{"min":2,"max":50,"cpu":70,"memory":80,"requests":0.5,"calmSeconds":1.5,
		"metric":{"port":"admin","name":"jobs{queue=\"a\"}","target":30,"shared":true},
		"schedules":[{"from":"0 8 * * 1-5","until":"0 18 * * *","timezone":"Europe/Berlin","min":10}]}`, ""))
	if err != nil {
		t.Fatal(err)
	}
	want := &dcos.Autoscale{
		Min: 2, Max: 50, CPU: 70, Memory: 80, Requests: 0.5, CalmMillis: 1500,
		Metric:    &dcos.Metric{Path: "/metrics", PortIndex: 1, Name: `jobs{queue="a"}`, Target: 30, Shared: true},
		Schedules: []dcos.ScaleWindow{{From: "0 8 * * 1-5", Until: "0 18 * * *", Zone: "Europe/Berlin", Min: 10}},
	}
	if d := cmp.Diff(want, a.Autoscale); d != "" || a.Instances != 2 || a.Check() != nil {
		t.Errorf("%d instances, %v, rule (-want +got):\n%s", a.Instances, a.Check(), d)
	}
	full, err := json.Marshal(app.Render(&a))
	if err != nil {
		t.Fatal(err)
	}
	for _, doc := range [][]byte{full, app.Minimal(&a)} {
		if again, err := app.Parse(doc); err != nil || !cmp.Equal(want, again.Autoscale) {
			t.Errorf("%s is read as %+v, %v", doc, again.Autoscale, err)
		}
	}
	moved, err := new(app.Reading).Merge(a, []byte(`{"portDefinitions":[{"name":"admin"}]}`))
	if err != nil || moved.Autoscale.Metric.PortIndex != 0 || a.Autoscale.Metric.PortIndex != 1 {
		t.Errorf("the metric has not followed its port: %v", err)
	}
}

func TestARuleThatCannotWorkIsRefusedInClearWords(t *testing.T) {
	t.Parallel()
	const day = `"from":"0 8 * * *","until":"0 18 * * *"`
	for _, tt := range []struct{ rule, more, want string }{
		{`true`, "", "expected an object"},
		{`{"cpu":70}`, "", "/autoscale/max"},
		{`{"min":5,"max":2,"cpu":70}`, "", "expected at most max, which is 2"},
		{`{"min":-1,"max":2,"cpu":70}`, "", "expected 0 or more"},
		{`{"min":0,"max":0}`, "", "expected 1 or more"},
		{`{"max":2.5,"cpu":70}`, "", "a whole number"},
		{`{"max":5}`, "", "must say what to scale by"},
		{`{"max":5,"cpus":70}`, "", "unknown field"},
		{`{"max":5,"cpu":0.7}`, "", "a percentage of 1 or more"},
		{`{"max":5,"cpu":100}`, "", "no instance can use more"},
		{`{"max":5,"requests":-3}`, "", "got -3"},
		{`{"max":5,"requests":1e999}`, "", "or less"},
		{`{"max":5,"memory":50}`, `,"mem":0`, "which is 0"},
		{`{"max":5,"cpu":70,"calmSeconds":0}`, "", "expected 1 or more"},
		{`{"min":0,"max":5,"cpu":70}`, "", "nothing could wake the app"},
		{`{"max":5,"cpu":70}`, `,"everyNode":true`, "everyNode"},
		{`{"max":5,"cpu":70}`, `,"labels":{"MARATHON_SINGLE_INSTANCE_APP":"true"}`, "expected 1 for an app labelled"},
		{`{"max":5,"cpu":70,"suspended":true}`, `,"instances":3`, "must not be true with 3 instances"},
		{`{"max":5,"metric":{"name":"jobs"}}`, "", "/metric/target"},
		{`{"max":5,"metric":{"target":1,"port":8080}}`, "", "there is no port with index 8080"},
		{`{"max":5,"metric":{"target":1,"path":"/a b"}}`, "", "without spaces"},
		{`{"max":5,"metric":{"target":1,"name":"a{"}}`, "", "expected a name like"},
		{`{"max":5,"schedules":[{` + day + `}]}`, "", "must have a min"},
		{`{"max":5,"schedules":[{` + day + `,"min":6}]}`, "", "expected 1 to 5"},
		{`{"max":5,"schedules":[{` + day + `,"min":4,"max":3}]}`, "", "at most its max"},
		{`{"max":5,"schedules":[{` + day + `,"min":2,"timezone":"Mars/Base"}]}`, "", "timezone"},
		{`{"max":5,"schedules":[{"from":"8am","until":"0 18 * * *","min":2}]}`, "", "/from"},
		{`{"max":5,"schedules":[{"from":"31 * * * *","until":"31 0-23 * * * ","min":2}]}`, "", "would never end"},
		{`{"max":5,"schedules":[{"from":"0 0 1 11 *","until":"0 0 31 11 *","min":2}]}`, "", "never fires"},
	} {
		if _, err := app.Parse(withRule(tt.rule, tt.more)); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s%s: got %v, want an error with %q", tt.rule, tt.more, err, tt.want)
		}
	}
}
