package framework

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Limits of the calls that wait to be committed.
const (
	// maxSteps and maxQueued, in bytes, apply to one framework.
	maxSteps  = 10_000
	maxQueued = 16 << 20
	// Once all frameworks together have maxQueuedByAll, each may have only fairQueued.
	maxQueuedByAll = 64 << 20
	fairQueued     = 256 << 10

	// batchSteps and batchBytes end a proposal, so that it does not hold up the log. Commands
	// are larger than their calls, and must fit into state.MaxEntry together.
	batchSteps = 512
	batchBytes = 128 << 10
	// acksPerCommand is the number of acknowledgements in one command.
	acksPerCommand = 1024

	// refusedPause is the pause after the masters have refused a proposal.
	refusedPause = time.Second
)

// proposer holds the commands of one framework. It has one proposal under way at a time, which
// keeps their order; whatever arrives meanwhile shares the next. Proposals of different frameworks
// share entries of the log.
type proposer struct {
	waiting, flying []step
	// acks go before the steps that wait, because a launch may reuse the id of an ended task.
	acks      []acknowledgement
	bytes     int // of the steps
	notBefore dcos.Time
}

// step is one command.
type step struct {
	command state.Command
	// principal puts the command into the list of changes that users have made.
	principal string
	size      int
	// done is told the outcome. A step without it is repeated until the masters take it.
	done func(outcome)
	// halves, if set, returns two steps that do the same. Alone keeps it out of batches.
	halves func() []step
	alone  bool
}

// outcome is what has become of a step. Its index is 0 unless the command was applied.
type outcome struct {
	state.Item
	index dcos.Index
}

func (p *proposer) idle() bool { return len(p.waiting)+len(p.flying)+len(p.acks) == 0 }

// room returns an error if a framework's calls are too far ahead of the log.
func (c *Core) room(f *framework) error {
	if len(f.waiting) < maxSteps && f.bytes < maxQueued && (c.queued < maxQueuedByAll || f.bytes < fairQueued) {
		return nil
	}
	return fmt.Errorf("%w: %d calls of framework %s wait to be written: try again in a moment", dcos.ErrUnavailable, len(f.waiting)+len(f.flying), f.id)
}

func (c *Core) enqueue(f *framework, s step) {
	f.waiting = append(f.waiting, s)
	f.bytes += s.size
	c.queued += s.size
	c.touch(f)
}

// propose makes the framework's next proposal, if it may.
func (c *Core) propose(f *framework) {
	if f.idle() || len(f.flying) > 0 || !c.due(f.notBefore) {
		return
	}
	if len(f.acks) > 0 {
		f.waiting, f.acks = append(ackSteps(f.id, f.acks), f.waiting...), nil
	}
	c.tickets++
	p, size := Propose{Ticket: c.tickets, Principal: f.waiting[0].principal}, 0
	for _, s := range f.waiting {
		if s.principal != p.Principal || len(p.Commands) == batchSteps || len(p.Commands) > 0 && (s.alone || size+s.weight() > batchBytes) {
			break
		}
		p.Commands, size = append(p.Commands, s.command), size+s.weight()
		if s.alone {
			break
		}
	}
	f.flying = slices.Clone(f.waiting[:len(p.Commands)])
	if f.waiting = slices.Delete(f.waiting, 0, len(p.Commands)); len(f.waiting) == 0 {
		f.waiting = nil
	}
	c.proposals[p.Ticket] = f
	c.effect(p)
}

func ackSteps(id dcos.FrameworkID, acks []acknowledgement) (out []step) {
	for some := range slices.Chunk(acks, acksPerCommand) {
		command := state.Acknowledge{Framework: id}
		for _, a := range some {
			if ack := (state.Ack{ID: a.id, Update: a.update}); a.operation {
				command.Operations = append(command.Operations, ack)
			} else {
				command.Tasks = append(command.Tasks, ack)
			}
		}
		out = append(out, step{command: command})
	}
	return out
}

func (c *Core) done(e Done) {
	f := c.proposals[e.Ticket]
	if f == nil {
		return
	}
	delete(c.proposals, e.Ticket)
	c.see(e.View)
	c.offers.Absorb(c.view, nil) // the feed skips an entry that has changed nothing
	steps := f.flying
	f.flying = nil
	if errors.Is(e.Err, dcos.ErrInvalid) && (len(steps) > 1 || steps[0].halves != nil) { // too large for the log
		steps, f.waiting = nil, append(apart(steps), f.waiting...)
	}
	refused := errors.Is(e.Err, dcos.ErrUnavailable)
	if refused { // calls must not wait behind steps that are repeated
		steps, f.waiting, f.notBefore = append(steps, f.waiting...), nil, c.now.Add(refusedPause)
	}
	for i, s := range steps {
		if s.done == nil && refused {
			f.waiting = append(f.waiting, s)
			continue
		}
		f.bytes -= s.size
		c.queued -= s.size
		switch {
		case s.done == nil:
		case e.Err != nil:
			s.done(outcome{Item: state.Item{Err: e.Err}})
		default:
			s.done(outcome{e.Result.Items[i], e.Result.Index})
		}
	}
	c.follow(f)
}

// weight returns roughly how many bytes a step adds to a proposal.
func (s *step) weight() int {
	const ackBytes = 24 // besides its id
	n := s.size
	if command, ok := s.command.(state.Acknowledge); ok {
		for _, acks := range [][]state.Ack{command.Tasks, command.Operations} {
			for i := range acks {
				n += len(acks[i].ID) + ackBytes
			}
		}
	}
	return n
}

// apart returns the steps of a proposal as smaller proposals.
func apart(steps []step) []step {
	if len(steps) == 1 {
		steps = steps[0].halves()
	}
	for i := range steps {
		steps[i].alone = true
	}
	return steps
}
