package capacity

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/state"
)

const billMonth = "2006-01"

func (s *server) addBill(rt *endpoint.Router) {
	doc := endpoint.Shows[client.Bill]("Show what rented machines have cost in a month, and for whom",
		api.Param{Name: "by", Type: "", Text: "What a row stands for; group by default.", OneOf: []string{"group", "role", "app", "pool"}},
		endpoint.TextParam("group", "Only what is in this group."), endpoint.TextParam("month", "Like 2026-01; this month by default."))
	doc.Details = "It also needs the grant `/nodes=read`."
	rt.Get("bill", "/apps", s.bill, doc).Whole()
}

// costQuestion reads which rows a report or a bill is to have.
func costQuestion(params url.Values, kinds ...cost.By) (q cost.Question, err error) {
	q.By = cmp.Or(cost.By(params.Get("by")), cost.ByGroup)
	if !slices.Contains(kinds, q.By) {
		return q, fmt.Errorf("%w: by=%.40s: expected one of %s", dcos.ErrInvalid, q.By, strings.Trim(fmt.Sprint(kinds), "[]"))
	}
	if group := params.Get("group"); strings.Trim(group, "/") != "" {
		q.Group, err = dcos.ParseAppID(group)
	}
	return q, err
}

func (s *server) bill(w http.ResponseWriter, r *http.Request) error {
	if err := auth.Allow(api.PrincipalOf(r.Context()), endpoint.Need("/nodes", auth.ActionRead)); err != nil {
		return err
	}
	params, now := r.URL.Query(), s.State.Time().Std()
	q, err := costQuestion(params, cost.ByGroup, cost.ByRole, cost.ByApp, cost.ByPool)
	if err != nil {
		return err
	}
	month, err := time.Parse(billMonth, cmp.Or(params.Get("month"), now.Format(billMonth)))
	switch age := (now.Year()-month.Year())*12 + int(now.Month()-month.Month()); {
	case err != nil:
		return fmt.Errorf("%w: month=%.40s: expected one like %s", dcos.ErrInvalid, params.Get("month"), now.Format(billMonth))
	case age < 0 || age >= state.SpendingMonths:
		return fmt.Errorf("%w: month=%s: only the last %d months are known", dcos.ErrInvalid, params.Get("month"), state.SpendingMonths)
	case api.AsksForPast(r):
		return fmt.Errorf("%w: t: ask for an earlier bill with month", dcos.ErrInvalid)
	}
	api.WriteJSON(w, http.StatusOK, billOf(s.State.Feed.View(), q, dcos.TimeOf(month), dcos.TimeOf(now)))
	return nil
}

func billOf(v state.View, q cost.Question, month, now dcos.Time) client.Bill {
	b := cost.MakeBill(v, q, month, now)
	out := client.Bill{
		Month: month.Std().Format(billMonth), Currency: cost.PricesOf(v).Currency, By: string(q.By), Group: string(q.Group),
		Pools: billItems(b.Pools), Rows: billItems(b.Rows), Unassigned: billed(b.Unassigned), Months: []string{},
	}
	for _, m := range b.Months {
		out.Months = append(out.Months, m.Std().Format(billMonth))
	}
	return out
}

// billed keeps four decimals, since minutes of a small machine cost less than a cent.
func billed(millionths int64) float64 { return math.Round(float64(millionths)/100) / 1e4 }

func billItems(items []cost.Item) []client.BillItem {
	out := make([]client.BillItem, len(items))
	for i, item := range items {
		out[i] = client.BillItem{Name: item.Name, Cost: billed(item.Cost)}
	}
	return out
}
