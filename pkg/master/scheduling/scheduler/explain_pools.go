package scheduler

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaleup"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

// CauseMachines is the cause of instances for which pools have asked for machines.
const CauseMachines Cause = "machines"

// maxPoolsNamed is how many pools a sentence explains.
const maxPoolsNamed = 4

// renting is what an explainer knows of the pools.
type renting struct {
	show    *scaleup.Templates
	options scaleup.Options    // by the order of the pools
	would   []scaleup.Purchase // in a trial
}

func (x *Explainer) pools() *renting {
	if x.renting == nil {
		x.renting = &renting{show: scaleup.NewTemplates(x.view), options: PoolOptions(x.view, x.now)}
		slices.SortStableFunc(x.renting.options.Supplies, func(a, b scaleup.Supply) int { return cmp.Compare(a.Pool.Order, b.Pool.Order) })
		if x.trial {
			x.renting.would = scaleup.Plan(x.view, Waiting(x.view, x.now), x.renting.options)
		}
	}
	return x.renting
}

// holdPools adds what the pools do for tasks that fit on no node, or why they do nothing.
func (e *explainer) holdPools(h *Hold, r *placement.Request) {
	if !e.view.HasPools() || e.row.App.EveryNode || e.shares.Role(e.row.App.EffectiveRole()).FitLimits(r.Need) == 0 {
		return
	}
	words, served, aboutToAsk := "pools rent no machines for best-effort work", false, false
	if name := unknownPool(e.view, e.row.App); name != "" {
		words = fmt.Sprintf("it asks for pool %.64q, which does not exist: see `dcos pool list`", name)
	} else if from := rentsFrom(e.view, e.row, e.now); !r.BestEffort && from > max(e.now, e.row.Backoff.Until) {
		words = fmt.Sprintf("its tasks keep ending at once, so no machine is rented for it for another %s, unless you change or restart it", roughly(from.Sub(e.now)))
	} else if !r.BestEffort {
		onNew := *r
		onNew.Quota = nil // new machines lift what guarantees keep
		words, served, aboutToAsk = e.poolWords(e.row.App.ID, &onNew, h.Count)
	}
	if aboutToAsk && !e.shares.Role(e.row.App.EffectiveRole()).Shortfall(r.Need).IsZero() {
		words, served = "pools rent for it only if their limits also allow machines for the guarantees of other roles", false
	}
	switch h.Pools = words; {
	case served:
		if h.Cause, h.Words, h.Brief, h.Turn = CauseMachines, words, "", ""; h.Placement != nil {
			h.Placement.Changes = nil
		}
	case h.Brief != "":
		h.Brief, h.Words = words+"; "+h.Brief, words+"; "+h.Words
	default:
		h.Words = words + "; " + h.Words
	}
}

// unknownPool returns the name of a pool that an app requires and the cluster lacks, or "".
func unknownPool(v state.View, a *dcos.App) string {
	for _, c := range a.Constraints {
		if _, ok := v.Pool(c.Value); !ok && c.Field == dcos.FieldPool && c.Operator == dcos.Is && c.Value != dcos.OwnPool {
			return c.Value
		}
	}
	return ""
}

// PoolsForQueued says what the pools do for a service that waits in the queue for room.
func PoolsForQueued(v state.View, id dcos.AppID, now dcos.Time) (sentences []string) {
	if !v.HasPools() {
		return nil
	}
	x := NewExplainer(v, now)
	for _, w := range queuedWork(x.view, x.shares) {
		if w.App != id {
			continue
		}
		if words, _, _ := x.poolWords(id, &w.Request, w.Count); !slices.Contains(sentences, words) {
			sentences = append(sentences, words)
		}
	}
	return sentences
}

// poolWords says what each pool does for n tasks. served means that all of them get machines,
// and aboutToAsk that none has been asked for yet.
func (x *Explainer) poolWords(id dcos.AppID, r *placement.Request, n int) (words string, served, aboutToAsk bool) {
	var coming, troubles, others, guesses []string
	open := "" // the first pool that may rent for them
	for i := range x.pools().options.Supplies {
		s := &x.renting.options.Supplies[i]
		kinds, lack := x.renting.show.Suitable(x.nodes(), s.Pool, r)
		guess := x.renting.show.DiskGuess(s.Pool)
		if len(kinds) == 0 {
			others = append(others, unsuitable(s.Pool, &lack, guess))
			continue
		}
		if guess != "" && r.Need.Disk > 0 {
			guesses = append(guesses, guess)
		}
		if text, planned := x.comingWords(id, s.Pool, kinds); text != "" {
			coming, n = append(coming, text), n-planned
		}
		switch text, trouble := x.closed(s, kinds); {
		case text == "":
			open = cmp.Or(open, s.Pool.Name)
		case !trouble:
			others = append(others, text)
		case open == "":
			troubles = append(troubles, text)
		}
	}
	if text, planned := x.wouldWords(id); text != "" {
		coming, n, open = append(coming, text), n-planned, ""
	} else if len(coming) == 0 && open != "" {
		coming, aboutToAsk = []string{"pool " + open + " is about to ask for machines"}, true
	}
	all := slices.Concat(coming, troubles)
	if served = n <= 0 || open != ""; !served {
		all = append(all, others...)
	}
	if len(all) > maxPoolsNamed {
		all = append(all[:maxPoolsNamed], "see `dcos pool list` for the other pools")
	}
	return strings.Join(append(all, guesses[:min(len(guesses), 1)]...), "; "), served, aboutToAsk
}

func unsuitable(p *dcos.Pool, lack *placement.Explanation, diskGuess string) string {
	if lack.Fit > 0 {
		return fmt.Sprintf("its constraints allow no further machine of pool %s", p.Name)
	}
	reasons, help := make([]string, len(lack.Reasons)), ""
	for i, r := range lack.Reasons {
		if reasons[i] = r.Words; r.Filter >= placement.FilterCPUs && r.Filter <= placement.FilterGPUs {
			help = ": add a larger type to the pool, or ask for less"
		}
	}
	for _, r := range lack.Reasons {
		if r.Filter == placement.FilterDisk && diskGuess != "" {
			help = ", but " + diskGuess
		}
	}
	return fmt.Sprintf("no type of pool %s can run it (%s)%s", p.Name, strings.Join(reasons, "; "), help)
}

// comingWords names the machines that a pool has asked for on behalf of the app, and returns how
// many of its tasks they were chosen for. If there are none, it names all that could run its tasks.
func (x *Explainer) comingWords(id dcos.AppID, p *dcos.Pool, kinds []scaleup.Kind) (words string, tasks int) {
	var meant, able []*dcos.Rental
	for r := range x.view.RentalsOf(p.Name) {
		if !r.Coming() || !slices.ContainsFunc(kinds, func(k scaleup.Kind) bool {
			return k.Type.Name == r.Type && (k.Zone == r.Zone || k.Zone == "" || r.Zone == "")
		}) {
			continue
		}
		n := tasksIn(id, r.Load)
		if able, tasks = append(able, r), tasks+n; n > 0 {
			meant = append(meant, r)
		}
	}
	if len(meant) == 0 {
		if meant = able; len(able) == 0 {
			return "", 0
		}
	}
	return fmt.Sprintf("waiting for %s from pool %s, asked for %s ago", english.Count(len(meant), "machine"), p.Name, roughly(x.now.Sub(meant[0].AskedAt))), tasks
}

func tasksIn(id dcos.AppID, load []dcos.Lot) int {
	if i := slices.IndexFunc(load, func(l dcos.Lot) bool { return l.App == id }); i >= 0 {
		return int(load[i].Count)
	}
	return 0
}

// wouldWords names the machines that a trial would lead to for the app, and returns how many of
// its tasks they are chosen for.
func (x *Explainer) wouldWords(id dcos.AppID) (words string, tasks int) {
	machines, hourly := map[string]int{}, int64(0)
	for _, b := range x.renting.would {
		if n := tasksIn(id, b.Load); n > 0 || slices.Contains(b.For, id) {
			machines[b.Type+" from pool "+b.Pool]++
			tasks, hourly = tasks+n, hourly+b.Hourly
		}
	}
	if len(machines) == 0 {
		return "", 0
	}
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(machines)) {
		parts = append(parts, fmt.Sprint(machines[kind], " ", kind))
	}
	return fmt.Sprintf("dcos would rent %s, for %s an hour", strings.Join(parts, " and "), x.money(hourly)), tasks
}

// closed says why a pool may rent none of some kinds now, or returns "".
func (x *Explainer) closed(s *scaleup.Supply, kinds []scaleup.Kind) (words string, trouble bool) {
	p := s.Pool
	var first *dcos.Trouble // to end
	cheapest := dcos.NoSpendLimit
	for _, k := range kinds {
		if t := barring(x.view, p, k.Type.Name, k.Zone, x.now); t == nil {
			cheapest = min(cheapest, k.Type.Hourly)
		} else if first == nil || t.RetryAt < first.RetryAt {
			first = t
		}
	}
	switch most := PoolBounds(p, x.now).Max; {
	case p.Removing:
		return fmt.Sprintf("pool %s is being removed", p.Name), false
	case cheapest == dcos.NoSpendLimit:
		return fmt.Sprintf("pool %s tries again in %s: %s", p.Name, roughly(first.RetryAt.Sub(x.now)), first.Words), true
	case s.Machines == 0 && most < p.Max:
		return fmt.Sprintf("a schedule allows pool %s no more than %s at present", p.Name, english.Count(int(most), "machine")), false
	case s.Machines == 0:
		return fmt.Sprintf("pool %s is at its maximum of %s: raise max in its file", p.Name, english.Count(int(most), "machine")), false
	case s.Hourly < cheapest:
		return fmt.Sprintf("another machine of pool %s would pass its limit of %s: raise the limit in its file", p.Name, x.limitWords(p.Name, cheapest)), false
	case x.renting.options.Hourly < cheapest:
		return fmt.Sprintf("another machine of pool %s would pass the limit for all pools of %s: raise it with `dcos pool limit`", p.Name, x.limitWords(state.AllPools, cheapest)), false
	}
	return "", false
}

// limitWords names the limit that has no room for a further price.
func (x *Explainer) limitWords(pool string, hourly int64) string {
	p := x.view.Purse(pool, x.now)
	if p.Limit.Hour > 0 && p.Hourly+hourly > p.Limit.Hour {
		return x.money(p.Limit.Hour) + " an hour"
	}
	return fmt.Sprintf("%s a month (%s are spent)", x.money(p.Limit.Month), x.money(p.Spent))
}

func (x *Explainer) money(millionths int64) string {
	currency := "USD" // of the built-in prices
	if l, ok := x.view.Prices(); ok {
		currency = l.Currency
	}
	digits := 2
	if millionths < 100_000 {
		digits = 3
	}
	return fmt.Sprintf("%.*f %s", digits, float64(millionths)/1e6, currency)
}

// roughly returns a span in seconds or minutes.
func roughly(d time.Duration) string {
	if d < 2*time.Minute {
		return fmt.Sprintf("%d s", max(d, 0)/time.Second)
	}
	return fmt.Sprintf("%d min", d/time.Minute)
}
