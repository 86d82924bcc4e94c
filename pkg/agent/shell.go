package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Limits of the shell.
const (
	eventBuffer  = 1024
	dialTimeout  = 10 * time.Second
	probeTimeout = 5 * time.Second
	usageTimeout = 10 * time.Second
	probesMax    = 8
	// byeTimeout limits how long Run waits for its connections to close at the end.
	byeTimeout = 2 * time.Second
)

// Agent runs a Core: it passes events to it and carries out its effects.
type Agent struct {
	p      Parts
	cfg    Config
	core   *Core // used by Run only, like first, conns and timer
	first  []Effect
	events chan Event
	done   chan struct{} // closed when Run's loop ends
	down   chan struct{} // receives a value when a shutdown is complete

	journal *journalWriter
	jobs    *pool
	conns   []*conn // the session's and, while a rumor is followed, another one
	timer   *time.Timer
	work    sync.WaitGroup
	probes  chan struct{} // one per probe under way
	reading atomic.Bool   // usage is being read

	mu      sync.Mutex
	online  bool          // guarded by mu; a session is open
	port    wire.Port     // guarded by mu; see Port
	changed chan struct{} // guarded by mu; closed when online or port changes

	netChecks, commandChecks *shares
	calls                    executorCalls
}

// New restores an agent from the records of its journal. It has no effects before Run.
func New(cfg Config, p Parts, records [][]byte) (*Agent, error) {
	if p.Now == nil {
		p.Now = time.Now
	}
	core, effects, err := Restore(cfg, p.Now(), records)
	if err != nil {
		return nil, fmt.Errorf("agent: %w: the checkpoint is damaged or was written by a newer version: start that version, or move the checkpoint away, which ends this node's tasks", err)
	}
	a := &Agent{
		p: p, cfg: cfg, core: core, first: effects, events: make(chan Event, eventBuffer), done: make(chan struct{}),
		probes: make(chan struct{}, probesMax), netChecks: newShares(netChecksMax), commandChecks: newShares(commandChecksMax),
		changed: make(chan struct{}), down: make(chan struct{}, 1),
	}
	a.journal = newJournalWriter(p.Journal)
	a.jobs = newPool()
	return a, nil
}

// Connected reports whether a session with the leading master is open. The channel is
// closed when that or Port changes.
func (a *Agent) Connected() (yes bool, changed <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.online, a.changed
}

// Port returns whether the leading master can reach this agent's own port.
func (a *Agent) Port() wire.Port {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.port
}

func (a *Agent) setOnline(now bool, port wire.Port) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now != a.online || port != a.port {
		a.online, a.port = now, port
		close(a.changed)
		a.changed = make(chan struct{})
	}
}

// HintLeader tells the agent that a master is said to lead in a term. It may be called at
// any time and from any goroutine, and has no effect after the end of Run.
func (a *Agent) HintLeader(term dcos.Term, addr string) { a.put(LeaderHint{Term: term, Addr: addr}) }

// CapacityChanged tells the agent its machine's new total resources. It may be called
// like HintLeader.
func (a *Agent) CapacityChanged(total resource.Set) { a.put(CapacityChanged{Total: total}) }

// GPUsSeen tells the agent the present state of its GPUs. It may be called like HintLeader.
func (a *Agent) GPUsSeen(gpus dcos.GPUs) { a.put(GPUsSeen{GPUs: gpus}) }

// FirewallChanged tells the agent what its machine drops of the traffic of tasks. It may be
// called like HintLeader.
func (a *Agent) FirewallChanged(drops dcos.Firewall) { a.put(FirewallChanged{Drops: drops}) }

// OverlayChanged is like FirewallChanged, for why the machine cannot join an overlay in a range.
func (a *Agent) OverlayChanged(why, in string) { a.put(OverlayChanged{Why: why, In: in}) }

// AskNames asks the master for DNS names, if there is a session. It may be called like
// HintLeader.
func (a *Agent) AskNames(w wire.Watch) { a.put(NamesAsked{Watch: w}) }

// ReportTables tells the master about the node's tables, if there is a session. It may be
// called like HintLeader.
func (a *Agent) ReportTables(r wire.TableReport) { a.put(TablesReported{Report: r}) }

// ShutDown ends all tasks in order, because the machine shuts down, and kills those that are left
// after limit. The channel receives a value when none runs. It may be called like HintLeader.
func (a *Agent) ShutDown(limit time.Duration) <-chan struct{} {
	a.put(ShutDown{Limit: limit})
	return a.down
}

// put passes an event to the core. After the end of Run's loop the event is dropped.
func (a *Agent) put(ev Event) {
	select {
	case a.events <- ev:
	case <-a.done:
	}
}

// Run runs the agent until ctx ends. It then says goodbye to the master and returns
// nil; tasks go on. Run returns an error only if the journal fails. The contents of the
// disk are unknown then, and the process must end.
func (a *Agent) Run(ctx context.Context) error {
	// Work under way is abandoned when the loop ends. The next run finds what it left.
	wctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer a.work.Wait()
	defer cancel()
	defer close(a.done)
	a.work.Go(func() { a.journal.run(wctx, a.put) }) // until wctx ends
	a.timer = time.NewTimer(time.Hour)
	defer a.timer.Stop()
	a.carryOut(wctx, a.first)
	a.first = nil
	for {
		select {
		case <-ctx.Done():
			a.carryOut(wctx, a.core.Step(a.p.Now(), Quit{}))
			bye := time.Now().Add(byeTimeout)
			for _, c := range a.conns {
				c.wait(time.Until(bye))
			}
			return nil
		case <-a.timer.C:
			a.carryOut(wctx, a.core.Step(a.p.Now(), TimerFired{Sooner: beatSooner(a.core.link.every)}))
		case ev := <-a.events:
			if q, ok := ev.(usersAsked); ok {
				q.answer <- a.core.UseOfVolume(q.volume)
				continue
			}
			if q, ok := ev.(holderAsked); ok {
				q.answer <- a.core.HolderFor(q.borrower)
				continue
			}
			if f, ok := ev.(journalFailed); ok {
				return fmt.Errorf("agent: checkpoint: %w: free or replace the disk, then start the agent again", f.err)
			}
			a.carryOut(wctx, a.core.Step(a.p.Now(), ev))
		}
		a.setOnline(a.core.Online(), a.core.Port())
		if a.core.Down() && len(a.down) == 0 {
			a.down <- struct{}{}
		}
	}
}

// journalFailed is the event that makes Run return an error.
type journalFailed struct {
	TimerFired
	err error
}

// carryOut starts the effects of one step, in their order.
func (a *Agent) carryOut(ctx context.Context, effects []Effect) {
	for _, e := range effects {
		switch e := e.(type) {
		case WriteCheckpoint:
			a.journal.put(journalJob{seq: e.Seq, records: e.Records})
		case Compact:
			a.journal.put(journalJob{seq: e.Seq, records: e.Records, compact: true})
		case Connect:
			a.connect(ctx, e)
		case Disconnect:
			a.p.Log.Info("session ends", "why", e.Why)
			a.connOf(e.Link).finish()
		case Send:
			a.connOf(e.Link).send(e.Msg)
		case Probe:
			a.probe(ctx, e)
		case ResendNames:
			if a.p.Names != nil {
				a.p.Names.Resend()
			}
		case AnswerNames:
			if a.p.Names != nil {
				a.p.Names.Answer(e.Answers)
			}
		case BeginTables:
			if a.p.Tables != nil {
				a.p.Tables.Begin()
			}
		case UpdateTables:
			if a.p.Tables != nil {
				a.p.Tables.Update(e.Tables)
			}
		case DropTables:
			if a.p.Tables != nil {
				a.p.Tables.Drop()
			}
		case ReadUsage:
			a.readUsage(ctx, e.Tasks)
		case ReadGauges:
			a.readGauges(ctx, e)
		case Look:
			a.work.Go(func() {
				a.rank(e.Ranks)
				r, err := a.p.Look(e.Reins, e.Weigh)
				a.put(Looked{Reading: r, Err: err})
			})
		case WeighTasks:
			a.weigh(ctx, e)
		case SetTimer:
			a.timer.Reset(max(0, e.At.Sub(a.p.Now())))
		case Note:
			a.p.Log.Warn(e.Text, "task", e.Task, "why", e.Why)
		default:
			a.taskEffect(ctx, e)
		}
	}
}

// connect opens a connection in the background and reads from it until it ends.
func (a *Agent) connect(ctx context.Context, e Connect) {
	a.conns = slices.DeleteFunc(a.conns, (*conn).ended)
	c := newConn(e.Link)
	a.conns = append(a.conns, c)
	a.work.Go(func() { // until the connection or ctx ends
		defer close(c.over)
		addr := e.Addr
		if addr == "" {
			addr = a.p.Master()
			a.put(Dialing{Link: e.Link, Addr: addr})
		}
		dctx, cancel := context.WithTimeout(ctx, dialTimeout)
		raw, err := a.p.Dial(dctx, addr)
		cancel()
		if err != nil {
			a.p.Log.Info("no session", "master", addr, "why", err)
			a.put(Disconnected{Link: e.Link, Why: err.Error()})
			return
		}
		err = c.carry(ctx, raw, a.put)
		a.put(Disconnected{Link: e.Link, Why: err.Error()})
	})
}

// connOf returns the connection with a number, or nil if there is none.
func (a *Agent) connOf(link uint64) *conn {
	for _, c := range a.conns {
		if c.link == link {
			return c
		}
	}
	return nil
}

// probe tries to reach a machine in the background.
func (a *Agent) probe(ctx context.Context, e Probe) {
	select {
	case a.probes <- struct{}{}:
	default:
		return // with too many probes under way, the master gets no answer
	}
	a.work.Go(func() {
		defer func() { <-a.probes }()
		pctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		if alive, err := a.p.Probe(pctx, e.Target); err == nil {
			a.put(Probed{Link: e.Link, ID: e.ID, Alive: alive})
		}
	})
}

// readUsage reads the node's usage in the background, unless an earlier reading still
// hangs.
func (a *Agent) readUsage(ctx context.Context, tasks bool) {
	if a.p.Usage == nil || !a.reading.CompareAndSwap(false, true) {
		return
	}
	a.work.Go(func() {
		defer a.reading.Store(false)
		uctx, cancel := context.WithTimeout(ctx, usageTimeout)
		defer cancel()
		u, err := a.p.Usage(uctx)
		if err != nil {
			if !errors.Is(err, context.Canceled) {
				a.p.Log.Warn("usage of the node could not be read", "why", err)
			}
			return
		}
		ev := UsageRead{Usage: u}
		if tasks && a.p.TaskUse != nil {
			ev.Tasks = a.p.TaskUse()
		}
		a.put(ev)
	})
}
