package scheduling

import (
	"cmp"
	"fmt"
	"iter"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scale"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// scalingsInWhy is how many of an app's last scalings an explanation tells in words.
const scalingsInWhy = 3

// addAutoscale adds the API of autoscaling. It is the same for apps and pods.
func (s *server) addAutoscale(rt *endpoint.Router) {
	const one = "autoscale/{app...}"
	rt.Get("autoscale", "/apps", s.autoscaled, endpoint.Lists[client.AutoscaleStatus]("List the apps and pods that have autoscale")).By(api.LeaderUnlessStale)
	rt.Get(one, "/apps", s.autoscale, endpoint.Views[client.AutoscaleStatus]("Show how an app or pod is scaled, and why")).By(api.LeaderUnlessStale)
	force := endpoint.FlagParam("force", "Supersede the app's deployment. What it was rolling out is still rolled out.")
	rt.Put(one, "/apps", s.putAutoscale, endpoint.Does("Set the autoscale of an app or pod", (*client.Autoscale)(nil), force))
	turnOff := func(w http.ResponseWriter, r *http.Request) error { return s.rescale(w, r, nil) }
	rt.Delete(one, "/apps", turnOff, endpoint.Does("Remove the autoscale of an app or pod, which keeps its instances", nil, force))
}

// scaling tells how an app with autoscale is scaled.
func scaling(s *endpoint.Server, r *http.Request, v state.View, a *dcos.App) client.AutoscaleStatus {
	explain, now := s.Scaling, s.State.Time()
	if api.AsksForPast(r) {
		explain, now = nil, v.Time()
	}
	if explain == nil {
		explain = (*scale.Scaler)(nil).Explain
	}
	out := explain(v, a, now)
	out.Rule = *app.RenderAutoscale(a.Autoscale)
	return out
}

func scaledApps(v state.View) iter.Seq[*dcos.App] {
	return func(yield func(*dcos.App) bool) {
		for row := range v.Apps() {
			if row.App.Autoscale != nil && !row.Deleting && !yield(row.App) {
				return
			}
		}
	}
}

func (s *server) autoscaled(w http.ResponseWriter, r *http.Request) error {
	row := func(v state.View, a *dcos.App) client.AutoscaleStatus { return scaling(s.Server, r, v, a) }
	return endpoint.Page(s.Server, w, r, scaledApps, func(a *dcos.App) string { return string(a.ID) }, row, map[string]api.Column[client.AutoscaleStatus]{
		"app":       endpoint.Text(func(a client.AutoscaleStatus) string { return a.App }),
		"state":     endpoint.Text(func(a client.AutoscaleStatus) string { return a.State }),
		"instances": endpoint.Number(func(a client.AutoscaleStatus) float64 { return float64(a.Instances) }),
	})
}

// scalable returns the app or pod that a request names.
func scalable(r *http.Request, v state.View) (*dcos.App, error) {
	id, err := dcos.ParseAppID(r.PathValue("app"))
	if err != nil {
		return nil, err
	}
	if _, ok := v.Service(id); ok {
		return nil, fmt.Errorf("%w: %s is a service, which grows by the options of its package: see `dcos package update --help`", dcos.ErrInvalid, id)
	}
	row, ok := v.App(id)
	if !ok || row.Deleting || !row.App.Listed() {
		return nil, fmt.Errorf("%w: app %s; `dcos app list` shows the apps", dcos.ErrNotFound, id)
	}
	return row.App, nil
}

func errNoAutoscale(id dcos.AppID) error {
	return fmt.Errorf("%w: %s has no autoscale; to give it one: dcos autoscale set %[2]s --max 10 --cpu 70", dcos.ErrNotFound, id)
}

func (s *server) autoscale(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	a, err := scalable(r, v)
	if err != nil {
		return err
	}
	if a.Autoscale == nil {
		return errNoAutoscale(a.ID)
	}
	api.WriteJSON(w, http.StatusOK, scaling(s.Server, r, v, a))
	return nil
}

func (s *server) putAutoscale(w http.ResponseWriter, r *http.Request) error {
	doc, err := api.ReadBody(r)
	if err != nil {
		return err
	}
	if len(doc) == 0 {
		return fmt.Errorf(`%w: the body is empty, expected a rule like {"max": 10, "cpu": 70}`, dcos.ErrInvalid)
	}
	return s.rescale(w, r, doc)
}

// rescale gives an app the rule in a document, or none if that is nil.
func (s *server) rescale(w http.ResponseWriter, r *http.Request, doc []byte) error {
	dry, err := api.DryRun(r)
	force, other := api.Flag(r.URL.Query(), "force", false)
	if err = cmp.Or(err, other); err != nil {
		return err
	}
	put := state.PutApp{Mode: state.PutUpdate, Force: force}
	var stored *dcos.App
	var how *app.Reading
	v, err := s.State.Checked(r, func(v state.View) (err error) {
		if stored, err = scalable(r, v); err != nil {
			return err
		}
		if doc == nil && stored.Autoscale == nil {
			return errNoAutoscale(stored.ID)
		}
		how, put.IfVersion = api.Reading(v, false), stored.Version
		put.App, err = how.Rescale(*stored, doc)
		return cmp.Or(v.CheckUser(stored.ID), err)
	})
	if err != nil {
		return err
	}
	api.Warn(w, how.Warnings...)
	if dry {
		return s.tryRescale(w, r, v, stored, put)
	}
	if _, err := s.State.Propose(r, put); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (s *server) tryRescale(w http.ResponseWriter, r *http.Request, v state.View, stored *dcos.App, put state.PutApp) error {
	if err := s.State.Admit(r, v, put); err != nil {
		return err
	}
	f, err := scheduler.Try(v, s.State.Time(), put)
	if err != nil {
		return err
	}
	a := &put.App
	would := fmt.Sprintf("stop scaling %s, and keep it at %s", a.ID, english.Count(int(a.Instances), "instance"))
	if rule := a.Autoscale; rule != nil {
		would = fmt.Sprintf("scale %s between %d and %s, beginning with %d (it has %d)", a.ID, rule.Min, english.Count(int(rule.Max), "instance"), a.Instances, stored.Instances)
	}
	out := client.DryRun{DryRun: true, Would: []string{would}}
	api.AddOutcomes(&out, f.Apps)
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// ExplainScaling adds to an explanation why an app has its number of instances.
func ExplainScaling(s *endpoint.Server, r *http.Request, v state.View, why *client.Why) {
	row, ok := v.App(dcos.AppID(why.App))
	if !ok || row.App.Autoscale == nil || row.Deleting {
		return
	}
	status := scaling(s, r, v, row.App)
	text := fmt.Sprintf("autoscale (%d to %d): %s", status.Min, status.Max, status.Why)
	why.Autoscale, why.Summary, why.Details = &status, why.Summary+"; "+text, append(why.Details, text)
	for _, g := range status.Signals {
		why.Details = append(why.Details, g.Text)
	}
	for _, d := range status.Scalings[:min(len(status.Scalings), scalingsInWhy)] {
		why.Details = append(why.Details, fmt.Sprintf("scaled from %d to %d at %s, because %s", d.From, d.To, d.At, d.Why))
	}
	if status.State == client.AutoscaleLimited && status.Waiting == 0 && status.Max == status.Rule.Max {
		why.Suggest = append(why.Suggest, fmt.Sprintf("allow more instances: dcos autoscale set %s --max N", why.App))
	}
}

// AutoscaleMetrics adds the metrics of apps that scale by themselves.
func AutoscaleMetrics(s *endpoint.Server, r *http.Request, x *endpoint.Exposition, v state.View) {
	for a := range scaledApps(v) {
		status, who := scaling(s, r, v, a), endpoint.Labels("app", string(a.ID))
		x.Add("dcos_app_autoscale_min_instances", "The fewest instances that autoscale allows at present.", float64(status.Min), who)
		x.Add("dcos_app_autoscale_max_instances", "The most instances that autoscale allows at present.", float64(status.Max), who)
		x.Flag("dcos_app_autoscale_limited", "Whether max or a lack of room keeps the app from the instances that it needs.", status.State == client.AutoscaleLimited, who)
		for _, g := range status.Signals {
			if g.Needs != nil {
				x.Add("dcos_app_autoscale_needed_instances", "Instances that would meet a target. It is absent without a figure.", float64(*g.Needs),
					endpoint.Labels("app", string(a.ID), "signal", g.Name))
			}
		}
	}
}
