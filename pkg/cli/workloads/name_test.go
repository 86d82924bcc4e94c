package workloads

import (
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/client"
)

func TestTheLogsOfAnAppAreThoseOfItsLiveTasksOrOfItsLastOne(t *testing.T) {
	t.Parallel()
	var got []string
	for _, k := range logged([]client.Task{
		{ID: "old", App: "/a", Node: "n", State: "failed", CreatedAt: "1", EndedAt: "2"},
		{ID: "live", App: "/a", Node: "n", State: "running", CreatedAt: "3"},
		{ID: "first", App: "/b", Node: "n", State: "failed", CreatedAt: "4", EndedAt: "5"},
		{ID: "last", App: "/b", Node: "n", State: "failed", CreatedAt: "6", EndedAt: "7"},
		{ID: "waiting", App: "/b", State: "waiting", CreatedAt: "8"},
	}, false) {
		got = append(got, k.ID)
	}
	if want := []string{"live", "last"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
