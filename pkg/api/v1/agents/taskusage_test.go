package agents

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

type measured map[dcos.TaskID]client.UsageSample

func (m measured) Newest() map[dcos.TaskID]client.UsageSample { return m }

func (m measured) Measure(_ context.Context, id dcos.TaskID) (client.TaskUsage, error) {
	s, ok := m[id]
	if !ok {
		return client.TaskUsage{}, dcos.ErrNotFound
	}
	return client.TaskUsage{Task: string(id), Window: []client.UsageSample{s}}, nil
}

func TestAgentTellsWhatItsTasksUse(t *testing.T) {
	t.Parallel()
	h := apitest.Handler(apitest.Admin(), Dialect(Config{
		Node: "n1", Usage: measured{"b": {CPUs: 0.5, Pids: 2}, "a": {CPUs: 1}}, Log: apitest.Quiet(),
	}))
	var node client.NodeTaskUsage
	if w := apitest.Do(h, "GET", "/system/v1/agent/n1/usage", ""); w.Code != 200 || json.Unmarshal(w.Body.Bytes(), &node) != nil {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	want := client.NodeTaskUsage{Node: "n1", Tasks: []client.TaskNow{
		{Task: "a", UsageSample: client.UsageSample{CPUs: 1}}, {Task: "b", UsageSample: client.UsageSample{CPUs: 0.5, Pids: 2}},
	}}
	if d := cmp.Diff(want, node); d != "" {
		t.Error(d)
	}
	var one client.TaskUsage
	if w := apitest.Do(h, "GET", "/system/v1/agent/n1/usage/b", ""); w.Code != 200 || json.Unmarshal(w.Body.Bytes(), &one) != nil || one.Task != "b" || one.Window[0].Pids != 2 {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if w := apitest.Do(h, "GET", "/system/v1/agent/n1/usage/nobody", ""); w.Code != 404 {
		t.Errorf("an unknown task: %d %s", w.Code, w.Body)
	}
	none := apitest.Handler(apitest.Admin(), Dialect(Config{Node: "n1", Log: apitest.Quiet()}))
	if w := apitest.Do(none, "GET", "/system/v1/agent/n1/usage", ""); w.Code != 200 || w.Body.String() != "{\"node\":\"n1\",\"tasks\":[]}\n" {
		t.Errorf("without a meter: %d %q", w.Code, w.Body)
	}
	if w := apitest.Do(none, "GET", "/system/v1/agent/n1/usage/b", ""); w.Code != 404 {
		t.Errorf("without a meter: %d %s", w.Code, w.Body)
	}
}
