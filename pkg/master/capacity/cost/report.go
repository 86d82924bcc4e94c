package cost

import (
	"cmp"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Amount is a quantity of resources, with its part of what the machines cost in a month.
type Amount struct{ CPUs, GiB, GPUs, Cost float64 }

func (a Amount) plus(b Amount) Amount {
	return Amount{a.CPUs + b.CPUs, a.GiB + b.GiB, a.GPUs + b.GPUs, a.Cost + b.Cost}
}

func amountOf(s resource.Set) Amount {
	return Amount{CPUs: s.CPUs.Float(), GiB: s.Mem.Float() / 1024, GPUs: s.AllGPUs().Float()}
}

// rates are the monthly prices of a core, a GiB and a GPU.
type rates Amount

func (r rates) price(a Amount) Amount {
	a.Cost = a.CPUs*r.CPUs + a.GiB*r.GiB + a.GPUs*r.GPUs
	return a
}

// beyond returns what a has more than b, of each resource.
func (r rates) beyond(a, b Amount) Amount {
	return r.price(Amount{CPUs: max(0, a.CPUs-b.CPUs), GiB: max(0, a.GiB-b.GiB), GPUs: max(0, a.GPUs-b.GPUs)})
}

// By says what a row of a report stands for.
type By string

// The kinds of row.
const (
	ByGroup By = "group" // what lies directly in the group
	ByRole  By = "role"
	ByApp   By = "app"
	ByPool  By = "pool" // only in a bill
)

// Question says which report is wanted, and supplies what the state does not know.
type Question struct {
	By    By
	Group dcos.AppID // only what lies in it; "" for the whole cluster
	// Use returns the cores and bytes that so many instances of an app use together.
	Use func(app dcos.AppID, instances int) (cpus, bytes float64, known bool)
	// BusyGPUs returns how many GPUs the tasks of an app on a node keep busy.
	BusyGPUs func(dcos.NodeID, dcos.AppID) (n resource.Scalar, known bool)
	// Advice returns the CPUs and memory that an instance should book, if right-sizing could
	// bring that about and does not yet.
	Advice func(state.View, *state.AppRow) (resource.Set, bool)
}

// Row is what the tasks of a group, role or app take.
type Row struct {
	Name string
	// Tasks counts those that hold resources. Used and Idle leave out the unmeasured ones.
	Tasks, Unmeasured           int
	Asked, Reserved, Used, Idle Amount
	// OwnVMs is the monthly price of a machine for each task, by what it asks for.
	OwnVMs float64
	GPUs   GPUUse
}

func (r *Row) add(o Row) {
	r.Tasks, r.Unmeasured, r.OwnVMs = r.Tasks+o.Tasks, r.Unmeasured+o.Unmeasured, r.OwnVMs+o.OwnVMs
	r.Asked, r.Reserved, r.Used, r.Idle = r.Asked.plus(o.Asked), r.Reserved.plus(o.Reserved), r.Used.plus(o.Used), r.Idle.plus(o.Idle)
	r.GPUs = r.GPUs.plus(o.GPUs)
}

// Report says who takes how much of a cluster.
type Report struct {
	Prices *dcos.PriceList
	// Capacity is all that the nodes offer, and Unreserved what is free of it.
	Capacity, Unreserved Amount
	// Nodes counts those that are not lost; the price list names the types of Named.
	Nodes, Named int
	Rows         []Row // the costliest idleness first
	Total        Row
	Savings      []Saving // the largest first
}

// PricesOf returns the prices that apply in a cluster.
func PricesOf(v state.View) *dcos.PriceList {
	if l, ok := v.Prices(); ok {
		return l
	}
	return BuiltIn()
}

// Make answers a question. Its time grows with the number of nodes and tasks.
func Make(v state.View, q Question) Report {
	out := Report{Prices: PricesOf(v)}
	prices := newPricer(out.Prices)
	machines := machinesOf(v, prices)
	rate := out.count(machines)
	rows := map[string]*Row{}
	for app := range v.AllApps() {
		path := pathOf(app.App)
		if !q.covers(path) {
			continue
		}
		one := rowOf(v, app.App, q, prices, rate)
		if one.Tasks == 0 {
			continue
		}
		name := q.nameOf(app.App.EffectiveRole(), path)
		if rows[name] == nil {
			rows[name] = &Row{Name: name}
		}
		rows[name].add(one)
		out.Total.add(one)
		out.Savings = append(out.Savings, bySizing(v, app, one, q, rate)...)
	}
	for _, r := range rows {
		out.Rows = append(out.Rows, *r)
	}
	slices.SortFunc(out.Rows, func(a, b Row) int { return cmp.Or(cmp.Compare(b.Idle.Cost, a.Idle.Cost), cmp.Compare(a.Name, b.Name)) })
	if q.Group == "" {
		out.Savings = append(out.Savings, byEmptying(machines, out.Capacity, out.Unreserved)...)
	}
	slices.SortStableFunc(out.Savings, func(a, b Saving) int { return cmp.Compare(b.Amount.Cost, a.Amount.Cost) })
	out.Savings = out.Savings[:min(len(out.Savings), MaxSavings)]
	return out
}

// machine is a node with its monthly price in size.Cost.
type machine struct {
	size, free Amount
	named      bool
	empty      bool // it has neither tasks nor data
}

func machinesOf(v state.View, prices *pricer) (out []machine) {
	for n := range v.Nodes() {
		if n.State == dcos.NodeLost {
			continue
		}
		free, _ := v.Free(n.ID)
		m := machine{size: amountOf(n.Total), free: rates{}.beyond(amountOf(free), Amount{}), empty: !v.KeepsData(n.ID)}
		for range v.TasksOn(n.ID) {
			m.empty = false
			break
		}
		m.size.Cost, m.named = prices.node(n)
		if r, ok := v.RentalOfNode(n.ID); ok {
			m.size.Cost, m.named = float64(r.Hourly)/1e6*HoursPerMonth, true
		}
		out = append(out, m)
	}
	return out
}

// count adds the machines up, and returns what their resources cost. The price of a machine
// falls in equal parts on its CPUs, its memory and its GPUs, if it has any.
func (r *Report) count(machines []machine) rates {
	var money Amount
	for _, m := range machines {
		r.Capacity, r.Unreserved, r.Nodes = r.Capacity.plus(m.size), r.Unreserved.plus(m.free), r.Nodes+1
		if m.named {
			r.Named++
		}
		part := m.size.Cost / 2
		if m.size.GPUs > 0 {
			part = m.size.Cost / 3
			money.GPUs += part
		}
		money.CPUs, money.GiB = money.CPUs+part, money.GiB+part
	}
	each := func(money, n float64) float64 {
		if n == 0 {
			return 0
		}
		return money / n
	}
	rate := rates{CPUs: each(money.CPUs, r.Capacity.CPUs), GiB: each(money.GiB, r.Capacity.GiB), GPUs: each(money.GPUs, r.Capacity.GPUs)}
	r.Unreserved = rate.price(r.Unreserved)
	return rate
}

func rowOf(v state.View, app *dcos.App, q Question, prices *pricer, rate rates) (r Row) {
	running := 0
	for k := range v.TasksOf(app.ID) {
		if !k.Live() {
			continue
		}
		if r.Tasks++; k.State >= dcos.TaskRunning {
			running++
		}
		asked := k.Asked()
		r.Asked, r.Reserved, r.OwnVMs = r.Asked.plus(amountOf(asked)), r.Reserved.plus(amountOf(k.Need)), r.OwnVMs+prices.size(asked)
	}
	r.Asked, r.Reserved, r.Unmeasured = rate.price(r.Asked), rate.price(r.Reserved), r.Tasks
	if r.Reserved.GPUs > 0 {
		r.GPUs = gpuUseOf(v, app.ID, q, rate)
	}
	if running == 0 {
		return r
	}
	if cpus, bytes, known := q.Use(app.ID, running); known {
		r.Unmeasured, r.Used = 0, rate.price(Amount{CPUs: cpus, GiB: bytes / (1 << 30), GPUs: r.Reserved.GPUs - r.GPUs.Idle.GPUs})
		r.Idle = rate.beyond(r.Reserved, r.Used)
	}
	return r
}

// pathOf returns the id under which users know the work of an app: that of its service, its job
// or its framework, if it has one.
func pathOf(a *dcos.App) dcos.AppID {
	switch {
	case a.Owner() != "":
		return a.Owner()
	case a.Run != nil && a.Run.Job != "":
		return a.Run.Job.Path()
	case a.Run != nil:
		return dcos.AppID(strings.TrimSuffix(string(a.ID), "/"+string(a.Run.Run)))
	case a.Framework != nil:
		return dcos.AppID(below(dcos.FrameworksPath, a.ID))
	}
	return a.ID
}

// below returns the group or app directly in a group that a path leads through.
func below(group, path dcos.AppID) string {
	if path == group {
		return string(path)
	}
	next, _, _ := strings.Cut(string(path[len(group)+1:]), "/")
	return string(group) + "/" + next
}

func (q Question) covers(path dcos.AppID) bool {
	return q.Group == "" || path == q.Group || strings.HasPrefix(string(path), string(q.Group)+"/")
}

func (q Question) nameOf(role dcos.RoleID, path dcos.AppID) string {
	switch q.By {
	case ByRole:
		return string(role)
	case ByGroup:
		return below(q.Group, path)
	case ByApp, ByPool:
	}
	return string(path)
}
