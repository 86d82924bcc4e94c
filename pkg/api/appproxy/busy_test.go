package appproxy

import (
	"context"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestTheLeaderHearsOfRequestsToWithdrawnTasks(t *testing.T) {
	w := newWorld(t)
	w.serve("slow", func(http.ResponseWriter, *http.Request) {
		if tasks, some := w.portal.busy.withdrawn(w.View()); len(tasks) > 0 || !some {
			t.Errorf("while it serves: %v, %t", tasks, some)
		}
		id := slices.Collect(w.View().TasksOf("/slow"))[0].ID
		w.Do(state.StopTasks{Tasks: []dcos.TaskID{id}, Final: true})
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		var told []uint32
		err := w.portal.Run(ctx, func(_ context.Context, tasks map[dcos.TaskID]uint32) {
			if told = append(told, tasks[id]); len(told) == 2 {
				cancel()
			}
		})
		if err != nil || !slices.Equal(told, []uint32{60, 60}) {
			t.Errorf("told of %v (%v)", told, err)
		}
	})
	w.want(http.StatusOK, "", "GET /service/slow/", w.as("admin"))
	if tasks, some := w.portal.busy.withdrawn(w.View()); some {
		t.Errorf("after the answer: %v", tasks)
	}
}
