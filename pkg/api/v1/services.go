package v1

import (
	"cmp"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// kindService marks the rows of software in several pods.
const kindService = "service"

// serviceSource is what a row of the list of services is made from: an app, or a
// service whose instances are pods of their own.
type serviceSource struct {
	app  *state.AppRow
	pods *dcos.Service
}

func (s serviceSource) id() string {
	if s.pods != nil {
		return string(s.pods.ID)
	}
	return string(s.app.App.ID)
}

func (s serviceSource) row(v state.View, now dcos.Time) client.Service {
	if s.pods != nil {
		return podsRow(v, s.pods, now)
	}
	return serviceRow(v, s.app, now)
}

// serviceSources yields all apps and services in the order of their ids.
func serviceSources(v state.View) iter.Seq[serviceSource] {
	var all []serviceSource
	for row := range v.Apps() {
		all = append(all, serviceSource{app: row})
	}
	for s := range v.Services() {
		at, _ := slices.BinarySearchFunc(all, string(s.ID), func(o serviceSource, id string) int { return strings.Compare(o.id(), id) })
		all = slices.Insert(all, at, serviceSource{pods: s})
	}
	return slices.Values(all)
}

// podsRow returns the row of a service whose instances are pods. An instance counts as
// running when it is ready.
func podsRow(v state.View, s *dcos.Service, now dcos.Time) client.Service {
	out := client.Service{ID: string(s.ID), Kind: kindService, Version: s.CreatedAt.String()}
	st, err := service.StatusOf(v, s.ID, now)
	if err != nil {
		out.State, out.Status, out.Why = "degraded", statusUnhealthy, err.Error()
		return out
	}
	out.State, out.Why, out.Package, out.PkgVersion, out.Instances = st.State, st.Why, st.Package, st.Version, st.Wanted
	out.Security = st.Security
	if st.State == "uninstalling" {
		out.State = "deleting" // the word for all services
	}
	out.Status = podsStatus(v, s.ID, out.State, now)
	if st.Queued {
		out.Status = statusNoRoom
	}
	for _, in := range st.Instances {
		if in.Ready {
			out.Running++
		} else if in.Node == "" {
			out.Waiting++
		}
	}
	return out
}

func (s *server) services(w http.ResponseWriter, r *http.Request) error {
	row := func(v state.View, from serviceSource) client.Service { return from.row(v, s.timeOf(v, r)) }
	return page(s, w, r, serviceSources, serviceSource.id, row, serviceColumns)
}

func (s *server) service(w http.ResponseWriter, r *http.Request) error {
	id, err := dcos.ParseAppID(r.PathValue("id"))
	if err != nil {
		return err
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	var from serviceSource
	if from.pods, _ = v.Service(id); from.pods == nil {
		ok := false
		if from.app, ok = v.App(id); !ok || !from.app.App.Listed() {
			return fmt.Errorf("service %s: %w", id, dcos.ErrNotFound)
		}
	}
	api.WriteJSON(w, http.StatusOK, from.row(v, s.timeOf(v, r)))
	return nil
}

// whyService explains what a service waits for, and why its first waiting instance
// has no node.
func whyService(v state.View, id dcos.AppID, now dcos.Time) (client.Why, error) {
	st, err := service.StatusOf(v, id, now)
	if err != nil {
		return client.Why{}, err
	}
	out := client.Why{App: string(id), Wanted: st.Wanted, Details: []string{}, Funnel: []client.WhyFilter{}, Suggest: []string{}}
	var advice []string
	for _, in := range st.Instances {
		if in.Advice != "" {
			advice = append(advice, in.Advice)
		}
		if in.Ready {
			out.Running++
			continue
		}
		out.Details = append(out.Details, in.Name+": "+in.Why)
		if k, ok := v.Task(in.Task); !ok || k.State != dcos.TaskWaiting || len(out.Funnel) > 0 {
			continue
		}
		if why, err := scheduler.Explain(v, in.App, now); err == nil {
			one := whyRow(why)
			out.Details = append(out.Details, one.Details...)
			out.Funnel, out.Suggest, out.RetryAt, out.LastError = one.Funnel, one.Suggest, one.RetryAt, one.LastError
		}
	}
	for i := range st.Plans {
		p := &st.Plans[i]
		if p.EndedAt != 0 {
			continue
		}
		out.Details = append(out.Details, "plan "+p.Name+" is under way ("+p.State+")")
		for _, phase := range p.Phases {
			for _, step := range phase.Steps {
				if step.Refused {
					out.Details = append(out.Details, step.Name+": "+step.Why)
					advice = append(advice, fmt.Sprintf("`dcos service plan resume %s %s --force` goes on all the same, although clients may then fail", strings.Trim(string(id), "/"), p.Name))
				}
				if step.State == service.StateError {
					out.Details = append(out.Details, step.Name+" has failed: "+step.Why)
					out.Suggest = append(out.Suggest, fmt.Sprintf("`dcos service plan force-restart %s %s %s %s` tries it again", strings.Trim(string(id), "/"), p.Name, phase.Name, step.Name))
				}
			}
		}
	}
	out.Details = append(append(out.Details, st.Growth...), scheduler.PoolsForQueued(v, id, now)...)
	if s, ok := v.Service(id); ok {
		out.Details = append(out.Details, service.Expiry(s, now)...)
	}
	out.Summary, out.Suggest = summaryOf(&st), append(out.Suggest, advice...)
	return out, nil
}

func (s *server) whyNoGrowth(r *http.Request, v state.View, id dcos.AppID) []string {
	if s.WhyNoGrowth == nil || !v.Sees(id) || api.AsksForPast(r) {
		return nil
	}
	return s.WhyNoGrowth(v.Whole(), id)
}

func summaryOf(st *service.Status) string {
	switch st.State {
	case "running":
		return "it runs as wanted"
	case "deploying":
		if st.Queued {
			return st.Why
		}
		return "it is being deployed" + colon(st.Why)
	}
	return cmp.Or(st.Why, "it is "+st.State)
}

func colon(why string) string {
	if why == "" {
		return ""
	}
	return ": " + why
}
