package workloads

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// outlookLife is for how long an outlook serves further requests, such as those for the next pages.
const outlookLife = 5 * time.Second

// outlook is the newest outlook on the queue. One is computed at a time.
type outlook struct {
	mu   sync.Mutex
	at   dcos.Time
	last scheduler.Outlook
}

// on returns an outlook that knows the runs.
func (o *outlook) on(v state.View, now dcos.Time, runs []*dcos.Run) scheduler.Outlook {
	o.mu.Lock()
	defer o.mu.Unlock()
	stale := now.Sub(o.at).Abs() > outlookLife || o.last.Kept != "" && v.Whole().Waiting(o.last.Kept) == 0
	if len(runs) > 0 && (stale || slices.ContainsFunc(runs, func(r *dcos.Run) bool { _, ok := o.last.Starts[r.App]; return !ok && !r.Suspended })) {
		o.at, o.last = now, scheduler.Foresee(v, now, "")
	}
	return o.last
}

var queueColumns = map[string]api.Column[client.WaitingRun]{
	"id":            {Text: func(e client.WaitingRun) string { return e.ID }},
	"job":           {Text: func(e client.WaitingRun) string { return e.Job }},
	"state":         {Text: func(e client.WaitingRun) string { return e.State }},
	"role":          {Text: func(e client.WaitingRun) string { return e.Role }},
	"createdAt":     {Text: func(e client.WaitingRun) string { return e.CreatedAt }},
	"expectedStart": {Text: func(e client.WaitingRun) string { return e.ExpectedStart }},
}

func (s *server) queue(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	active := v.ActiveRuns()
	if name := r.URL.Query().Get("object"); name != "" {
		j, err := findJob(v, name)
		if err != nil {
			return err
		}
		active = v.ActiveRunsOf(j.ID)
	}
	runs := slices.DeleteFunc(slices.Collect(active), func(r *dcos.Run) bool { return v.Waiting(r.App) == 0 && !r.Suspended })
	key := func(r *dcos.Run) string { return fmt.Sprintf("%016x%s", int64(r.CreatedAt), r.ID) }
	slices.SortFunc(runs, func(a, b *dcos.Run) int {
		return cmp.Or(cmp.Compare(a.CreatedAt, b.CreatedAt), cmp.Compare(a.ID, b.ID))
	})
	o := s.outlook.on(v, s.State.Time(), runs)
	page, err := api.Page(r.URL.Query(), v.Index(), runs, key, func(r *dcos.Run) client.WaitingRun {
		row, _ := v.App(r.App) // it has not ended
		return client.WaitingRun{
			Run: runRow(v, r), Role: string(row.App.EffectiveRole()), Priority: row.App.Priority.String(), Waiting: v.Waiting(r.App),
			Need: present.Resources(row.App.Need), Kept: o.Kept == r.App, ExpectedStart: o.Starts[r.App].String(),
		}
	}, queueColumns)
	if err == nil {
		api.WriteJSON(w, http.StatusOK, page)
	}
	return err
}
