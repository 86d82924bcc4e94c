package integration

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// An operator watches a framework, announces maintenance, drains its agent and tears it down.
// It covers scenarios 77, 78 and 82 with a real agent.
func TestFrameworkIsWatchedDrainedAndTornDownByAnOperator(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	m := d.mesos(t)
	ask := func(method, path, body string) string {
		t.Helper()
		status, answer := d.send(t, method, "/mesos/"+path, m.token, body)
		if status != http.StatusOK {
			t.Fatalf("%s %s: %d %s", path, body, status, answer)
		}
		return answer
	}
	shows := func(path, want string) {
		t.Helper()
		eventually(t, time.Minute, path+" shows "+want, func() error {
			if got := ask(http.MethodGet, path, ""); !strings.Contains(got, want) {
				return fmt.Errorf("it is %s", got)
			}
			return nil
		})
	}
	told := operatorEvents(t, m)
	told("SUBSCRIBED", "marathon")
	s := m.subscribe(t, mesosObject{"failover_timeout": 600})
	o := s.offer()
	stubborn := o.task("a", "trap '' TERM; while :; do sleep 1; done")
	stubborn["kill_policy"] = mesosObject{"grace_period": mesosObject{"nanoseconds": time.Hour}}
	s.launch(o, stubborn)
	s.reaches("a", "TASK_RUNNING")
	told("FRAMEWORK_ADDED", s.id)
	told("TASK_UPDATED", "TASK_RUNNING")

	ask(http.MethodPost, "maintenance/schedule", `{"windows":[{"machine_ids":[{"hostname":"`+o.Hostname+`"}],"unavailability":{"start":{"nanoseconds":1900000000000000000}}}]}`)
	s.next("INVERSE_OFFERS", nil)
	shows("maintenance/status", s.id)
	s.next("OFFERS", func(e mesosEvent) bool { return strings.Contains(e.Raw, "1900000000000000000") })

	agent := `"agent_id":{"value":"` + o.Agent.Value + `"}`
	ask(http.MethodPost, "api/v1", `{"type":"DRAIN_AGENT","drain_agent":{`+agent+`,"max_grace_period":{"seconds":1}}}`)
	if end := s.reaches("a", "TASK_KILLED"); end.Reason != "REASON_AGENT_DRAINING" {
		t.Errorf("%+v", end)
	}
	told("TASK_UPDATED", "TASK_KILLED")
	shows("slaves", `"DRAINED"`)
	ask(http.MethodPost, "api/v1", `{"type":"REACTIVATE_AGENT","reactivate_agent":{`+agent+`}}`)
	shows("frameworks", `"offers":[{`)

	ask(http.MethodPost, "api/v1", `{"type":"DEACTIVATE_AGENT","deactivate_agent":{`+agent+`}}`)
	d.app(t, `{"id":"/waits","cmd":"true","cpus":0.1,"mem":32}`)
	d.whyText(t, "/waits", "dcos node reactivate")
	d.must(t, "marathon", "app", "remove", "/waits", "--force")

	var metrics map[string]float64
	if err := json.Unmarshal([]byte(ask(http.MethodGet, "metrics/snapshot", "")), &metrics); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"elected", "messages_launch_tasks", "tasks_killed", "operator_event_stream_subscribers"} {
		if got := metrics["master/"+name]; got != 1 {
			t.Errorf("master/%s is %v, want 1", name, got)
		}
	}
	ask(http.MethodPost, "teardown", "frameworkId="+s.id)
	s.next("ERROR", nil)
	told("FRAMEWORK_REMOVED", s.id)
	d.allEnded(t)
}

// operatorEvents subscribes to the operator API. The function that it returns reads on to an
// event of a type that contains a text.
func operatorEvents(t *testing.T, m mesosMaster) func(kind, text string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, m.url+"/api/v1", strings.NewReader(`{"type":"SUBSCRIBE"}`))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", "token="+m.token)
	answer, err := (&http.Client{Transport: m.http.Transport, Timeout: 5 * time.Minute}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = answer.Body.Close() })
	in := bufio.NewReader(answer.Body)
	return func(kind, text string) {
		t.Helper()
		for {
			e, err := readMesosEvent(in)
			if err != nil {
				t.Fatalf("no %s with %s: %v", kind, text, err)
			}
			if e.Type == kind && strings.Contains(e.Raw, text) {
				return
			}
		}
	}
}
