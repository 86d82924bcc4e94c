package v1

import (
	"cmp"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// why explains why an app's instances do not run.
func (s *server) why(w http.ResponseWriter, r *http.Request) error {
	id, err := dcos.ParseAppID(r.PathValue("app"))
	if err != nil {
		return err
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	if why, failed, ok := whyJobOrRun(v, string(id), s.State.Time()); ok {
		why.Log = s.lastWords(r, v, failed)
		api.WriteJSON(w, http.StatusOK, why)
		return nil
	}
	why, err := explain(v, id, s.State.Time())
	if err != nil {
		return err
	}
	why.Traffic = append(whyVIPs(v, id), s.whyTraffic(s.edgeFacts(v, api.AsksForPast(r)), id)...)
	if !api.AsksForPast(r) {
		why.Size = s.whySize(v, id)
	}
	why.Details = append(why.Details, s.whyNoGrowth(r, v, id)...)
	why.Details = append(why.Details, s.whyBackups(v, id)...)
	s.explainScaling(r, v, &why)
	explainNamesake(v, id, &why)
	why.Log = s.lastWords(r, v, failingTask(v, id, s.State.Time()))
	api.WriteJSON(w, http.StatusOK, why)
	return nil
}

func explain(v state.View, id dcos.AppID, now dcos.Time) (client.Why, error) {
	if _, ok := v.Service(id); ok {
		return whyService(v, id, now)
	}
	if why, ok := whyGroup(v, id, now); ok {
		return why, nil
	}
	why, err := scheduler.Explain(v, id, now)
	out := whyRow(why)
	explainCare(v, now, &out)
	explainTurn(v, &out)
	explainMoves(v, now, &out)
	return out, err
}

func whyRow(why scheduler.Why) client.Why {
	out := client.Why{
		App: string(why.App), Running: why.Running, Wanted: why.Wanted, Summary: why.Summary,
		Details: []string{}, Funnel: []client.WhyFilter{}, Suggest: []string{},
	}
	for _, h := range why.Holds {
		words := cmp.Or(h.Brief, h.Words)
		if h.Placement != nil && len(out.Funnel) > 0 { // the funnel is that of an earlier hold
			words = h.Words
		}
		out.Details = append(out.Details, count(h.Count, "instance")+": "+words)
		if h.Turn != "" && words == h.Brief {
			out.Details = append(out.Details, h.Turn)
		}
		if h.Until != 0 && out.RetryAt == "" {
			out.RetryAt = h.Until.String()
		}
		if p := h.Placement; p != nil && len(out.Funnel) == 0 {
			out.Funnel = funnelOf(p)
			for i := range p.Changes {
				out.Suggest = append(out.Suggest, scheduler.Advice(&p.Changes[i]))
			}
		}
		if h.Cause == scheduler.CauseNoNodes {
			out.Suggest = append(out.Suggest, "add a machine: `dcos token create agent` prints the command to run on it")
		}
	}
	if why.Relapse != "" {
		out.Details = append(out.Details, why.Relapse)
	}
	if why.Yielded != "" {
		out.Details = append(out.Details, why.Yielded)
	}
	if f := why.LastFailure; f != nil {
		out.LastError = &client.TaskFailure{
			AppID: string(why.App), Host: f.Host, Message: f.Message, State: f.State.String(), TaskID: string(f.Task),
			Timestamp: f.At.String(), Version: f.Version.String(), SlaveID: string(f.Node),
		}
	}
	return out
}

// funnelOf returns the filters that rejected nodes, with the number of nodes that
// remained after each.
func funnelOf(e *placement.Explanation) []client.WhyFilter {
	out, left := []client.WhyFilter{}, e.Nodes
	for _, r := range e.Reasons {
		left -= r.Nodes
		text := count(r.Nodes, "node") + ": " + r.Words
		if n := len(out); n > 0 && out[n-1].Filter == r.Filter.String() {
			out[n-1].Rejected, out[n-1].Left = out[n-1].Rejected+r.Nodes, left
			out[n-1].Reasons = append(out[n-1].Reasons, text)
			continue
		}
		out = append(out, client.WhyFilter{Filter: r.Filter.String(), Rejected: r.Nodes, Left: left, Reasons: []string{text}})
	}
	return out
}
