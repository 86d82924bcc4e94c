package state

import (
	"fmt"
	"reflect"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// MaxTimeStep is how far one entry can move command time forward.
	MaxTimeStep = 24 * time.Hour
	// maxTime is the end of the year 9999. Later times would need more digits.
	maxTime dcos.Time = 253402300799999
)

// nextTime returns the command time of an entry with a leader's stamp. It never
// goes back, whatever the clocks of successive leaders say. It advances by at
// most MaxTimeStep per entry, so that one wrong clock cannot move the cluster
// into another century; after a longer pause it catches up within a few
// entries. Only the first stamp of a log is not limited.
func nextTime(before, stamp dcos.Time) dcos.Time {
	if before != 0 {
		stamp = min(stamp, before.Add(MaxTimeStep))
	}
	return min(max(before, stamp, 1), maxTime) // 0 means never
}

// Apply applies a committed entry (see EncodeEntry). It never panics. An entry
// that cannot be decoded or contains an unknown command results in an error,
// which must stop the process, because the masters would diverge otherwise.
// Entries must come in order; those up to the current index are skipped. An
// empty entry only advances the index.
//
// There is one Result per proposal, in order. For a proposal in parts, only the
// Result of the last part has items.
func (s *Store) Apply(index dcos.Index, entry []byte) (Commit, []Result, error) {
	if index <= s.t.index {
		return Commit{}, nil, nil
	}
	var stamp dcos.Time
	var proposals []decodedProposal
	if len(entry) > 0 {
		var err error
		if stamp, proposals, err = decodeEntry(entry); err != nil {
			return Commit{}, nil, fmt.Errorf("apply entry %d: %w", index, err)
		}
	}
	before := s.t.time
	s.t.index = index
	if len(entry) > 0 { // raft's own entries have no stamp and do not count as the first
		s.t.time = nextTime(before, stamp)
	}
	x := newTxn(s.t, s.sums)
	x.taskSlots, x.changes = &s.taskSlots, s.changes
	x.cause = causeExpire
	x.sweepContainers()
	results := make([]Result, 0, len(proposals))
	for _, p := range proposals {
		results = append(results, x.propose(p))
		if x.fatal != nil {
			head := *s.view // see Try
			s.t = head.copy()
			return Commit{}, nil, fmt.Errorf("apply entry %d: %w", index, x.fatal)
		}
	}
	x.cause, x.principal = causeExpire, ""
	x.expire(before)
	x.expireEnded()
	x.expireVIPs()
	x.expireSecrets(before)
	x.expireHappenings(before)
	x.settleMachines()
	x.recordHappenings()
	s.t, s.view = x.t, x.t.copy()
	c := Commit{Index: index, Time: s.t.time, Changes: s.handOver(x.changes), View: View{s.view}}
	if len(proposals) == 1 {
		c.Principal = proposals[0].principal
	}
	return c, results, nil
}

// propose applies a proposal. If it was applied before, propose returns the
// outcome of that time.
func (x *txn) propose(p decodedProposal) Result {
	r := Result{Index: x.t.index, Time: x.t.time}
	if items, repeated := x.t.repeated(p.id, len(p.commands)); repeated {
		r.Items, r.Repeated = items, true
		return r
	}
	if p.part != nil {
		whole, err := x.addPart(p)
		switch {
		case err != nil:
			r.Items = []Item{{Err: err}}
			return r
		case whole == nil:
			return r // more parts to come
		}
		p = *whole
	}
	x.principal = p.principal
	r.Items = make([]Item, 0, len(p.commands))
	for _, c := range p.commands {
		x.cause = commandName(c)
		item := x.do(c)
		if item.Err == nil {
			x.recordAudit(c)
		}
		r.Items = append(r.Items, item)
	}
	x.remember(p.id, r.Items)
	return r
}

// do applies one command. Commands check everything before their first write,
// so a command that fails has changed nothing.
func (x *txn) do(c Command) Item {
	if err := x.t.admits(c); err != nil {
		return Item{Err: err}
	}
	if all, ok := c.(All); ok {
		return x.all(all)
	}
	kind, ok := byType[reflect.TypeOf(c)]
	if !ok {
		return Item{Err: fmt.Errorf("%w: %T is not a command", dcos.ErrInvalid, c)}
	}
	if err := x.checkShares(c); err != nil {
		return Item{Err: err}
	}
	function := x.t.hashFunction()
	item := kind.apply(x, c)
	x.followGangs()
	x.followContainers()
	if x.t.hashFunction() != function { // the command has raised the level
		x.t.sum = x.t.hashAll(x.sums)
	}
	return item
}

// all applies commands atomically. If one of them fails, a copy restores the
// state from before.
func (x *txn) all(c All) Item {
	undo := x.savepoint()
	x.withService = changesService(c.Commands)
	defer func() { x.withService = false }()
	var out Item
	for i, inner := range c.Commands {
		var got Item
		if _, nested := inner.(All); nested {
			got.Err = fmt.Errorf("%w: all within all", dcos.ErrInvalid)
		} else {
			x.cause = commandName(inner)
			got = x.do(inner)
		}
		if err := firstError(got); err != nil {
			undo()
			return Item{Err: fmt.Errorf("%s (part %d of %d): %w", commandName(inner), i+1, len(c.Commands), err)}
		}
		if _, runs := x.t.deployments.Get(string(got.Deployment)); runs || out.Deployment == "" {
			out.Deployment = got.Deployment
		}
		if got.Version != 0 {
			out.Version = got.Version
		}
		x.recordAudit(inner)
	}
	return out
}

// savepoint returns a function that takes back all that the transaction does from now on.
func (x *txn) savepoint() (undo func()) {
	saved, changes, audited := x.t.copy(), len(x.changes), x.audited
	return func() { x.t, x.changes, x.audited = saved, x.changes[:changes], audited }
}

// firstError returns the error that makes All fail. One failed element of a
// batch is enough.
func firstError(i Item) error {
	if i.Err != nil {
		return i.Err
	}
	for _, err := range i.Errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// each applies do to the elements of a batch. It returns one error per element,
// or nil if all succeeded.
func each[T any](elements []T, do func(T) error) []error {
	var out []error
	for i, e := range elements {
		if err := do(e); err != nil {
			if out == nil {
				out = make([]error, len(elements))
			}
			out[i] = err
		}
	}
	return out
}
