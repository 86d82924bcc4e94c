package marathon

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

// groupWrite is a request that changes a group.
type groupWrite struct {
	view state.View
	how  *app.Reading
	path string // in the URL
	body []byte
}

// changeGroup starts the deployment for what plan returns, and writes the response unless that is left
// to the caller: then it returns the outcome.
func (s *server) changeGroup(w http.ResponseWriter, r *http.Request, plan func(*groupWrite) (group.Wanted, error)) (*api.Deployed, error) {
	o, err := s.options(r, false)
	if err != nil {
		return nil, err
	}
	if o.ifMatch != 0 {
		return nil, badRequest("If-Match is the version of a single app: for a group, send the version that you have read in the document")
	}
	body, err := api.ReadBody(r)
	if err != nil {
		return nil, err
	}
	var how *app.Reading
	done, err := s.State.Deploy(w, r, func(v state.View) (group.Wanted, error) {
		how = api.Reading(v, o.strict)
		want, err := plan(&groupWrite{view: v, how: how, path: r.PathValue("id"), body: body})
		want.Force, want.Strict, want.RemoveFirst = o.force, o.strict, !want.Back
		for i := 0; err == nil && i < len(want.Put); i++ {
			if a := want.Put[i].App; a != nil {
				err = cmp.Or(api.MayReach(r, a.ID), checkRole(v, a))
			}
		}
		return want, err
	})
	if err != nil {
		return nil, err
	}
	var puts []state.PutApp
	for _, c := range state.Effects(done.Start) {
		if put, ok := c.(state.PutApp); ok {
			puts = append(puts, put)
		}
	}
	how.Warnings = append(done.Warnings, how.Warnings...)
	warn(w, r, done.View, how, puts)
	if !done.Dry {
		return &done, nil
	}
	actions := make([]*state.GroupAction, len(done.Start.Actions))
	for i := range actions {
		actions[i] = &done.Start.Actions[i]
	}
	api.WriteJSON(w, http.StatusOK, struct {
		client.DryRun
		Steps []client.DeploymentStep `json:"steps"`
	}{client.DryRun{DryRun: true, Would: group.Would(done.View, &done.Plan), Changed: changedFields(done.View, puts)}, group.Steps(actions)})
	return nil, nil
}

// deployGroup is changeGroup for the requests that are answered with their deployment.
func (s *server) deployGroup(w http.ResponseWriter, r *http.Request, status int, plan func(*groupWrite) (group.Wanted, error)) error {
	done, err := s.changeGroup(w, r, plan)
	if done == nil {
		return err
	}
	if status == http.StatusCreated {
		w.Header().Set("Location", string(done.Start.Group))
	}
	writeDeployment(w, status, state.Result{Items: []state.Item{done.Item}}, nil)
	return nil
}

// createGroup handles POST /v2/groups and /v2/groups/{id}.
func (s *server) createGroup(w http.ResponseWriter, r *http.Request) error {
	return s.deployGroup(w, r, http.StatusCreated, func(q *groupWrite) (group.Wanted, error) {
		base, err := group.ParseID(q.path)
		if err != nil {
			return group.Wanted{}, err
		}
		g, err := q.how.ParseGroup(q.view, base, q.body)
		switch {
		case err != nil:
			return group.Wanted{}, err
		case g.ScaleBy != nil:
			return group.Wanted{}, invalidField("/scaleBy", "is for a group that exists: use PUT")
		case g.ID == state.RootGroup:
			return group.Wanted{}, invalidField("/id", "must be given, and not be the root")
		case holdsApps(q.view, g.ID):
			text := fmt.Sprintf("Group %s is already created. Use PUT, or `dcos marathon group update`, to change this group.", g.ID)
			return group.Wanted{}, &apiError{http.StatusConflict, text, dcos.ErrConflict}
		}
		return declared(q.view, g), nil
	})
}

// holdsApps reports whether a group exists for Marathon, which knows no jobs and services.
func holdsApps(v state.View, id dcos.AppID) bool { return len(removal(v, id, nil).Remove) > 0 }

func invalidField(at, rule string) error {
	return &dcos.InvalidFields{Fields: []dcos.FieldError{{Path: at, Rule: rule}}}
}

// parse parses the document for the group in the URL. That of the root may name any group.
func (q *groupWrite) parse() (*app.Group, error) {
	id, err := group.ParseID(q.path)
	switch {
	case err != nil:
		return nil, err
	case id == state.RootGroup:
		return q.how.ParseGroup(q.view, id, q.body)
	}
	return q.how.ParseGroupAt(q.view, id, q.body)
}

// putGroup handles PUT /v2/groups and /v2/groups/{id}.
func (s *server) putGroup(w http.ResponseWriter, r *http.Request) error {
	return s.deployGroup(w, r, http.StatusOK, func(q *groupWrite) (group.Wanted, error) {
		g, err := q.parse()
		switch {
		case err != nil:
			return group.Wanted{}, err
		case g.Defines() && g.ScaleBy != nil:
			return group.Wanted{}, invalidField("/scaleBy", "must be the only field besides the id")
		case g.Defines() && g.Version != 0 && g.Version != group.Latest(q.view, g.ID):
			return group.Wanted{}, errOldVersion(g.Version, group.Latest(q.view, g.ID))
		case g.Defines() || g.Version == 0 && g.ScaleBy == nil:
			return declared(q.view, g), nil
		case g.Version == 0:
			if _, err := findGroup(q.view, string(g.ID)); err != nil {
				return group.Wanted{}, err
			}
			return group.Scale(q.view, g.ID, *g.ScaleBy)
		}
		if err := api.MayReach(r, g.ID); err != nil {
			return group.Wanted{}, err
		}
		want, err := group.To(q.view, g.ID, g.Version)
		if errors.Is(err, dcos.ErrNotFound) {
			err = &apiError{http.StatusUnprocessableEntity, err.Error(), dcos.ErrNotFound}
		}
		return want, err
	})
}

// declared returns what a definition asks for. Where it lists apps or groups, those that it does not
// name are removed.
func declared(v state.View, top *app.Group) group.Wanted {
	want := group.Wanted{Group: top.ID}
	named := map[dcos.AppID]bool{} // with the groups above
	name := func(id dcos.AppID) {
		for ; !named[id]; id = dcos.AppID(path.Dir(string(id))) {
			named[id] = true
		}
	}
	all := top.All()
	for _, g := range all {
		if name(g.ID); g.ID != state.RootGroup || len(g.Dependencies) > 0 {
			want.Put = append(want.Put, state.Definition{Group: g.Settings(v)})
		}
		for i := range g.Apps {
			name(g.Apps[i].ID)
			want.Put = append(want.Put, state.Definition{App: &g.Apps[i]})
		}
	}
	lists := map[dcos.AppID]*app.Group{}
	for _, g := range all {
		lists[g.ID] = g
	}
	defined := map[state.Target]bool{}
	for _, d := range want.Put {
		defined[d.Target()] = true
	}
	gone := removal(v, top.ID, func(t state.Target) bool { return !defined[t] && leftOut(v, t, lists, named) })
	want.Remove, want.Warnings = gone.Remove, gone.Warnings
	return want
}

// leftOut reports whether a target that a document does not define is missing from one of its lists.
func leftOut(v state.View, t state.Target, lists map[dcos.AppID]*app.Group, named map[dcos.AppID]bool) bool {
	branch := t.ID // the highest group around the target that the document does not name
	if t.Kind != state.KindGroup {
		branch = dcos.AppID(path.Dir(string(t.ID)))
	}
	if named[branch] {
		g, a := lists[branch], v.Definition(t).App
		return g != nil && g.Apps != nil && a != nil && a.Pod == nil
	}
	for !named[dcos.AppID(path.Dir(string(branch)))] {
		branch = dcos.AppID(path.Dir(string(branch)))
	}
	g := lists[dcos.AppID(path.Dir(string(branch)))]
	return g != nil && g.Groups != nil
}

// removal returns the removal of what is in a group and is chosen; nil chooses everything. Jobs and
// services are not Marathon's, and stay.
func removal(v state.View, id dcos.AppID, chosen func(state.Target) bool) group.Wanted {
	want := group.Wanted{Group: id}
	for _, t := range group.Contents(v, id) {
		switch {
		case chosen != nil && !chosen(t):
		case t.Kind == state.KindJob:
			want.Warnings = append(want.Warnings, fmt.Sprintf("%s stays: remove it with `dcos job remove %s`", t, t.Job()))
		case t.Kind == state.KindService:
			want.Warnings = append(want.Warnings, t.String()+" stays: remove it with `dcos package uninstall`")
		default:
			want.Remove = append(want.Remove, t)
		}
	}
	return want
}

// patchGroup handles PATCH /v2/groups/{id}, which sets enforceRole.
func (s *server) patchGroup(w http.ResponseWriter, r *http.Request) error {
	done, err := s.changeGroup(w, r, func(q *groupWrite) (group.Wanted, error) {
		if top := strings.Trim(q.path, "/"); top == "" || strings.Contains(top, "/") {
			return group.Wanted{}, invalidField("/", "PATCH is only for a group at the top level")
		}
		if _, err := findGroup(q.view, q.path); err != nil {
			return group.Wanted{}, err
		}
		g, err := q.parse()
		if err != nil {
			return group.Wanted{}, err
		}
		if g.Apps != nil || g.Groups != nil || g.Dependencies != nil || g.ScaleBy != nil || g.Version != 0 {
			return group.Wanted{}, invalidField("/", "PATCH only sets enforceRole: use PUT for the other fields")
		}
		return declared(q.view, g), nil
	})
	if done != nil {
		w.WriteHeader(http.StatusOK)
	}
	return err
}

// deleteGroup handles DELETE /v2/groups and /v2/groups/{id}.
func (s *server) deleteGroup(w http.ResponseWriter, r *http.Request) error {
	return s.deployGroup(w, r, http.StatusOK, func(q *groupWrite) (group.Wanted, error) {
		id, err := findGroup(q.view, q.path)
		if err != nil {
			return group.Wanted{}, err
		}
		if err := api.MayReach(r, id); err != nil {
			return group.Wanted{}, err
		}
		want := removal(q.view, id, nil)
		want.Remove = append(want.Remove, group.Coming(q.view, id)...)
		return want, nil
	})
}

// cancelGroupDeployment is cancelDeployment for a group deployment.
func (s *server) cancelGroupDeployment(w http.ResponseWriter, r *http.Request, o options, id dcos.DeploymentID, gone error) error {
	if o.force && o.dryRun {
		would := fmt.Sprintf("cancel deployment %s and leave all that it has changed as it is now", id)
		api.WriteJSON(w, http.StatusOK, client.DryRun{DryRun: true, Would: []string{would}})
		return nil
	}
	if o.force {
		if _, err := s.State.Propose(r, state.CancelGroupDeployment{ID: id}); err != nil {
			return err
		}
		w.WriteHeader(http.StatusAccepted)
		return nil
	}
	done, err := s.State.Deploy(w, r, func(v state.View) (group.Wanted, error) {
		if d, ok := v.GroupDeployment(id); ok && d.State == state.GroupRunning {
			return group.Cancel(v, d), nil
		}
		return group.Wanted{}, gone
	})
	switch {
	case err != nil:
		return err
	case done.Dry:
		api.WriteJSON(w, http.StatusOK, client.DryRun{DryRun: true, Would: group.Would(done.View, &done.Plan)})
	default:
		writeDeployment(w, http.StatusOK, state.Result{Items: []state.Item{done.Item}}, nil)
	}
	return nil
}
