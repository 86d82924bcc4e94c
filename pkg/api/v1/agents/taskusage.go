package agents

import (
	"context"
	"maps"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// TaskUsage measures what the tasks of an agent use.
type TaskUsage interface {
	// Newest returns the last sample of every task.
	Newest() map[dcos.TaskID]client.UsageSample
	// Measure returns everything that is known about one task. It returns
	// dcos.ErrNotFound if the task is not here.
	Measure(ctx context.Context, id dcos.TaskID) (client.TaskUsage, error)
}

// usage answers with the usage of all tasks on the node.
func (a *agentServer) usage(w http.ResponseWriter, _ *http.Request) error {
	out := client.NodeTaskUsage{Node: string(a.Node), Tasks: []client.TaskNow{}}
	if a.Usage != nil {
		newest := a.Usage.Newest()
		for _, id := range slices.Sorted(maps.Keys(newest)) {
			out.Tasks = append(out.Tasks, client.TaskNow{Task: string(id), UsageSample: newest[id]})
		}
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// taskUsage answers with the present and past usage of one task.
func (a *agentServer) taskUsage(w http.ResponseWriter, r *http.Request) error {
	id := dcos.TaskID(r.PathValue("task"))
	if a.Usage == nil {
		return dcos.ErrNotFound
	}
	out, err := a.Usage.Measure(r.Context(), id)
	if err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}
