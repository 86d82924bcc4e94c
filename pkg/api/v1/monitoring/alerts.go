package monitoring

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/cluster"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/alert"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	alertsGrant = "/cluster/alerts"
	maxSilence  = 30 * 24 * time.Hour
	maxReason   = 200
)

// teamKind returns the kind of a silence that only the receivers of teams heed. With a kind of its
// own, it neither replaces nor ends an operator's silence of the same thing.
func teamKind(kind string) string { return "team:" + cmp.Or(strings.TrimPrefix(kind, "team:"), "all") }

// silenceKind returns the stored kind of the user's silence.
func silenceKind(r *http.Request, kind string) string {
	if auth.Allow(api.PrincipalOf(r.Context()), endpoint.Need(alertsGrant, auth.ActionWrite)) != nil {
		return teamKind(kind)
	}
	return kind
}

func (s *server) addAlerts(rt *endpoint.Router) {
	if s.Alerts != nil {
		s.Alerts.Watch(alertSource{s})
	}
	rt.Get("status", auth.AppsPath, s.cluster, endpoint.Views[client.ClusterStatus]("Show what needs attention as the leader sees it, also without a grant on the cluster")).By(api.LeaderUnlessStale)
	const whoSilences = "It needs the grant `/cluster/alerts=write`, or `/apps=write` on what the silence is of. With only the latter, it holds only for the receivers of teams."
	list := endpoint.Views[client.Alerts]("List the receivers of alerts, and the silences")
	list.Details = "Those of a group need the grant `/apps=read` on it, the others `/cluster=read`."
	rt.Get("alerts", endpoint.AnyUser, s.alerts, list)

	rt.Post("alerts/receivers", alertsGrant, s.addReceiver, endpoint.Does("Add a receiver of alerts", (*client.NewReceiver)(nil)))
	rt.Delete("alerts/receivers/{name}", alertsGrant, s.removeReceiver, endpoint.Does("Remove a receiver of alerts", nil))
	rt.Post("alerts/receivers/{name}/test", alertsGrant, s.testReceiver, endpoint.Does("Send a test message to a receiver", nil))

	rt.Post("alerts/silences", endpoint.AnyUser, s.silence, endpoint.Does("Keep problems from becoming alerts for a time", (*client.NewSilence)(nil))).Details(whoSilences)
	rt.Delete("alerts/silences/{of}", endpoint.AnyUser, s.endSilence, endpoint.Does("End a silence; write the slashes of an id as %2F", nil, endpoint.TextParam("kind", "Its kind of problem, if it has one."))).Details(whoSilences)
}

func (s *server) alerts(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	p, now := api.PrincipalOf(r.Context()), s.TimeOf(v, r)
	who, manages := present.SeenBy(p), auth.Allow(p, endpoint.Need(alertsGrant, auth.ActionWrite)) == nil
	sees := func(of string) bool {
		if strings.HasPrefix(of, "/") {
			return manages || who.Apps.Has(dcos.AppID(of))
		}
		return manages || who.Cluster
	}
	out := client.Alerts{Receivers: []client.Receiver{}, Silences: []client.Silence{}}
	for to := range v.Receivers() {
		if sees(string(to.Group)) {
			out.Receivers = append(out.Receivers, receiverRow(v, to))
		}
	}
	for q := range v.Silences() {
		if q.Until > now && sees(q.Of) {
			out.Silences = append(out.Silences, client.Silence{Of: q.Of, Kind: q.Kind, Until: q.Until.String(), Reason: q.Reason, By: q.By})
		}
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func receiverRow(v state.View, to *dcos.Receiver) client.Receiver {
	book := v.AlertBook(to.Name)
	row := client.Receiver{
		Name: to.Name, Kind: to.Kind, Team: strings.TrimPrefix(string(to.Group), "/"), Where: to.Where, BadOnly: to.BadOnly,
		EverySeconds: float64(to.EveryMillis) / 1000, Failure: book.Failure, FailingSince: book.FailingSince.String(),
	}
	for i := range book.Alerts {
		if book.Alerts[i].Untold != dcos.AlertNew {
			row.Open++
		}
	}
	return row
}

func (s *server) addReceiver(w http.ResponseWriter, r *http.Request) error {
	var in client.NewReceiver
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	keys := s.ClusterKeys()
	if keys == nil {
		return fmt.Errorf("%w: this master does not have the cluster's keys yet: try again", dcos.ErrUnavailable)
	}
	row, err := alert.Define(in, func(plain []byte) ([]byte, error) { return keys.Seal(auth.ForAlerts, plain, s.Random) })
	if err != nil {
		return err
	}
	// Whoever chooses where problems go can read them.
	what, reads := "all alerts", []string{"/cluster", auth.AppsPath, "/nodes", "/certificates"}
	if row.Kind == dcos.ReceiverHeartbeat {
		what, reads = "a heartbeat", nil
	} else if row.Group != "" {
		what, reads = "the alerts of "+string(row.Group), []string{auth.AppsPath + string(row.Group)}
	}
	for _, path := range reads {
		if err := auth.Allow(api.PrincipalOf(r.Context()), endpoint.Need(path, auth.ActionRead)); err != nil {
			return err
		}
	}
	v, would := s.State.Feed.View(), "send "+what+" to "+row.Where
	if row.Group != "" {
		warnIfEmpty(w, v, row.Group)
	}
	if old, ok := v.Receiver(row.Name); ok {
		would += ", and forget the current address at " + old.Where
	}
	return s.Change(w, r, state.AddReceiver{Receiver: row, Replace: in.Replace}, would)
}

// warnIfEmpty warns of what may be a mistyped id.
func warnIfEmpty(w http.ResponseWriter, v state.View, id dcos.AppID) {
	v = v.Within(dcos.NewScope(id))
	for range v.Apps() {
		return
	}
	for range v.Jobs() {
		return
	}
	api.Warn(w, "there is no app or job at or below "+string(id)+" yet")
}

func (s *server) removeReceiver(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("name")
	return s.Change(w, r, state.RemoveReceiver{Name: name}, "remove the receiver "+name+" and forget its address; it is not told when its open alerts end")
}

func (s *server) testReceiver(w http.ResponseWriter, r *http.Request) error {
	dry, err := api.DryRun(r)
	to, ok := s.State.Feed.View().Receiver(r.PathValue("name"))
	switch {
	case err != nil:
		return err
	case !ok:
		return fmt.Errorf("%w: receiver %.80q: see `dcos alert list`", dcos.ErrNotFound, r.PathValue("name"))
	case dry:
		api.WriteJSON(w, http.StatusOK, client.DryRun{DryRun: true, Would: []string{"send a test to " + to.Name + " at " + to.Where}})
		return nil
	case s.Alerts == nil:
		return fmt.Errorf("%w: this master sends no alerts", dcos.ErrNotFound)
	}
	if err := s.Alerts.Test(r.Context(), to.Name, api.PrincipalOf(r.Context()).ID); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// silenceOf returns what a silence is of in its stored form, if the user may silence that.
func silenceOf(r *http.Request, of string) (string, error) {
	if of == "" {
		return "", fmt.Errorf(`%w: of: expected an id such as /shop/web, a name, or "*"`, dcos.ErrInvalid)
	}
	p := api.PrincipalOf(r.Context())
	denied := auth.Allow(p, endpoint.Need(alertsGrant, auth.ActionWrite))
	if of[0] != '/' {
		if denied != nil {
			return "", fmt.Errorf("%w, or name an app, job or group of yours with its leading slash", denied)
		}
		return of, nil
	}
	id, err := dcos.ParseAppID(of)
	if err == nil && denied != nil {
		err = auth.Allow(p, endpoint.Need(auth.AppsPath, auth.ActionWrite).On(id))
	}
	return string(id), err
}

// hasThing reports whether something without a path has a name.
func hasThing(v state.View, name string) bool {
	_, receiver := v.Receiver(name)
	_, pool := v.Pool(name)
	_, certificate := v.Certificate(name)
	return receiver || pool || certificate ||
		slices.ContainsFunc(slices.Collect(v.Masters()), func(m *dcos.Master) bool { return m.Name == name || cluster.MasterID(m.ID) == name }) ||
		slices.ContainsFunc(slices.Collect(v.Nodes()), func(n *dcos.Node) bool { return n.Hostname == name || string(n.ID) == name })
}

func (s *server) silence(w http.ResponseWriter, r *http.Request) error {
	var in client.NewSilence
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	of, err := silenceOf(r, in.Of)
	switch v := s.State.Feed.View(); {
	case err != nil:
		return err
	case in.Kind != "" && !slices.Contains(problem.Kinds, in.Kind):
		return fmt.Errorf("%w: kind %.40q: expected one of %s", dcos.ErrInvalid, in.Kind, strings.Join(problem.Kinds, ", "))
	case in.Seconds < 1 || in.Seconds > maxSilence.Seconds():
		return fmt.Errorf("%w: seconds (--for): a silence lasts from a second to %.0f days", dcos.ErrInvalid, maxSilence.Hours()/24)
	case len(in.Reason) > maxReason:
		return fmt.Errorf("%w: reason: expected at most %d bytes", dcos.ErrInvalid, maxReason)
	case of[0] == '/':
		warnIfEmpty(w, v, dcos.AppID(of))
	case of != dcos.Everything && !hasThing(v, of):
		return fmt.Errorf("%w: no machine, pool, certificate or receiver is called %.80q; the ids of apps, jobs and groups begin with a slash", dcos.ErrNotFound, of)
	}
	row := dcos.Silence{Of: of, Kind: silenceKind(r, in.Kind), Until: s.State.Time() + dcos.Time(in.Seconds*1000), Reason: in.Reason}
	return s.Change(w, r, state.PutSilence{Silence: row}, fmt.Sprintf("silence %s (%s) until %s", of, cmp.Or(row.Kind, "all kinds"), row.Until))
}

func (s *server) endSilence(w http.ResponseWriter, r *http.Request) error {
	of, err := silenceOf(r, r.PathValue("of"))
	if err != nil {
		return err
	}
	return s.Change(w, r, state.EndSilence{Of: of, Kind: silenceKind(r, r.URL.Query().Get("kind"))}, "end the silence of "+of+", and report the problems that it has held back")
}

func (s *server) alertMetrics(x *endpoint.Exposition, v state.View) {
	if s.Alerts == nil {
		return
	}
	const help = "Messages and heartbeats that the leading master has tried to send."
	for to := range v.Receivers() {
		row, n, who := receiverRow(v, to), s.Alerts.Counts(to.Name), endpoint.Labels("receiver", to.Name)
		x.Add("dcos_alerts_open", "Alerts that were sent to the receiver and are still open.", float64(row.Open), who)
		x.Flag("dcos_alert_receiver_failing", "Whether messages do not reach the receiver.", row.Failure != "", who)
		x.Count("dcos_alert_messages_total", help, float64(n.Sent), endpoint.Labels("receiver", to.Name, "result", "sent"))
		x.Count("dcos_alert_messages_total", help, float64(n.Failed), endpoint.Labels("receiver", to.Name, "result", "failed"))
	}
}
