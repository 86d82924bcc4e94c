package frameworks

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) addFrameworks(rt *endpoint.Router) {
	rt.Get("frameworks", "/apps", s.frameworks, endpoint.Lists[client.Framework]("List the Mesos frameworks, with the newest of those that were removed"))
	rt.Get("frameworks/{id}", "/apps", s.framework, endpoint.Views[client.Framework]("Show a framework, by its id or name"))
	rt.Get("frameworks/{id}/tasks", "/apps", s.frameworkTasks, endpoint.Lists[client.FrameworkTask]("List the tasks of a framework, newest first"))
	rt.Get("frameworks/{id}/why", "/apps", s.whyFramework, endpoint.Shows[client.Why]("Explain why a framework gets no offers, or what it does with them")).By(api.LeaderOnly)
	rt.Delete("frameworks/{id}", endpoint.AnyUser, s.teardownFramework, endpoint.Does("Tear a framework down and kill its tasks; for its owner, and for those who may write apps", nil))
}

var frameworkColumns = map[string]api.Column[client.Framework]{
	"id":    endpoint.Text(func(f client.Framework) string { return f.ID }),
	"name":  endpoint.Text(func(f client.Framework) string { return f.Name }),
	"state": endpoint.Text(func(f client.Framework) string { return f.State }),
	"owner": endpoint.Text(func(f client.Framework) string { return f.Owner }),
	"tasks": endpoint.Number(func(f client.Framework) float64 { return float64(f.Tasks) }),
}

func (s *server) frameworks(w http.ResponseWriter, r *http.Request) error {
	return endpoint.Page(s.Server, w, r, state.View.Frameworks, func(f *dcos.Framework) string { return string(f.ID) }, frameworkRow, frameworkColumns)
}

func frameworkRow(v state.View, f *dcos.Framework) client.Framework {
	use := v.FrameworkUse(f.ID)
	out := client.Framework{
		ID: string(f.ID), Name: f.Name, State: present.StatusConnected, Owner: f.Owner, Principal: f.Principal, Roles: []string{}, Hostname: f.Hostname,
		Path: string(f.Path), FailoverSeconds: float64(f.FailoverMillis) / 1000, Tasks: use.Tasks, Holds: present.Resources(use.Holds),
		CreatedAt: f.CreatedAt.String(), SubscribedAt: f.SubscribedAt.String(), RemovedAt: f.RemovedAt.String(),
	}
	for _, role := range f.Roles {
		out.Roles = append(out.Roles, string(role))
	}
	for bit := range int32(len(mesospb.FrameworkInfo_Capability_Type_name)) {
		if f.Capabilities.Has(1 << bit) {
			out.Capabilities = append(out.Capabilities, mesospb.FrameworkInfo_Capability_Type_name[bit])
		}
	}
	if u, err := url.Parse(f.WebUI); err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" {
		u.User = nil // a password
		out.WebUI = u.String()
	}
	switch {
	case f.Removed():
		out.State, out.Why = present.StatusRemoved, f.RemovedWhy
	case f.DisconnectedAt != 0:
		out.State, out.Why = present.StatusDisconnected, "its scheduler has not been connected since "+f.DisconnectedAt.String()
		if f.FailoverMillis <= dcos.MaxDelayMillis {
			out.Why += "; unless it subscribes again by " + f.DisconnectedAt.Add(time.Duration(f.FailoverMillis)*time.Millisecond).String() + ", it is torn down"
		}
	case use.Behind():
		out.Why = fmt.Sprintf("it has not acknowledged the end of %d tasks and operations, and may launch nothing until it does", use.Unacknowledged)
	}
	return out
}

// findFramework finds a framework by its id, its name or its path. Of several with one name, one
// that is not removed wins, and else the last that was.
func findFramework(v state.View, name string) (*dcos.Framework, error) {
	if f, ok := v.Framework(dcos.FrameworkID(name)); ok {
		return f, nil
	}
	var found *dcos.Framework
	var live []string
	for f := range v.Frameworks() {
		if f.Name != name && string(f.Path) != name {
			continue
		}
		if !f.Removed() {
			found, live = f, append(live, string(f.ID))
		} else if found == nil || found.Removed() && found.RemovedAt < f.RemovedAt {
			found = f
		}
	}
	switch {
	case found == nil:
		return nil, fmt.Errorf("framework %.80q: %w", name, dcos.ErrNotFound)
	case len(live) > 1:
		return nil, fmt.Errorf("%w: %d frameworks are called %.80q: name one by its id, such as %s", dcos.ErrConflict, len(live), name, live[0])
	}
	return found, nil
}

// namedFramework returns the framework that a request names, and the view that it is in.
func (s *server) namedFramework(w http.ResponseWriter, r *http.Request) (state.View, *dcos.Framework, error) {
	v, err := s.State.View(w, r)
	if err != nil {
		return v, nil, err
	}
	f, err := findFramework(v, r.PathValue("id"))
	return v, f, err
}

func (s *server) framework(w http.ResponseWriter, r *http.Request) error {
	v, f, err := s.namedFramework(w, r)
	if err == nil {
		api.WriteJSON(w, http.StatusOK, frameworkRow(v, f))
	}
	return err
}

var frameworkTaskColumns = map[string]api.Column[client.FrameworkTask]{
	"id":       endpoint.Text(func(k client.FrameworkTask) string { return k.ID }),
	"name":     endpoint.Text(func(k client.FrameworkTask) string { return k.Name }),
	"status":   endpoint.Text(func(k client.FrameworkTask) string { return k.Status }),
	"state":    endpoint.Text(func(k client.FrameworkTask) string { return k.State }),
	"hostname": endpoint.Text(func(k client.FrameworkTask) string { return k.Hostname }),
	"ended":    endpoint.Text(func(k client.FrameworkTask) string { return k.EndedAt }),
}

// TasksOfFramework yields the tasks of a framework's history, and then the others.
func TasksOfFramework(v state.View, id dcos.FrameworkID) iter.Seq[*dcos.FrameworkTask] {
	return slices.Values(slices.AppendSeq(slices.Collect(v.CompletedFrameworkTasks(id)), v.FrameworkTasks(id)))
}

func (s *server) frameworkTasks(w http.ResponseWriter, r *http.Request) error {
	v, f, err := s.namedFramework(w, r)
	if err != nil {
		return err
	}
	all := slices.SortedFunc(TasksOfFramework(v, f.ID), func(a, b *dcos.FrameworkTask) int {
		return cmp.Or(cmp.Compare(b.Epoch, a.Epoch), strings.Compare(a.ID, b.ID))
	})
	key := func(k *dcos.FrameworkTask) string {
		return fmt.Sprintf("%016x%s", math.MaxUint64-uint64(k.Epoch), k.ID)
	} // in the same order
	list, err := api.Page(r.URL.Query(), v.Index(), all, key, func(k *dcos.FrameworkTask) client.FrameworkTask { return FrameworkTaskRow(v, k) }, frameworkTaskColumns)
	if err == nil {
		api.WriteJSON(w, http.StatusOK, list)
	}
	return err
}

// FrameworkTaskRow shows a task as its framework knows it.
func FrameworkTaskRow(v state.View, k *dcos.FrameworkTask) client.FrameworkTask {
	out := client.FrameworkTask{
		ID: k.ID, Name: k.Name, Status: FrameworkTaskStatus(k), State: k.State().String(), Reason: string(k.Latest.Reason), Message: k.Latest.Message,
		Role: string(k.Role), Container: string(k.Container), Node: string(k.Node), Need: present.Resources(dcos.SumPortions(k.Resources)),
		Unacknowledged: len(k.Updates), CreatedAt: k.CreatedAt.String(), StartedAt: k.StartedAt.String(),
	}
	if k.Kind == dcos.ExecutorCustom {
		out.Executor = string(k.Executor)
	}
	if n, ok := v.Node(k.Node); ok {
		out.Hostname = n.Hostname
	}
	if k.Ended() {
		out.EndedAt = k.Latest.At.String()
	}
	if k.Exit != nil {
		out.Exit = present.ExitOf(*k.Exit)
	}
	return out
}

// FrameworkTaskStatus returns the word that an app's task would have in that state.
func FrameworkTaskStatus(k *dcos.FrameworkTask) string {
	healthy, checked := k.Latest.Checks.Healthy()
	switch s := k.State(); {
	case s == dcos.MesosFinished:
		return present.StatusFinished
	case s == dcos.MesosFailed || s == dcos.MesosError || s == dcos.MesosKilled && checked && !healthy:
		return present.StatusFailed
	case s == dcos.MesosKilled:
		return present.StatusStopped
	case s.Terminal():
		return present.StatusLost
	case s == dcos.MesosUnreachable || s == dcos.MesosUnknown:
		return present.StatusNotAnswering
	case s == dcos.MesosKilling || k.Kill != nil:
		return "stopping"
	case s != dcos.MesosRunning:
		return "starting"
	case checked && !healthy:
		return present.StatusUnhealthy
	}
	return present.StatusRunning
}

// teardownFramework takes no name, since that may belong to another framework by now.
func (s *server) teardownFramework(w http.ResponseWriter, r *http.Request) error {
	v := s.State.Feed.View()
	f, ok := v.Framework(dcos.FrameworkID(r.PathValue("id")))
	if !ok {
		return fmt.Errorf("framework with the id %.80q: %w", r.PathValue("id"), dcos.ErrNotFound)
	}
	if err := auth.AllowFramework(api.PrincipalOf(r.Context()), f.Owner, f.Roles...); err != nil {
		return err
	}
	if f.Removed() {
		return fmt.Errorf("framework %s was removed already: %w", f.ID, dcos.ErrConflict)
	}
	would := fmt.Sprintf("remove framework %q (%s) for good and kill its %s; its reservations and volumes stay", f.Name, f.ID, english.Count(v.FrameworkUse(f.ID).Tasks, "task"))
	return s.Change(w, r, state.TeardownFramework{ID: f.ID}, would)
}
