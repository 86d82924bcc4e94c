package v1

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
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/state"
)

// The states of a framework.
const (
	ofFramework        = "framework"
	statusConnected    = "connected"
	statusDisconnected = "disconnected"
	statusRemoved      = "removed"
)

func (s *server) addFrameworks(rt *Router) {
	rt.Get("frameworks", "/apps", s.frameworks, lists[client.Framework]("List the Mesos frameworks, with the newest of those that were removed"))
	rt.Get("frameworks/{id}", "/apps", s.framework, views[client.Framework]("Show a framework, by its id or name"))
	rt.Get("frameworks/{id}/tasks", "/apps", s.frameworkTasks, lists[client.FrameworkTask]("List the tasks of a framework, newest first"))
	rt.Get("frameworks/{id}/why", "/apps", s.whyFramework, shows[client.Why]("Explain why a framework gets no offers, or what it does with them")).By(api.LeaderOnly)
	rt.Delete("frameworks/{id}", anyUser, s.teardownFramework, does("Tear a framework down and kill its tasks; for its owner, and for those who may write apps", nil))
}

var frameworkColumns = map[string]api.Column[client.Framework]{
	"id":    text(func(f client.Framework) string { return f.ID }),
	"name":  text(func(f client.Framework) string { return f.Name }),
	"state": text(func(f client.Framework) string { return f.State }),
	"owner": text(func(f client.Framework) string { return f.Owner }),
	"tasks": number(func(f client.Framework) float64 { return float64(f.Tasks) }),
}

func (s *server) frameworks(w http.ResponseWriter, r *http.Request) error {
	return page(s, w, r, state.View.Frameworks, func(f *dcos.Framework) string { return string(f.ID) }, frameworkRow, frameworkColumns)
}

func frameworkRow(v state.View, f *dcos.Framework) client.Framework {
	use := v.FrameworkUse(f.ID)
	out := client.Framework{
		ID: string(f.ID), Name: f.Name, State: statusConnected, Owner: f.Owner, Principal: f.Principal, Roles: []string{}, Hostname: f.Hostname,
		Path: string(f.Path), FailoverSeconds: float64(f.FailoverMillis) / 1000, Tasks: use.Tasks, Holds: resources(use.Holds),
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
		out.State, out.Why = statusRemoved, f.RemovedWhy
	case f.DisconnectedAt != 0:
		out.State, out.Why = statusDisconnected, "its scheduler has not been connected since "+f.DisconnectedAt.String()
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
	"id":       text(func(k client.FrameworkTask) string { return k.ID }),
	"name":     text(func(k client.FrameworkTask) string { return k.Name }),
	"status":   text(func(k client.FrameworkTask) string { return k.Status }),
	"state":    text(func(k client.FrameworkTask) string { return k.State }),
	"hostname": text(func(k client.FrameworkTask) string { return k.Hostname }),
	"ended":    text(func(k client.FrameworkTask) string { return k.EndedAt }),
}

// tasksOfFramework yields the tasks of a framework's history, and then the others.
func tasksOfFramework(v state.View, id dcos.FrameworkID) iter.Seq[*dcos.FrameworkTask] {
	return slices.Values(slices.AppendSeq(slices.Collect(v.CompletedFrameworkTasks(id)), v.FrameworkTasks(id)))
}

func (s *server) frameworkTasks(w http.ResponseWriter, r *http.Request) error {
	v, f, err := s.namedFramework(w, r)
	if err != nil {
		return err
	}
	all := slices.SortedFunc(tasksOfFramework(v, f.ID), func(a, b *dcos.FrameworkTask) int {
		return cmp.Or(cmp.Compare(b.Epoch, a.Epoch), strings.Compare(a.ID, b.ID))
	})
	key := func(k *dcos.FrameworkTask) string {
		return fmt.Sprintf("%016x%s", math.MaxUint64-uint64(k.Epoch), k.ID)
	} // in the same order
	list, err := api.Page(r.URL.Query(), v.Index(), all, key, func(k *dcos.FrameworkTask) client.FrameworkTask { return frameworkTaskRow(v, k) }, frameworkTaskColumns)
	if err == nil {
		api.WriteJSON(w, http.StatusOK, list)
	}
	return err
}

func frameworkTaskRow(v state.View, k *dcos.FrameworkTask) client.FrameworkTask {
	out := client.FrameworkTask{
		ID: k.ID, Name: k.Name, Status: frameworkTaskStatus(k), State: k.State().String(), Reason: string(k.Latest.Reason), Message: k.Latest.Message,
		Role: string(k.Role), Container: string(k.Container), Node: string(k.Node), Need: resources(dcos.SumPortions(k.Resources)),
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
		out.Exit = exitOf(*k.Exit)
	}
	return out
}

// frameworkTaskStatus returns the word that an app's task would have in that state.
func frameworkTaskStatus(k *dcos.FrameworkTask) string {
	healthy, checked := k.Latest.Checks.Healthy()
	switch s := k.State(); {
	case s == dcos.MesosFinished:
		return statusFinished
	case s == dcos.MesosFailed || s == dcos.MesosError || s == dcos.MesosKilled && checked && !healthy:
		return statusFailed
	case s == dcos.MesosKilled:
		return statusStopped
	case s.Terminal():
		return statusLost
	case s == dcos.MesosUnreachable || s == dcos.MesosUnknown:
		return statusNotAnswering
	case s == dcos.MesosKilling || k.Kill != nil:
		return "stopping"
	case s != dcos.MesosRunning:
		return "starting"
	case checked && !healthy:
		return statusUnhealthy
	}
	return statusRunning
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
	would := fmt.Sprintf("remove framework %q (%s) for good and kill its %s; its reservations and volumes stay", f.Name, f.ID, count(v.FrameworkUse(f.ID).Tasks, "task"))
	return s.change(w, r, would, state.TeardownFramework{ID: f.ID})
}
