package scheduler

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// maxQueuedServices is how many finite services may wait.
	maxQueuedServices = 100
	// admitEvery is the least time between two looks at the queue, each of which reads all nodes.
	admitEvery = 250 * time.Millisecond
	// strandedFor is how long two jobs may keep room from each other.
	strandedFor = 10 * time.Minute
)

// admission lets finite services, such as Spark's jobs, out of their queue: in the order of
// their installation, and each only when all of its instances fit beside what those before it
// still need. Its only subject is the queue.
type admission struct {
	started   bool
	newcomers service.Newcomers
	active    bool      // room matters to the queue
	next      dcos.Time // the earliest time for the next look
}

// Absorb implements reconciler.
func (a *admission) Absorb(_ state.View, ch *state.Change, due func(id string)) {
	switch ch.Table {
	case state.TableServices:
		if s, _ := ch.New.(*dcos.Service); a.active || s != nil && service.WhyQueued(s) != "" {
			due("")
		}
	case state.TableTasks, state.TableNodes, state.TableReservations, state.TableRoles:
		if a.active {
			due("")
		}
	}
}

// Due implements reconciler.
func (a *admission) Due(v state.View, due func(id string)) {
	if a.started {
		return
	}
	a.started = true
	for s := range v.Services() {
		if service.FirstDeployment(s) != nil {
			due("")
		}
	}
}

// Reconcile implements reconciler.
func (a *admission) Reconcile(v state.View, _ *placement.Index, _ string, now dcos.Time) (cmds []state.Command, wake dcos.Time, place bool) {
	if now < a.next && a.next <= now.Add(admitEvery) { // otherwise the clock was set back
		return nil, a.next, false
	}
	all := a.newcomers.All(v)
	queued := countQueued(v)
	if a.active = queued > 0 || len(all) > 1; !a.active {
		return nil, 0, false
	}
	a.next = now.Add(admitEvery)
	if queued > 0 {
		cmds = admit(v, all)
	}
	abort, wake := untangle(v, all, now)
	return append(cmds, abort...), wake, false
}

func countQueued(v state.View) int {
	n := 0
	for s := range v.Services() {
		if service.WhyQueued(s) != "" {
			n++
		}
	}
	return n
}

// walk is one pass along the newcomers.
type walk struct {
	view  state.View
	now   *room
	later *room      // after all jobs have ended; nil until it is needed
	last  dcos.AppID // the newest job that waits and must not be passed
}

// inQueue yields the jobs in the queue, each with its reason to wait. One without a reason may begin.
func inQueue(v state.View, all []service.Newcomer) iter.Seq2[service.Newcomer, problem.Reason] {
	return func(yield func(service.Newcomer, problem.Reason) bool) {
		w := walk{view: v, now: freeRoom(v)}
		for _, n := range all {
			if service.WhyQueued(n.Service) == "" {
				w.serve(n)
			}
		}
		for _, n := range all {
			if service.WhyQueued(n.Service) == "" {
				continue
			}
			why := problem.Reason{Kind: problem.Paused, What: "its plan is paused"}
			if !service.FirstDeployment(n.Service).Paused {
				why = w.serve(n)
			}
			if why.Subject = string(n.Service.ID); !yield(n, why) {
				return
			}
		}
	}
}

// admit returns the commands that let jobs begin, or give them another reason to wait.
func admit(v state.View, all []service.Newcomer) (cmds []state.Command) {
	for n, why := range inQueue(v, all) {
		if why.String() != service.WhyQueued(n.Service) {
			cmds = append(cmds, service.Hold(n.Service, why.String()))
		}
	}
	return cmds
}

// QueueReason returns why a service waits in the queue, or the zero value.
func QueueReason(v state.View, s *dcos.Service) problem.Reason {
	if v = v.Whole(); service.WhyQueued(s) != "" {
		for n, why := range inQueue(v, new(service.Newcomers).All(v)) {
			if n.Service.ID == s.ID && why.Kind != "" {
				return why
			}
		}
	}
	return problem.Reason{}
}

// serve sets aside what a job still needs, or returns why it has to wait. The reason names
// no free amounts: every change of it is written to the log.
func (w *walk) serve(n service.Newcomer) (why problem.Reason) {
	id := n.Service.ID
	if w.last != "" {
		why.Kind, why.What, w.last = problem.Queued, "it waits in the queue behind "+w.view.NameTo(id, w.last), id
		return why
	}
	// Best-effort instances come and go with what is idle, so no room is set aside for them.
	demands := slices.DeleteFunc(n.Demands(w.view), func(d service.Demand) bool { return d.Pod.BestEffort() })
	lack := w.now.take(demands)
	if lack == nil {
		return why
	}
	if why.Kind = problem.NoRoom; lack.request.Quota != nil {
		why.Kind = problem.Quota
	}
	if w.later == nil {
		w.later = roomAfterJobs(w.view)
	}
	if !w.later.has(demands) {
		why.What = fmt.Sprintf("it waits in the queue for %s; the end of other jobs will not make enough, so later jobs may pass it", lack)
		return why
	}
	w.last = id
	why.What = fmt.Sprintf("it is first in the queue and waits for %s", lack)
	return why
}

// untangle ends the newest of several jobs that have had only their drivers for long, so that
// the others get its room. That happens if apps take the room with which they were admitted.
func untangle(v state.View, all []service.Newcomer, now dcos.Time) (cmds []state.Command, wake dcos.Time) {
	var stranded []dcos.AppID
	for _, n := range all {
		since := n.Stranded(v)
		switch at := since.Add(strandedFor); {
		case since == 0:
		case at <= now:
			stranded = append(stranded, n.Service.ID)
		case wake == 0 || at < wake:
			wake = at
		}
	}
	if len(stranded) < 2 {
		return nil, wake
	}
	last := stranded[len(stranded)-1]
	why := fmt.Sprintf("only its driver found room, and it gave that up for the earlier job %s: run it again", v.NameTo(last, stranded[0]))
	if cmd, err := service.Abort(v, last, why); err == nil {
		cmds = append(cmds, cmd)
	}
	return cmds, wake
}

// Misfit is an instance of a finite service for which the cluster is too small.
type Misfit struct {
	Pod     dcos.AppID
	Placed  int      // how many instances before it have a place
	Reason  string   // what the machines lack when nothing else runs
	Changes []string // what would help, the smallest first
}

// CheckQueue looks at the installation of a service, and reports whether it is finite and so
// would be queued. It returns a misfit if such a service could not run even on idle
// machines, and an error if the queue is full.
func CheckQueue(v state.View, now dcos.Time, id dcos.AppID, install state.Command) (finite bool, misfit *Misfit, err error) {
	v = v.Whole()
	after, _, _ := v.Try(max(now, v.Time()), install)
	s, ok := after.Service(id)
	if !ok {
		return false, nil, nil // the proposal will be refused for the same reason
	}
	n, finite := new(service.Newcomers).Of(after, s)
	if !finite {
		return false, nil, nil
	}
	if countQueued(v) >= maxQueuedServices {
		return true, nil, fmt.Errorf("%w: %d jobs wait in the queue already: try again when some have begun, or end some", dcos.ErrExhausted, maxQueuedServices)
	}
	if err := v.CheckShare(queueStock(v), id, 1); err != nil {
		return true, nil, err
	}
	return true, idleRoom(v).misfit(id, n.Demands(after)), nil
}

func queueStock(v state.View) state.Stock {
	held := func(yield func(dcos.AppID, int) bool) {
		v.Services()(func(s *dcos.Service) bool { return service.WhyQueued(s) == "" || yield(s.ID, 1) })
	}
	return state.Stock{What: "jobs in the queue", Cure: "wait for some to begin, or end some", Total: maxQueuedServices, Bound: maxQueuedServices, Held: held}
}
