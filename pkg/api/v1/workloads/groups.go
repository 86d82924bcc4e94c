package workloads

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

// longestPoll is how long a request waits for a group deployment to get further. The answer also
// tells how its apps fare, which changes more often.
const longestPoll = time.Second

// addGroups adds the API of groups and their deployments.
func (s *server) addGroups(rt *endpoint.Router) {
	rt.Get("group-deployments", "/apps", s.groupDeployments, endpoint.Lists[client.GroupDeployment]("List the deployments of groups, newest first, without their steps"))
	rt.Get("group-deployments/{id}", "/apps", s.groupDeployment, endpoint.Shows[client.GroupDeployment]("Show a deployment of a group, running or ended",
		append(api.ViewParams(), endpoint.TextParam("after", "The ETag of an earlier answer: wait up to a second for the deployment to get further."))...))
	force := endpoint.FlagParam("force", "Supersede the deployments that are in the way.")
	rt.Post("groups/scale/{id...}", "/apps", s.scaleGroup, endpoint.Takes[client.GroupScale, client.GroupDeployment]("Multiply the instances of a group's apps", force))
	rt.Post("groups/rollback/{id...}", "/apps", s.rollBackGroup, endpoint.Takes[client.GroupRollback, client.GroupDeployment]("Roll a group back to earlier definitions", force))
}

func (s *server) groupDeployments(w http.ResponseWriter, r *http.Request) error {
	all := func(v state.View) iter.Seq[*state.GroupDeployment] { return slices.Values(v.GroupDeployments()) }
	newestFirst := func(d *state.GroupDeployment) string { return fmt.Sprintf("%016x", math.MaxInt64-int64(d.Version)) }
	return endpoint.Page(s.Server, w, r, all, newestFirst, group.Summary, map[string]api.Column[client.GroupDeployment]{
		"group":   endpoint.Text(func(d client.GroupDeployment) string { return d.Group }),
		"state":   endpoint.Text(func(d client.GroupDeployment) string { return d.State }),
		"by":      endpoint.Text(func(d client.GroupDeployment) string { return d.By }),
		"version": endpoint.Text(func(d client.GroupDeployment) string { return d.Version }),
	})
}

func (s *server) groupDeployment(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	id := dcos.DeploymentID(r.PathValue("id"))
	if after := r.URL.Query().Get("after"); after != "" && !api.AsksForPast(r) {
		v = s.further(r, v, id, after)
	}
	d, ok := v.GroupDeployment(id)
	if !ok {
		return fmt.Errorf("%w: group deployment %.80q; `dcos marathon group history` shows those that are kept", dcos.ErrNotFound, id)
	}
	w.Header().Set("ETag", strconv.Quote(progressTag(d)))
	api.WriteJSON(w, http.StatusOK, groupRow(v, d, s.State.Time()))
	return nil
}

func progressTag(d *state.GroupDeployment) string {
	return fmt.Sprintf("%s-%d-%d", d.State, d.Step, d.Left)
}

// further returns the first view in which a deployment no longer has a tag, or the newest one after
// longestPoll.
func (s *server) further(r *http.Request, v state.View, id dcos.DeploymentID, tag string) state.View {
	watch, err := api.StartWatch(r.Context(), s.State.Feed, v.Index())
	if err != nil {
		return v // the client asks again
	}
	defer watch.Stop()
	limit := time.NewTimer(longestPoll)
	defer limit.Stop()
	for {
		if d, ok := v.GroupDeployment(id); !ok || progressTag(d) != tag {
			return v
		}
		select {
		case c, ok := <-watch.C:
			if !ok {
				return v
			}
			v = api.Cut(r.Context(), c.View)
		case <-limit.C:
			return v
		}
	}
}

func (s *server) scaleGroup(w http.ResponseWriter, r *http.Request) error {
	var in client.GroupScale
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	if in.Factor == nil {
		return fmt.Errorf("%w: factor must be given", dcos.ErrInvalid)
	}
	return s.changeGroup(w, r, func(v state.View, id dcos.AppID) (group.Wanted, error) { return group.Scale(v, id, *in.Factor) })
}

func (s *server) rollBackGroup(w http.ResponseWriter, r *http.Request) error {
	var in client.GroupRollback
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	if in.Version == "" {
		return s.changeGroup(w, r, group.Previous)
	}
	at, err := dcos.ParseTime(in.Version)
	if err != nil {
		return err
	}
	return s.changeGroup(w, r, func(v state.View, id dcos.AppID) (group.Wanted, error) { return group.To(v, id, at) })
}

// changeGroup answers a write with the deployment of what it wants for the group in its path.
func (s *server) changeGroup(w http.ResponseWriter, r *http.Request, wanted func(state.View, dcos.AppID) (group.Wanted, error)) error {
	id, err := group.ParseID(r.PathValue("id"))
	if err != nil {
		return err
	}
	force, err := api.Flag(r.URL.Query(), "force", false)
	if err := cmp.Or(err, api.MayReach(r, id)); err != nil {
		return err
	}
	done, err := s.State.Deploy(w, r, func(v state.View) (group.Wanted, error) {
		want, err := wanted(v, id)
		want.Force = want.Force || force
		return want, err
	})
	if err != nil {
		return err
	}
	if done.Dry {
		return endpoint.DryRun(w, group.Would(done.View, &done.Plan)...)
	}
	now := s.State.Time()
	out := client.GroupDeployment{Group: string(id), Version: done.Item.Version.String(), State: client.GroupSucceeded, StartedAt: now.String(), EndedAt: now.String()}
	v := s.State.Local(r)
	if d, ok := v.GroupDeployment(done.Item.Deployment); ok {
		out = groupRow(v, d, now)
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// GroupMetrics adds how many group deployments are in each state, and how far the running ones are.
func GroupMetrics(x *endpoint.Exposition, v state.View) {
	counts := map[state.GroupState]int{}
	for _, d := range v.GroupDeployments() {
		if counts[d.State]++; d.State == state.GroupRunning {
			x.Add("dcos_group_deployment_start_time_seconds", "When a running group deployment began.", float64(d.StartedAt)/1000,
				endpoint.Labels("group", string(d.Group), "deployment", string(d.ID)))
		}
	}
	for _, st := range []state.GroupState{state.GroupRunning, state.GroupSucceeded, state.GroupFailed, state.GroupCancelled, state.GroupSuperseded} {
		x.Add("dcos_group_deployments", "Group deployments that are kept, by state.", float64(counts[st]), endpoint.Labels("state", string(st)))
	}
}
