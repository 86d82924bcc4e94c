package consensus

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/state"
)

// Options configures a Raft.
type Options struct {
	Identity  Identity
	Log       journal.FS // directory of the raft log only
	Snapshots journal.FS // directory of the snapshots only
	Transport Transport
	Logger    *slog.Logger
	Core      Config // ID and Nonce are set by New
	// Reserve is how many bytes must stay free on the disk of the log; 0 means
	// 256 MiB.
	Reserve uint64
	// Applied, if set, is called after each entry is applied, with the time of the
	// state machine. It must not block or change data.
	Applied func(index dcos.Index, at dcos.Time, data []byte)
	// Committed, if set, is told how long each proposal has taken that was applied.
	Committed func(took time.Duration)
	// RingChanges and RingAge limit how far back Watch can resume; 0 means 50,000
	// changes and 10 minutes.
	RingChanges int
	RingAge     time.Duration
}

func (o Options) withDefaults() Options {
	if o.Reserve == 0 {
		o.Reserve = 256 << 20
	}
	if o.RingChanges <= 0 {
		o.RingChanges = 50_000
	}
	if o.RingAge <= 0 {
		o.RingAge = 10 * time.Minute
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.Core = o.Core.withDefaults()
	o.Core.ID = o.Identity.ID
	return o
}

// Limits of a Raft.
const (
	maxReceived   = 64 << 20 // bytes of messages from other members that wait for the loop
	eventOverhead = 128      // counted for each of them in addition
	maxWaiting    = 64 << 10 // calls without an answer
	spaceEvery    = 5 * time.Second
	endWait       = 5 * time.Second // how long Run waits at its end for a disk that does not respond
)

// Raft is a running member. It implements state.Proposer and state.Feed.
type Raft struct {
	o    Options
	core *Core // used by loop only
	log  *Log  // used by runDisk only

	incarnation uint64
	found       LogExtent
	snaps       *Snapshots
	store       *state.Store // used by runMachine only

	events   *inbox[Event]  // for loop
	disk     *inbox[Effect] // for runDisk: Append and CompactLog
	machine  *inbox[Effect] // for runMachine: Apply, Install, SaveSnapshot, and ReadOK that waits for an Install
	received atomic.Int64   // bytes of messages in events

	calls  calls
	ring   *Ring
	lead   *latest[Lead]
	status atomic.Pointer[Status]
	wg     sync.WaitGroup // snapshots being saved or sent; only loop and runMachine add to it
	ids    atomic.Uint64
	down   chan struct{} // closed when Run ends
}

var (
	_ state.Proposer = (*Raft)(nil)
	_ state.Feed     = (*Raft)(nil)
)

// New opens and checks the files of a member that Bootstrap, Join or
// RestoreSnapshot has created. Errors about damaged files tell the operator
// what to do.
func New(o Options) (*Raft, error) {
	o = o.withDefaults()
	snaps := NewSnapshots(o.Snapshots)
	snaps.Reserve = o.Reserve / 2 // the other half is for the log
	snaps.both = together
	start, err := Load(o.Log, snaps, o.Identity)
	if err != nil {
		return nil, err
	}
	incarnation, err := raiseIncarnation(o.Log)
	if err != nil {
		return nil, errors.Join(err, start.Log.Close())
	}
	var nonce [8]byte
	_, _ = rand.Read(nonce[:]) // never fails
	o.Core.Nonce = binary.BigEndian.Uint64(nonce[:])
	core, err := NewCore(o.Core, start.Found)
	if err != nil {
		return nil, errors.Join(err, start.Log.Close())
	}
	r := &Raft{
		o: o, core: core, incarnation: incarnation, found: held(start.Found, core.soleVoter()), log: start.Log, snaps: snaps, store: start.Store,
		events: newInbox[Event](), disk: newInbox[Effect](), machine: newInbox[Effect](),
		ring: NewRing(start.Store.View(), o.RingChanges, o.RingAge), lead: newLatest(Lead{}), down: make(chan struct{}),
	}
	r.calls.waiting = map[Ticket]chan Effect{}
	r.publishStatus()
	return r, nil
}

// Run takes part in the group until ctx ends; it then returns nil. It returns
// an error if the member must stop: its disk failed, it was removed, or its log
// contradicts the logs of the others. It must be called only once.
func (r *Raft) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var parts sync.WaitGroup
	var transportErr error
	parts.Go(func() { r.runDisk(ctx) })    // until ctx ends
	parts.Go(func() { r.runMachine(ctx) }) // until ctx ends
	parts.Go(func() { r.watchSpace(ctx) }) // until ctx ends
	parts.Go(func() {                      // until ctx ends, or it cannot go on
		if err := r.o.Transport.Run(ctx, handler{r}); err != nil && ctx.Err() == nil {
			transportErr = fmt.Errorf("consensus: transport: %w", err)
			cancel()
		}
	})
	err := r.loop(ctx)
	cancel()
	close(r.down)
	r.ring.close()
	ended := make(chan struct{})
	go func() { // until all parts have ended; if the disk hangs, until the process ends
		parts.Wait()
		r.wg.Wait()
		close(ended)
	}()
	select {
	case <-ended:
		err = errors.Join(err, transportErr)
		if cerr := r.log.Close(); err == nil && cerr != nil {
			err = cerr
		}
	case <-time.After(endWait):
		err = errors.Join(err, errors.New("consensus: the disk does not respond"))
	}
	return err
}

// loop owns the core.
func (r *Raft) loop(ctx context.Context) error {
	pace := newPacer(r.o.Core.Tick)
	defer pace.ticker.Stop()
	var wake wakeTimer
	defer wake.stop()
	if err := r.step(ctx, &wake, Tick{}); err != nil {
		return err
	}
	stalled := false
	for {
		s := r.publishStatus()
		if s.Stalled != stalled {
			stalled = s.Stalled
			r.o.Logger.Warn("disk of the raft log", "stalled", stalled) // explains a change of leadership
		}
		select {
		case <-ctx.Done():
			return nil
		case <-pace.ticker.C:
			for range pace.passed() {
				if err := r.step(ctx, &wake, Tick{}); err != nil {
					return err
				}
			}
			pace.rest(r.core.idle())
		case <-r.events.wake:
			for range pace.wake() {
				if err := r.step(ctx, &wake, Tick{}); err != nil {
					return err
				}
			}
			for _, e := range r.events.take() {
				if err := r.step(ctx, &wake, e); err != nil {
					return err
				}
			}
		}
	}
}

// publishStatus updates the status that Stats returns.
func (r *Raft) publishStatus() *Status {
	s := r.core.Status()
	r.status.Store(&s)
	return &s
}

// wakeTimer is the timer of the last Wake effect.
type wakeTimer struct{ t *time.Timer }

func (w *wakeTimer) stop() {
	if w.t != nil {
		w.t.Stop()
	}
}

func (r *Raft) step(ctx context.Context, wake *wakeTimer, e Event) error {
	if m, ok := e.(Received); ok {
		r.received.Add(-int64(len(m.Msg)) - eventOverhead)
	}
	out := r.core.Step(time.Now(), e)
	if slices.ContainsFunc(out, func(f Effect) bool { _, ok := f.(Resolved); return ok }) {
		r.publishStatus() // callers expect it to include the change they made
	}
	for _, f := range out {
		switch f := f.(type) {
		case Append, CompactLog:
			r.disk.put(f)
		case Apply, Install, SaveSnapshot:
			r.machine.put(f)
		case Send:
			r.o.Transport.Send(f.To, f.Msg)
		case SendSnapshot:
			r.wg.Go(func() { r.sendSnapshot(ctx, f) }) // until sent, or ctx ends
		case ReadOK:
			// The snapshot that includes Index may not be installed yet. Then the answer
			// must come after it.
			if r.View().Index() < f.Index {
				r.machine.put(f)
			} else {
				r.calls.answer(f.Ticket, f)
			}
		case Resolved:
			r.calls.answer(f.Ticket, f)
		case Lead:
			r.o.Logger.Info("leadership changed", "term", f.Term, "leader", fmt.Sprintf("%x", uint64(f.Leader)), "ready", f.Ready)
			r.lead.set(f)
		case Wake:
			wake.stop()
			wake.t = time.AfterFunc(f.After, func() { r.events.put(Woken{}) })
		case Stop:
			return f.Why
		}
	}
	return nil
}

// runDisk writes the log. All writes that arrive during an fsync share the next
// one.
func (r *Raft) runDisk(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.disk.wake:
		}
		seq, err := r.write(r.disk.take())
		if err != nil {
			r.events.put(Appended{Err: err})
			return
		}
		if seq > 0 {
			r.events.put(Appended{Seq: seq})
		}
	}
}

func (r *Raft) write(batch []Effect) (seq uint64, err error) {
	sync := false
	for _, f := range batch {
		switch f := f.(type) {
		case Append:
			if err := r.log.Write(f); err != nil {
				return 0, err
			}
			seq, sync = f.Seq, sync || f.Sync
		case CompactLog:
			if err := r.log.Compact(f.Snapshot); err != nil {
				return 0, err
			}
			r.prune(dcos.Index(f.Snapshot.GetMetadata().GetIndex()))
		}
	}
	if sync {
		err = r.log.Sync()
	}
	return seq, err
}

// prune removes old snapshot files. Failures only cost space.
func (r *Raft) prune(keep dcos.Index) {
	if err := r.snaps.Prune(keep); err != nil {
		r.o.Logger.Warn("old snapshots not removed", "error", err)
	}
}

// runMachine runs the state machine.
func (r *Raft) runMachine(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.machine.wake:
		}
		for _, f := range r.machine.take() {
			var err error
			switch f := f.(type) {
			case Apply:
				err = r.apply(f)
			case Install:
				err = r.install(dcos.Index(f.Snapshot.GetMetadata().GetIndex()))
			case SaveSnapshot:
				view := r.store.View()
				r.wg.Go(func() { r.save(f, view) }) // until the file is written
			case ReadOK:
				r.calls.answer(f.Ticket, f)
			}
			if err != nil {
				r.events.put(Applied{Err: err})
				return
			}
		}
	}
}

func (r *Raft) apply(f Apply) error {
	done := Applied{Results: make([][]state.Result, len(f.Entries))}
	for i, e := range f.Entries {
		commit, results, err := r.store.Apply(e.Index, e.Data)
		if err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
		if r.o.Applied != nil {
			r.o.Applied(e.Index, commit.Time, e.Data)
		}
		done.Results[i] = results
		done.Index = e.Index
		r.ring.Push(commit)
	}
	done.Time = r.store.View().Time()
	r.events.put(done)
	return nil
}

func (r *Raft) install(index dcos.Index) error {
	err := r.snaps.Load(index, func(in io.Reader) (err error) {
		store, err := state.RestoreWith(in, together)
		if err == nil {
			r.store = store
		}
		return err
	})
	if err != nil {
		return err
	}
	r.ring.Reset(r.store.View())
	r.prune(index)
	r.o.Logger.Info("snapshot installed", "index", index)
	return nil
}

func (r *Raft) save(f SaveSnapshot, v state.View) {
	from := time.Now()
	index := dcos.Index(f.Snapshot.GetMetadata().GetIndex())
	var size counter
	err := r.snaps.Save(f.Snapshot, func(w io.Writer) error { return v.WriteSnapshot(io.MultiWriter(w, &size)) })
	if err != nil {
		r.o.Logger.Error("snapshot failed", "index", index, "error", err)
	} else {
		r.o.Logger.Info("snapshot saved", "index", index, "took", time.Since(from))
	}
	r.events.put(SnapshotSaved{Index: index, Size: int64(size), Err: err})
}

func (r *Raft) sendSnapshot(ctx context.Context, f SendSnapshot) {
	file, err := r.snaps.Raw(f.Index)
	if err == nil {
		err = r.o.Transport.SendSnapshot(ctx, f.To, f.Index, f.Msg, file)
		_ = file.Close()
	}
	if err != nil {
		r.o.Logger.Warn("snapshot not sent", "to", fmt.Sprintf("%x", uint64(f.To)), "index", f.Index, "error", err)
	}
	r.events.put(SnapshotSent{To: f.To, Err: err})
}

// watchSpace reports to the core, and by the transport to the other members,
// when the free space on the disk falls below the reserve or is above it again.
func (r *Raft) watchSpace(ctx context.Context) {
	t := time.NewTicker(spaceEvery)
	defer t.Stop()
	was := Space{ID: r.o.Identity.ID}
	for {
		room, err := journal.HasRoom(r.o.Log, 0, r.o.Reserve)
		rest, err2 := journal.HasRoom(r.o.Log, 0, r.o.Reserve/4)
		if err = errors.Join(err, err2); err != nil {
			r.o.Logger.Warn("free space unknown", "error", err)
			room, rest = true, true
		}
		if is := (Space{ID: was.ID, Low: !room, Full: !rest}); is != was {
			was = is
			r.o.Logger.Warn("free space changed", "low", is.Low, "full", is.Full, "reserve", r.o.Reserve)
			r.o.Transport.SetSpace(is.Low, is.Full)
			r.events.put(is)
		}
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			t.Reset(coarse.Round(spaceEvery))
		}
	}
}

// together is a state.Both that uses two cores.
func together(a, b func()) {
	var other sync.WaitGroup
	other.Go(b)
	a()
	other.Wait()
}
