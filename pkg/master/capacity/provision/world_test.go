package provision_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/provision"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	unit = 1_000_000 // of money
	boot = 20 * time.Second
)

// world is a real state with the real scheduler, a core, clouds, and agents that obey at once.
type world struct {
	*testing.T
	store   *state.Store
	index   dcos.Index
	seq     uint64
	now     dcos.Time
	sched   *scheduler.Core
	changes []state.Change
	core    *provision.Core
	wake    dcos.Time
	clouds  map[string]*fakeCloud
	hanging []provision.Call
	crashes bool // tasks fail after 3 s
	stalled bool // the scheduler does nothing
	// lose, if set, says which proposals of the core get no answer, although they are applied.
	lose func([]state.Command) bool
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	w := &world{T: t, store: state.New(), sched: scheduler.New(), core: provision.New(), clouds: map[string]*fakeCloud{}}
	w.now = dcos.TimeOf(time.Date(2030, 3, 4, 6, 0, 0, 0, time.UTC))
	w.must(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: state.Level}})
	return w
}

func size(cpus int64) resource.Set {
	return resource.Set{CPUs: resource.Whole(cpus), Mem: resource.Whole(4096)}
}

// testPool has machines with one CPU, which hold one instance of a test's app each.
func testPool(name string) dcos.Pool {
	return dcos.Pool{
		Name: name, Provider: dcos.Provider{Command: &dcos.CommandProvider{Program: name}}, Max: 5,
		Types: []dcos.MachineType{{Name: "small", Size: size(1), Hourly: unit}}, JoinMillis: 120_000, CalmMillis: 30_000,
	}
}

func grouped(p *dcos.Pool) { p.Provider = dcos.Provider{AWS: &dcos.AWSProvider{Group: p.Name}} }

// addPool adds a pool, or changes it. A later one has a higher order.
func (w *world) addPool(name string, changes ...func(*dcos.Pool)) *fakeCloud {
	w.Helper()
	p := testPool(name)
	p.Order = uint32(len(w.clouds))
	if old, ok := w.store.View().Pool(name); ok {
		p = *old
	}
	for _, change := range changes {
		change(&p)
	}
	w.must(state.PutPool{Pool: p})
	if w.clouds[name] == nil {
		w.clouds[name] = &fakeCloud{w: w, name: name, number: len(w.clouds) + 1, grouped: p.Provider.Grouped(), cpus: 1, calls: map[provision.Op]int{}}
	}
	return w.clouds[name]
}

func node(name, ip string, cpus int64) dcos.Node {
	total := size(cpus)
	total.Disk, total.Ports = resource.Whole(1<<20), resource.NewRanges(resource.Range{First: 31000, Last: 32000})
	return dcos.Node{ID: dcos.NodeID(name), Hostname: name, Addr: ip + ":7445", IP: ip, Boot: "boot", Isolation: dcos.IsolationContainer, Total: total}
}

func (w *world) apply(cmds ...state.Command) state.Result {
	w.Helper()
	w.index++
	p, err := state.EncodeProposal(state.Proposal{Commands: cmds})
	if err != nil {
		w.Fatal(err)
	}
	commit, results, err := w.store.Apply(w.index, state.EncodeEntry(w.now, p))
	if err != nil {
		w.Fatal(err)
	}
	w.changes = append(w.changes, commit.Changes...)
	return results[0]
}

func (w *world) must(cmds ...state.Command) {
	w.Helper()
	if err := w.apply(cmds...).Err(); err != nil {
		w.Fatalf("%+v: %v", cmds, err)
	}
}

func (w *world) scale(instances int, more ...string) {
	w.Helper()
	a, err := app.Parse(fmt.Appendf(nil, `{"id":"/web","cmd":"serve","instances":%d,"mem":10%s}`, instances, strings.Join(more, "")))
	if err != nil {
		w.Fatal(err)
	}
	w.must(state.PutApp{App: a, Force: true})
}

// newLeader replaces the cores. Calls that hang get no answer.
func (w *world) newLeader() { w.core, w.sched, w.hanging = provision.New(), scheduler.New(), nil }

// step lets everybody act until nothing more happens at this time.
func (w *world) step() {
	w.Helper()
	for range 200 {
		before := w.index
		for _, c := range w.clouds {
			c.run()
		}
		if !w.stalled {
			cmds, _ := w.sched.Turn(w.now, w.store.View(), w.changes)
			if w.changes = nil; len(cmds) > 0 {
				w.sched.Done(w.now, w.apply(cmds...), nil)
			}
		}
		w.obey()
		if !w.turn() && w.index == before {
			return
		}
	}
	w.Fatalf("it never comes to rest: %s", w.describe())
}

// turn gives the core a turn, and reports whether it has done anything.
func (w *world) turn() bool {
	w.hanging = slices.DeleteFunc(w.hanging, func(c provision.Call) bool {
		if c.Deadline <= w.now {
			w.core.Answer(w.now, provision.Answer{ID: c.ID, Err: context.DeadlineExceeded})
		}
		return c.Deadline <= w.now
	})
	p := w.core.Turn(w.now, w.store.View())
	w.wake = p.Wake
	for _, c := range p.Calls {
		provider := w.clouds[c.Pool.Name]
		if c.Op == provision.OpStart {
			if r, ok := w.store.View().Rental(c.Rental.ID); !ok || r.Tries == 0 {
				w.Fatalf("%s is started before the state knows", c.Rental.ID)
			}
		}
		if provider.calls[c.Op]++; provider.hangs == c.Op {
			w.hanging = append(w.hanging, c)
		} else {
			w.core.Answer(w.now, provision.Perform(w.Context(), provider, c, ""))
		}
	}
	if len(p.Commands) > 0 {
		if res := w.apply(p.Commands...); w.lose != nil && w.lose(p.Commands) {
			w.core.Done(w.now, state.Result{}, dcos.ErrUnknown)
		} else {
			w.core.Done(w.now, res, nil)
		}
	}
	return len(p.Calls)+len(p.Commands) > 0
}

func (w *world) obey() {
	v := w.store.View()
	for n := range v.Nodes() {
		var all []dcos.Status
		for k := range v.TasksOn(n.ID) {
			w.seq++
			s := dcos.Status{Task: k.ID, Epoch: k.Epoch, Seq: w.seq, State: dcos.TaskRunning}
			if k.Goal == dcos.GoalStop {
				s.State = dcos.TaskKilled
			} else if w.crashes && k.StartedAt != 0 && w.now.Sub(k.StartedAt) >= 3*time.Second {
				s.State = dcos.TaskFailed
			}
			if s.State != k.State {
				all = append(all, s)
			}
		}
		if len(all) > 0 && n.State == dcos.NodeActive {
			w.must(state.TaskStatuses{Node: n.ID, Statuses: all})
		}
	}
}

// within lets time pass until something is so, and returns how long that took. ok is false if it
// is not so in time.
func (w *world) within(limit time.Duration, done func() bool) (took time.Duration, ok bool) {
	w.Helper()
	from, end := w.now, w.now.Add(limit)
	for w.step(); !done(); w.step() {
		if w.now >= end {
			return limit, false
		}
		next := min(end, w.now.Add(5*time.Second))
		if w.wake != 0 {
			next = min(next, w.wake)
		}
		w.now = max(next, w.now+1)
	}
	return w.now.Sub(from), true
}

func (w *world) until(limit time.Duration, what string, done func() bool) time.Duration {
	w.Helper()
	took, ok := w.within(limit, done)
	if !ok {
		w.Fatalf("not within %s: %s%s", limit, what, w.describe())
	}
	return took
}

func (w *world) pass(d time.Duration) {
	w.Helper()
	w.within(d, func() bool { return false })
}

func (w *world) running() (n int) {
	for k := range w.store.View().TasksOf("/web") {
		if k.State == dcos.TaskRunning && k.Goal == dcos.GoalRun {
			n++
		}
	}
	return n
}

func (w *world) untilRunning(limit time.Duration, n int) time.Duration {
	w.Helper()
	return w.until(limit, fmt.Sprint(n, " instances run"), func() bool { return w.running() == n })
}

func (w *world) untilEmpty(limit time.Duration, c *fakeCloud) {
	w.Helper()
	w.until(limit, "the pool is empty", func() bool { return len(w.rentals(c.name)) == 0 && c.alive() == 0 && c.size == 0 })
}

func (w *world) rentals(name string) []*dcos.Rental {
	return slices.Collect(w.store.View().RentalsOf(name))
}

// trouble returns a pool's trouble of a kind, or the zero value.
func (w *world) trouble(name, kind string) dcos.Trouble {
	for _, tr := range w.store.View().Troubles(name) {
		if tr.Kind == kind {
			return tr
		}
	}
	return dcos.Trouble{}
}

func (w *world) describe() string {
	var b strings.Builder
	v := w.store.View()
	for p := range v.Pools() {
		fmt.Fprintf(&b, "\npool %s: calls %v, %d alive, size %d, troubles %+v", p.Name, w.clouds[p.Name].calls, w.clouds[p.Name].alive(), w.clouds[p.Name].size, v.Troubles(p.Name))
		for r := range v.RentalsOf(p.Name) {
			fmt.Fprintf(&b, "\n  %s %s %q on %q, %d tries: %s", r.ID, r.Phase, r.Instance, r.Node, r.Tries, r.Ending)
		}
	}
	return b.String()
}

func (w *world) want(what string, got, want int) {
	w.Helper()
	if got != want {
		w.Fatalf("%s: %d, expected %d%s", what, got, want, w.describe())
	}
}

// fakeCloud is a provider that ignores repeated tokens, and whose machines boot into the world.
type fakeCloud struct {
	w       *world
	name    string
	number  int
	grouped bool
	// racks, if not 0, is the number of installed machines, which have no tags.
	racks    int
	cpus     int64 // that its machines really have
	machines []*fakeMachine
	size     int
	calls    map[provision.Op]int

	lag      time.Duration // until a new machine is listed
	refuse   func(op provision.Op, l cloud.Launch) error
	lost     int // answers to calls that start machines
	hangs    provision.Op
	noJoin   bool
	soldOut  *cloud.Error // of a group
	idle     bool         // a group starts nothing, and gives no reason
	hideList bool
}

type fakeMachine struct {
	cloud.Instance
	born           dcos.Time
	joined, halted bool
}

func (c *fakeCloud) alive() (n int) {
	for _, m := range c.machines {
		if m.State != cloud.Gone {
			n++
		}
	}
	return n
}

func (c *fakeCloud) add(l cloud.Launch) *fakeMachine {
	n := len(c.machines) + 1
	if c.racks > 0 {
		for n, l.Rental = 1, ""; c.find(fmt.Sprint(c.name, n)) != nil; {
			n++
		}
	}
	m := &fakeMachine{born: c.w.now}
	m.Instance = cloud.Instance{ID: fmt.Sprint(c.name, n), Rental: l.Rental, Type: l.Type, Zone: l.Zone, Addresses: []string{fmt.Sprintf("10.%d.0.%d", c.number, n)}}
	c.machines = append(c.machines, m)
	return m
}

// find returns a machine that has not ended, or nil.
func (c *fakeCloud) find(id string) *fakeMachine {
	for _, m := range c.machines {
		if m.ID == id && m.State != cloud.Gone {
			return m
		}
	}
	return nil
}

// run lets a group deliver, machines join, and the nodes of ended ones be lost.
func (c *fakeCloud) run() {
	for c.grouped && c.soldOut == nil && !c.idle && c.alive() < c.size {
		c.add(cloud.Launch{Type: "small"})
	}
	for _, m := range c.machines {
		n, v := node(m.ID, m.Addresses[0], c.cpus), c.w.store.View()
		if m.Type == "huge" {
			n.Total.CPUs *= 16
		}
		switch {
		case m.State != cloud.Alive && m.joined && !m.halted:
			m.halted = true
			c.w.apply(state.SetNodeState{Node: n.ID, Boot: n.Boot, State: dcos.NodeLost})
		case m.State != cloud.Alive || m.joined || c.noJoin || c.w.now.Sub(m.born) < boot:
		case c.racks > 0:
			m.joined = true
			c.w.must(state.PutNode{Node: n})
		default:
			r, ok := v.Rental(m.Rental)
			if c.grouped {
				r, ok = v.RentalOfInstance(c.name, m.ID)
			}
			if ok && r.Node == "" && r.Coming() {
				m.joined = true
				c.w.must(state.JoinRental{ID: r.ID, Node: n.ID}, state.PutNode{Node: n})
			}
		}
	}
}

func (c *fakeCloud) refusal(op provision.Op, l cloud.Launch) error {
	if c.refuse == nil {
		return nil
	}
	return c.refuse(op, l)
}

func (c *fakeCloud) answer() error {
	if c.lost == 0 {
		return nil
	}
	c.lost--
	return fmt.Errorf("the connection was reset")
}

func (c *fakeCloud) Check(context.Context) (cloud.Offer, error) {
	return cloud.Offer{Present: c.alive()}, nil
}

func (c *fakeCloud) List(context.Context) (cloud.Listing, error) {
	l := cloud.Listing{Size: c.size}
	if c.alive() < c.size {
		l.Trouble = c.soldOut
	}
	for _, m := range c.machines {
		if m.State != cloud.Gone && c.w.now.Sub(m.born) >= c.lag && !c.hideList {
			l.Instances = append(l.Instances, m.Instance)
		}
	}
	return l, c.refusal(provision.OpList, cloud.Launch{})
}

func (c *fakeCloud) Start(_ context.Context, l cloud.Launch) (cloud.Instance, error) {
	if err := c.refusal(provision.OpStart, l); err != nil {
		return cloud.Instance{}, err
	}
	m := c.add(l)
	if err := c.answer(); err != nil {
		return cloud.Instance{}, err
	}
	return m.Instance, nil
}

func (c *fakeCloud) Grow(_ context.Context, size int) error {
	if err := c.refusal(provision.OpGrow, cloud.Launch{}); err != nil {
		return err
	}
	c.size = max(c.size, size)
	return c.answer()
}

func (c *fakeCloud) Trim(context.Context) error {
	c.size = min(c.size, c.alive())
	return nil
}

func (c *fakeCloud) Stop(_ context.Context, id string) error {
	if err := c.refusal(provision.OpStop, cloud.Launch{}); err != nil {
		return err
	}
	if m := c.find(id); m != nil && c.w.now.Sub(m.born) >= c.lag {
		if m.State = cloud.Gone; c.grouped {
			c.size--
		}
	}
	return nil
}

// refusing returns a cloud's refusal of some calls.
func refusing(kind cloud.Kind, ops ...provision.Op) func(provision.Op, cloud.Launch) error {
	return func(op provision.Op, _ cloud.Launch) error {
		if slices.Contains(ops, op) {
			return &cloud.Error{Kind: kind, Words: "the cloud says no"}
		}
		return nil
	}
}
