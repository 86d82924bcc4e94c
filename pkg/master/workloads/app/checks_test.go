package app_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
)

func withChecks(fields string) []byte {
	return []byte(`{"id":"/a","cmd":"run","portDefinitions":[{"port":0,"name":"http-api"},{"port":0,"name":"admin"}],` + fields + `}`)
}

func TestChecksHaveMarathonsDefaults(t *testing.T) {
	t.Parallel()
	a, err := app.Parse(withChecks(`"healthChecks":[{}],"check":{"tcp":{"portIndex":1}},"readinessChecks":[{}]`))
	if err != nil {
		t.Fatal(err)
	}
	want := []dcos.Check{
		{Purpose: dcos.ForHealth, Probe: dcos.ProbeHTTP, GraceMillis: 300_000, IntervalMillis: 60_000, TimeoutMillis: 20_000, DelayMillis: 15_000, MaxFailures: 3},
		{Purpose: dcos.ForInfo, Probe: dcos.ProbeTCP, Local: true, PortIndex: 1, IntervalMillis: 60_000, TimeoutMillis: 20_000, DelayMillis: 15_000},
		{
			Purpose: dcos.ForReadiness, Probe: dcos.ProbeHTTP, Path: "/", Name: "readinessCheck", PortName: "http-api",
			IntervalMillis: 30_000, TimeoutMillis: 10_000, Codes: []uint16{200},
		},
	}
	if diff := cmp.Diff(want, []dcos.Check{a.HealthChecks[0], *a.InfoCheck, *a.Readiness}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	// An agent gets them with the ports of the task.
	l := launch.New(&a, &dcos.Task{ID: "a.1", Ports: []uint16{31000, 31001}}, &dcos.Node{})
	var ports []uint16
	for _, c := range l.Checks {
		ports = append(ports, c.Port)
	}
	if diff := cmp.Diff([]uint16{31000, 31001, 31000}, ports); diff != "" || l.Checks[0].DelayMillis != 5000 {
		t.Errorf("ports of the launch %v, first probe after %d ms", ports, l.Checks[0].DelayMillis)
	}
}

// Every protocol and field survives rendering and parsing.
func TestChecksAreWrittenAsTheyAreRead(t *testing.T) {
	t.Parallel()
	for _, fields := range []string{
		`"healthChecks":[{"protocol":"MESOS_HTTP","path":"/up","portIndex":1,"gracePeriodSeconds":1,"intervalSeconds":2,"timeoutSeconds":0.5,"maxConsecutiveFailures":0,"delaySeconds":0,"ignoreHttp1xx":true}]`,
		`"healthChecks":[{"protocol":"HTTPS","port":443},{"protocol":"TCP"},{"protocol":"GRPC","service":"db"},{"protocol":"MESOS_GRPCS"}]`,
		`"healthChecks":[{"protocol":"COMMAND","command":{"value":"test -f ok"}}]`,
		`"container":{"type":"DOCKER","docker":{"image":"x"}},"healthChecks":[{"protocol":"MESOS_TCP","ipProtocol":"IPv6"}]`,
		`"check":{"http":{"port":80,"path":"/x","scheme":"HTTPS"},"intervalSeconds":5}`,
		`"check":{"exec":{"command":{"argv":["a","b"]}}}`,
		`"check":{"exec":{"command":{"shell":"true"}},"delaySeconds":0,"timeoutSeconds":1}`,
		`"readinessChecks":[{"name":"n","protocol":"HTTPS","path":"/r","portName":"admin","intervalSeconds":5,"timeoutSeconds":1,"httpStatusCodesForReady":[200,404],"preserveLastResponse":false}]`,
	} {
		first, err := app.Parse(withChecks(fields))
		if err != nil {
			t.Errorf("%s: %v", fields, err)
			continue
		}
		text, err := json.Marshal(app.Render(&first))
		if err != nil {
			t.Fatal(err)
		}
		again, err := app.Parse(text)
		if err != nil {
			t.Errorf("%s is written as %s: %v", fields, text, err)
			continue
		}
		if diff := cmp.Diff(first, again); diff != "" {
			t.Errorf("%s (-read +read again):\n%s", fields, diff)
		}
	}
}

func TestChecksThatCannotBeAreRefusedByName(t *testing.T) {
	t.Parallel()
	many := strings.TrimSuffix(strings.Repeat(`{},`, dcos.MaxHealthChecks+1), ",")
	for _, tt := range []struct{ fields, path, rule string }{
		{`"healthChecks":[` + many + `]`, "/healthChecks", "got 7 checks"},
		{`"healthChecks":[{"protocol":"UDP"}]`, "/healthChecks(0)/protocol", "enum"},
		{`"healthChecks":[{"protocol":"MESOS_COMMAND"}]`, "/healthChecks(0)/protocol", "enum"},
		{`"healthChecks":[{"portIndex":2}]`, "/healthChecks(0)/portIndex", "the app has 2 ports"},
		{`"healthChecks":[{"port":1,"portIndex":0}]`, "/healthChecks(0)/portIndex", "has no effect"},
		{`"healthChecks":[{"protocol":"COMMAND"}]`, "/healthChecks(0)/command", "must be given"},
		{`"healthChecks":[{"command":{"value":"x"}}]`, "/healthChecks(0)/command", "for no other"},
		{`"healthChecks":[{"protocol":"TCP","path":"/up"}]`, "/healthChecks(0)/path", "has no effect"},
		{`"healthChecks":[{"intervalSeconds":0}]`, "/healthChecks(0)/intervalSeconds", "error.min"},
		{`"healthChecks":[{"timeoutSeconds":4000}]`, "/healthChecks(0)/timeoutSeconds", "error.max"},
		{`"healthChecks":[{"ipProtocol":"IPv6"}]`, "/healthChecks(0)/ipProtocol", "IPv6 is for"},
		{`"healthChecks":[{"gracePeriod":1}]`, "/healthChecks(0)/gracePeriod", "unknown field"},
		{`"check":{}`, "/check", "exactly one"},
		{`"check":{"tcp":{},"http":{}}`, "/check", "exactly one"},
		{`"check":{"exec":{"command":{}}}`, "/check/exec/command", "exactly one"},
		{`"readinessChecks":[{},{}]`, "/readinessChecks", "1 or less"},
		{`"readinessChecks":[{"portName":"nope"}]`, "/readinessChecks(0)/portName", `"nope" is not the name`},
		{`"readinessChecks":[{"protocol":"TCP"}]`, "/readinessChecks(0)/protocol", "enum"},
		{`"readinessChecks":[{"intervalSeconds":5}]`, "/readinessChecks(0)/timeoutSeconds", "less than intervalSeconds"},
		{`"readinessChecks":[{"httpStatusCodesForReady":[]}]`, "/readinessChecks(0)/httpStatusCodesForReady", "got 0 codes"},
		{`"readinessChecks":[{"preserveLastResponse":true}]`, "/readinessChecks(0)/preserveLastResponse", "has no effect"},
	} {
		_, err := app.Parse(withChecks(tt.fields))
		var fields *dcos.InvalidFields
		if !errors.As(err, &fields) {
			t.Errorf("%s: %v", tt.fields, err)
			continue
		}
		found := false
		for _, f := range fields.Fields {
			found = found || f.Path == tt.path && strings.Contains(f.Code+" "+f.Rule, tt.rule)
		}
		if !found {
			t.Errorf("%s is refused for %+v, want %s: %s", tt.fields, fields.Fields, tt.path, tt.rule)
		}
	}
}
