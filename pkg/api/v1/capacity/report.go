package capacity

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) addReport(rt *endpoint.Router) {
	doc := endpoint.Shows[client.Report]("Show who asks for, reserves and uses how much, and what that costs",
		api.Param{Name: "by", Type: "", Text: "What a row stands for; group by default.", OneOf: []string{"group", "role", "app"}},
		endpoint.TextParam("group", "Only what is in this group."),
		api.Param{Name: "span", Type: "", Text: "The time over which use is averaged; hour by default.", OneOf: []string{"hour", "day", "month"}})
	doc.Details = "Without the grant `/nodes=read`, the figures of the machines are zero."
	rt.Get("report", "/apps", s.report, doc).By(api.LeaderOnly)
	s.addBill(rt)
	s.addPrices(rt)
}

// SpanOf reads the parameter span.
func SpanOf(word string) (usage.Span, error) {
	span, ok := map[string]usage.Span{"hour": usage.Hour, "day": usage.Day, "month": usage.Month}[word]
	if !ok {
		return 0, fmt.Errorf("%w: span=%.40s: expected hour, day or month", dcos.ErrInvalid, word)
	}
	return span, nil
}

func (s *server) report(w http.ResponseWriter, r *http.Request) error {
	params := r.URL.Query()
	out := client.Report{By: cmp.Or(params.Get("by"), "group"), Span: cmp.Or(params.Get("span"), "hour"), Rows: []client.ReportRow{}, Savings: []client.Saving{}}
	q, err := costQuestion(params, cost.ByGroup, cost.ByRole, cost.ByApp)
	if err != nil {
		return err
	}
	span, err := SpanOf(out.Span)
	if err != nil {
		return err
	}
	if api.AsksForPast(r) {
		return fmt.Errorf("%w: t: the report is always about now", dcos.ErrInvalid)
	}
	if own := endpoint.ReadableApps(r); q.Group == "" && len(own) == 1 && !own.All() {
		q.Group = own[0]
	}
	q.Advice, q.BusyGPUs = s.adviceToTake, s.UseHistory.BusyGPUs
	q.Use = func(app dcos.AppID, instances int) (float64, float64, bool) {
		_, points := s.UseHistory.Window(usage.Key{Of: usage.App, ID: string(app)}, span)
		return usage.MeanFor(points, instances)
	}
	v := s.State.Local(r)
	made := cost.Make(v, q)
	seesNodes := auth.Allow(api.PrincipalOf(r.Context()), endpoint.Need("/nodes", auth.ActionRead)) == nil
	if !seesNodes {
		made = cost.Report{Prices: made.Prices, Rows: made.Rows, Total: made.Total, Savings: slices.DeleteFunc(made.Savings, func(s cost.Saving) bool { return s.App == "" })}
	}
	out.Group, out.Currency, out.Nodes = string(q.Group), made.Prices.Currency, made.Nodes
	out.Capacity, out.Unreserved, out.Total = reportAmount(made.Capacity), reportAmount(made.Unreserved), reportRow(&made.Total)
	for i := range made.Rows {
		out.Rows = append(out.Rows, reportRow(&made.Rows[i]))
	}
	for _, saving := range made.Savings {
		out.Savings = append(out.Savings, savingOf(saving))
	}
	now := s.State.Time()
	if bill := billOf(v, q, now, now); len(bill.Pools) > 0 && seesNodes && v.Sees(state.RootGroup) {
		out.Rent = &bill
	}
	_, own := v.Prices()
	out.Estimates = estimates(&made, own, out.Span)
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func reportAmount(a cost.Amount) client.ReportAmount {
	return client.ReportAmount{CPUs: math.Round(a.CPUs*1000) / 1000, GiB: math.Round(a.GiB*1000) / 1000, GPUs: math.Round(a.GPUs*1000) / 1000, Cost: cents(a.Cost)}
}

func cents(money float64) float64 { return math.Round(money*100) / 100 }

func reportRow(r *cost.Row) client.ReportRow {
	out := client.ReportRow{
		Name: r.Name, Tasks: r.Tasks, Unmeasured: r.Unmeasured, Asked: reportAmount(r.Asked), Reserved: reportAmount(r.Reserved), OwnVMs: cents(r.OwnVMs),
	}
	if r.Unmeasured < r.Tasks {
		out.Used, out.Idle = new(reportAmount(r.Used)), new(reportAmount(r.Idle))
	}
	if g := r.GPUs; g.Reserved.GPUs > 0 {
		if out.GPUs = (&client.ReportGPUs{Reserved: reportAmount(g.Reserved)}); g.Used.GPUs+g.Idle.GPUs > 0 {
			out.GPUs.Used, out.GPUs.Idle = new(reportAmount(g.Used)), new(reportAmount(g.Idle))
		}
	}
	return out
}

func savingOf(s cost.Saving) client.Saving {
	out := client.Saving{App: string(s.App), Amount: reportAmount(s.Amount)}
	switch {
	case s.App != "":
		out.Text, out.Command = fmt.Sprintf("Reserve what %s uses", s.App), fmt.Sprintf("dcos rightsize %s --apply", s.App)
	case s.Empty:
		out.Text, out.Command = "Give back "+english.Count(s.Machines, "empty machine"), "dcos node list"
	default:
		out.Text, out.Command = "Empty up to "+english.Count(s.Machines, "machine")+", if constraints and volumes allow it", "dcos rebalance"
	}
	return out
}

func estimates(r *cost.Report, ownPrices bool, span string) []string {
	source := "the built-in prices, those of Amazon EC2 on demand; `dcos price set FILE` replaces them"
	if ownPrices {
		source = "your price list"
	}
	out := []string{fmt.Sprintf("Costs are estimated in %s a month, from %s.", r.Prices.Currency, source)}
	if unnamed := r.Nodes - r.Named; unnamed > 0 {
		out = append(out, fmt.Sprintf("A node costs as much as the cheapest type of its size, unless its attribute %s names a type in the list; %d of %d do.",
			cost.TypeAttribute, r.Named, r.Nodes))
	}
	out = append(out, fmt.Sprintf("Use is the mean of the last %s, for the instances that run now.", span))
	if slices.ContainsFunc(r.Savings, func(s cost.Saving) bool { return s.App != "" }) {
		out = append(out, "Right-sizing frees that much if use stays as it is; it takes "+size.Span(size.Settles)+" of history to get there.")
	}
	if r.Total.Reserved.GPUs > 0 {
		out = append(out, "A GPU is used while it computes, on average since its task started; tasks that share one get their part of that.")
	}
	if r.Total.Unmeasured > 0 {
		out = append(out, fmt.Sprintf("Used and idle leave out %s without figures: new apps, runs and frameworks have none.", english.Count(r.Total.Unmeasured, "task")))
	}
	return out
}

// adviceToTake implements cost.Question.Advice.
func (s *server) adviceToTake(v state.View, row *state.AppRow) (resource.Set, bool) {
	a := s.Sizes.Advise(v, row)
	return resource.Set{CPUs: a.Settled.CPUs, Mem: a.Settled.Mem}, a.History > 0 && a.Fixed == "" && a.Mode == dcos.RightsizeOff
}
