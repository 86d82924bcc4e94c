package marathon

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

// listDeployments handles GET /v2/deployments.
func (s *server) listDeployments(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	out := []client.DeploymentInfo{}
	for d := range v.Deployments() {
		if v.Outermost(d) == d.ID || d.Trial != nil { // canaries are decided on one app at a time
			out = append(out, renderDeployment(v, d))
		}
	}
	for _, d := range v.GroupDeployments() {
		if d.State == state.GroupRunning {
			info := group.Info(v, d)
			for i := range info.CurrentActions {
				a := &info.CurrentActions[i]
				a.ReadinessCheckResults = readiness(v, dcos.AppID(a.App+a.Pod))
			}
			out = append(out, info)
		}
	}
	slices.SortStableFunc(out, func(a, b client.DeploymentInfo) int { return strings.Compare(a.Version, b.Version) })
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// cancelDeployment handles DELETE /v2/deployments/{id}. Without force, another
// deployment restores the previous definition; with force, the app stays as it
// is.
func (s *server) cancelDeployment(w http.ResponseWriter, r *http.Request) error {
	o, err := s.options(r, false)
	if err != nil {
		return err
	}
	id := dcos.DeploymentID(r.PathValue("id"))
	noDeployment := &apiError{http.StatusNotFound, fmt.Sprintf("Deployment '%s' does not exist", id), dcos.ErrNotFound}
	if g, ok := s.State.Local(r).GroupDeployment(id); ok && g.State == state.GroupRunning {
		return s.cancelGroupDeployment(w, r, o, id, noDeployment)
	}
	d, ok := s.State.Local(r).Deployment(id)
	if !ok {
		return noDeployment
	}
	if err := api.MayReach(r, d.App); err != nil {
		return err
	}
	if o.dryRun {
		if err := s.State.Admit(r, s.State.Local(r), state.CancelDeployment{ID: id, Force: o.force}); err != nil {
			return err
		}
		would := fmt.Sprintf("cancel deployment %s and restore the previous definition of app %s", id, d.App)
		switch {
		case o.force:
			would = fmt.Sprintf("cancel deployment %s and leave app %s as it is now", id, d.App)
		case d.Care != nil && d.Care.Returns:
			would = fmt.Sprintf("cancel deployment %s and return app %s to its last good version, %s", id, d.App, d.Good)
		case d.Before == 0:
			would = fmt.Sprintf("cancel deployment %s and delete app %s, which it created", id, d.App)
		}
		api.WriteJSON(w, http.StatusOK, client.DryRun{DryRun: true, Would: []string{would}})
		return nil
	}
	res, err := s.State.Propose(r, state.CancelDeployment{ID: id, Force: o.force})
	switch {
	case errors.Is(err, dcos.ErrNotFound):
		return noDeployment
	case err != nil:
		return err
	case o.force:
		w.WriteHeader(http.StatusAccepted)
		return nil
	}
	writeDeployment(w, http.StatusOK, res, nil)
	return nil
}

// queue handles GET /v2/queue.
func (s *server) queue(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	now, out := s.State.Time(), []client.QueueEntry{}
	explainer := scheduler.NewExplainer(v, now) // shared, because it has to read all nodes
	for id, n := range v.WaitingApps() {
		row, ok := v.App(id)
		if !ok || row.Deleting || !row.App.Listed() {
			continue
		}
		entry := client.QueueEntry{App: app.Render(row.App), Count: n, Role: string(row.App.EffectiveRole()), Since: waitingSince(v, id), Delay: delayOf(row, now)}
		if row.App.Pod != nil {
			pod := app.RenderPod(row.App)
			entry.Pod = &pod
		}
		why, err := explainer.Count(id)
		if err != nil {
			return fmt.Errorf("explain why %s waits: %w", id, err)
		}
		entry.ProcessedOffersSummary = offersSummary(why)
		out = append(out, entry)
	}
	api.WriteJSON(w, http.StatusOK, client.Queue{Queue: out})
	return nil
}

// waitingSince returns when the oldest waiting task of an app was created.
func waitingSince(v state.View, id dcos.AppID) string {
	var first dcos.Time
	for k := range v.TasksOf(id) {
		if k.State == dcos.TaskWaiting && (first == 0 || k.CreatedAt < first) {
			first = k.CreatedAt
		}
	}
	return first.String()
}

func delayOf(row *state.AppRow, now dcos.Time) client.QueueDelay {
	remaining := row.Backoff.Until - now
	if remaining <= 0 {
		return client.QueueDelay{Overdue: true}
	}
	return client.QueueDelay{TimeLeftSeconds: int((remaining + 999) / 1000)}
}

// rejectReasons are Marathon's reasons to reject an offer in the order in which
// Marathon checks them, each with the corresponding filters of package
// placement.
var rejectReasons = []struct {
	reason  string
	filters []placement.Filter
}{
	{"UnfulfilledRole", []placement.Filter{placement.FilterRole, placement.FilterQuota}},
	{"UnfulfilledConstraint", []placement.Filter{placement.FilterConstraint, placement.FilterVolumes, placement.FilterSpot, placement.FilterImages, placement.FilterVersion, placement.FilterFirewall, placement.FilterOverlay}},
	{"NoCorrespondingReservationFound", nil},
	{"AgentMaintenance", []placement.Filter{placement.FilterInactive, placement.FilterDrained}},
	{"InsufficientCpus", []placement.Filter{placement.FilterCPUs}},
	{"InsufficientMemory", []placement.Filter{placement.FilterMem}},
	{"InsufficientDisk", []placement.Filter{placement.FilterDisk, placement.FilterDisks, placement.FilterMounts}},
	{"InsufficientGpus", []placement.Filter{placement.FilterGPUs}},
	{"InsufficientPorts", []placement.Filter{placement.FilterPorts}},
	{"DeclinedScarceResources", nil},
}

// offersSummary presents each node as one offer.
func offersSummary(why scheduler.Why) client.OffersSummary {
	var rejected [placement.Filters]int
	nodes, refused := 0, 0
	for _, h := range why.Holds {
		if h.Placement == nil {
			continue
		}
		nodes = h.Placement.Nodes
		for _, r := range h.Placement.Reasons {
			rejected[r.Filter] += r.Nodes
			refused += r.Nodes
		}
		break
	}
	rows, remaining := make([]client.RejectSummary, len(rejectReasons)), nodes
	for i, r := range rejectReasons {
		rows[i] = client.RejectSummary{Reason: r.reason, Processed: remaining}
		for _, f := range r.filters {
			rows[i].Declined += rejected[f]
		}
		remaining -= rows[i].Declined
	}
	return client.OffersSummary{
		ProcessedOffersCount: nodes, UnusedOffersCount: refused,
		RejectSummaryLastOffers: rows, RejectSummaryLaunchAttempt: rows,
	}
}

// resetDelay handles DELETE /v2/queue/{id}/delay.
func (s *server) resetDelay(w http.ResponseWriter, r *http.Request) error {
	path, ok := strings.CutSuffix(r.PathValue("id"), "/delay")
	if !ok {
		return errNoMethod(r)
	}
	id, err := kindApp.parseID(path)
	if err != nil {
		return err
	}
	o, err := s.options(r, false)
	if err != nil {
		return err
	}
	v := s.State.Local(r)
	if row, ok := v.App(id); !ok || !row.App.Listed() || v.Waiting(id) == 0 {
		return &apiError{http.StatusNotFound, fmt.Sprintf("App '%s' not found in task queue", id), dcos.ErrNotFound}
	}
	if o.dryRun {
		api.WriteJSON(w, http.StatusOK, client.DryRun{DryRun: true, Would: []string{fmt.Sprintf("start the waiting instances of app %s without delay", id)}})
		return nil
	}
	if _, err := s.State.Propose(r, state.ResetBackoff{App: id}); err != nil {
		return kindApp.translate(err, id)
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// info handles GET /v2/info.
func (s *server) info(w http.ResponseWriter, _ *http.Request) error {
	leader := s.leaderAddr()
	cluster, _ := s.State.Feed.View().Cluster()
	out := map[string]any{
		"name": "marathon", "version": version, "buildref": s.Version.Version + " " + s.Version.Commit, "elected": leader != "",
		"frameworkId": cluster.ID,
		"marathon_config": map[string]any{
			"features": []string{}, "local_port_min": 10000, "local_port_max": 20000, "framework_name": "marathon",
			"failover_timeout": 604800, "ha": true, "checkpoint": true, "executor": "//cmd", "mesos_role": "*", "hostname": leader,
			"max_instances_per_offer": 5, "task_launch_timeout": 300000, "task_launch_confirm_timeout": 300000, "task_reservation_timeout": 20000,
			"reconciliation_initial_delay": 15000, "reconciliation_interval": 600000, "scale_apps_initial_delay": 15000,
			"scale_apps_interval": 300000, "new_group_enforce_role": "off",
		},
		"zookeeper_config": map[string]any{},
		"http_config":      map[string]any{"http_port": nil, "https_port": nil},
	}
	if leader != "" {
		out["leader"] = leader
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// leader handles GET /v2/leader.
func (s *server) leader(w http.ResponseWriter, _ *http.Request) error {
	addr := s.leaderAddr()
	if addr == "" {
		return &apiError{http.StatusNotFound, "There is no leader", dcos.ErrNotFound}
	}
	api.WriteJSON(w, http.StatusOK, map[string]string{"leader": addr})
	return nil
}

// plugins handles GET /v2/plugins. There are none.
func (s *server) plugins(w http.ResponseWriter, _ *http.Request) error {
	api.WriteJSON(w, http.StatusOK, map[string]any{"plugins": []struct{}{}})
	return nil
}
