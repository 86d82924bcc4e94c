package marathon

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// splitPodPath splits a path below /v2/pods into the id, which is "" for all
// pods, and the sub-resource after "::" with what follows it.
func splitPodPath(r *http.Request) (id dcos.AppID, sub, rest string, err error) {
	path, sub, _ := strings.Cut(r.PathValue("id"), "::")
	sub, rest, _ = strings.Cut(sub, "/")
	if strings.Trim(path, "/") == "" && sub == "status" {
		return "", sub, rest, nil
	}
	id, err = kindPod.parseID(path)
	return id, sub, rest, err
}

// listPods handles GET /v2/pods. Clients use HEAD to find out whether pods are
// supported.
func (s *server) listPods(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	out := []client.Pod{}
	for row := range kindPod.all(v) {
		out = append(out, app.RenderPod(row.App))
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// getPod handles GET /v2/pods/{id} and everything below it.
func (s *server) getPod(w http.ResponseWriter, r *http.Request) error {
	id, sub, rest, err := splitPodPath(r)
	if err != nil {
		return err
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	if id == "" {
		out := []client.PodStatus{}
		for row := range kindPod.all(v) {
			out = append(out, podStatus(v, row))
		}
		api.WriteJSON(w, http.StatusOK, out)
		return nil
	}
	row, err := kindPod.find(v, id)
	switch {
	case err != nil:
		return err
	case sub == "" && rest == "":
		w.Header().Set("ETag", strconv.Quote(row.App.Version.String()))
		api.WriteJSON(w, http.StatusOK, app.RenderPod(row.App))
	case sub == "status" && rest == "":
		api.WriteJSON(w, http.StatusOK, podStatus(v, row))
	case sub == "versions":
		return writeVersions(w, v, row, rest)
	default:
		return errNoMethod(r)
	}
	return nil
}

// createPod handles POST /v2/pods.
func (s *server) createPod(w http.ResponseWriter, r *http.Request) error {
	return s.create(w, r, kindPod, func(a *dcos.App, _ dcos.DeploymentID) any { return app.RenderPod(a) })
}

// putPod handles PUT /v2/pods/{id}, a complete definition of a new or existing
// pod.
func (s *server) putPod(w http.ResponseWriter, r *http.Request) error {
	id, sub, _, err := splitPodPath(r)
	if sub != "" {
		return errNoMethod(r)
	}
	if err != nil {
		return err
	}
	return s.put(w, r, kindPod, id, func(w http.ResponseWriter, puts []state.PutApp, res state.Result, _ map[string][]string) {
		w.Header().Set("Marathon-Deployment-Id", string(res.Items[0].Deployment))
		api.WriteJSON(w, http.StatusOK, app.RenderPod(s.stored(puts[0].App, res.Items[0])))
	})
}

// postPod handles POST /v2/pods/{id}::restart. Marathon can only restart apps.
func (s *server) postPod(w http.ResponseWriter, r *http.Request) error {
	id, sub, rest, err := splitPodPath(r)
	switch {
	case err != nil:
		return err
	case sub != "restart" || rest != "":
		return errNoMethod(r)
	}
	return s.restart(w, r, kindPod, id)
}

// deletePod handles DELETE /v2/pods/{id} and everything below it.
func (s *server) deletePod(w http.ResponseWriter, r *http.Request) error {
	id, sub, rest, err := splitPodPath(r)
	switch {
	case err != nil:
		return err
	case sub == "instances":
		return s.killInstances(w, r, id, rest)
	case sub != "":
		return errNoMethod(r)
	}
	return s.remove(w, r, kindPod, id)
}

// instanceID matches the ids of instances.
var instanceID = regexp.MustCompile(`^(.+)\.(instance-|marathon-)([^.]+)$`)

// killInstances handles DELETE /v2/pods/{id}::instances/{instance}, or
// /v2/pods/{id}::instances with a list of instances in the body.
func (s *server) killInstances(w http.ResponseWriter, r *http.Request, id dcos.AppID, instance string) error {
	if r.URL.Query().Has("scale") {
		return badRequest("scale is for apps only: change scaling.instances of the pod instead")
	}
	ids := []string{instance}
	if instance == "" {
		body, err := api.ReadBody(r)
		if err != nil {
			return err
		}
		if err := json.Unmarshal(body, &ids); err != nil {
			return badRequest("expected an array of instance ids")
		}
	}
	for _, name := range ids {
		if !instanceID.MatchString(name) {
			return fmt.Errorf("%w: %.200q is not the id of an instance, see ::status for their ids", dcos.ErrInvalid, name)
		}
	}
	return s.kill(w, r, func(v state.View) ([]*dcos.Task, error) {
		if _, err := kindPod.find(v, id); err != nil {
			return nil, err
		}
		var out []*dcos.Task
		for k := range v.TasksOf(id) {
			if k.Live() && slices.Contains(ids, dcos.InstanceOf(k.ID)) {
				out = append(out, k)
			}
		}
		if instance != "" && len(out) == 0 {
			return nil, &apiError{http.StatusNotFound, fmt.Sprintf("Instance '%s' does not exist", instance), dcos.ErrNotFound}
		}
		return out, nil
	}, func(v state.View, tasks []*dcos.Task) any {
		out := make([]client.KilledInstance, len(tasks))
		for i, k := range tasks {
			out[i] = killedInstance(v, k)
		}
		if instance != "" {
			return out[0]
		}
		return out
	})
}
