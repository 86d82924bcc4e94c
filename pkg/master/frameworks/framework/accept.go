package framework

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/accept"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxNoted is how many different lines about its calls a framework gets in the log.
const maxNoted = 50

// uncommitted counts the commands under way that launch a task or carry out an operation.
type uncommitted struct {
	commands int
	node     dcos.NodeID // of the newest
}

// executorAt names an executor.
type executorAt struct {
	node dcos.NodeID
	id   dcos.ExecutorID
}

// starting counts the launches under way that name an executor.
type starting struct {
	launches int
	info     []byte
}

func (c *Core) accept(s *session, e Called) {
	f, call := s.framework, e.Call.Accept
	if len(call.Operations) == 0 {
		c.offers.Decline(c.now, f.id, offerIDs(call.OfferIds), refusalOf(call.Filters))
		return
	}
	o, err := c.offers.Claim(c.now, f.id, offerIDs(call.OfferIds))
	if err != nil {
		c.reject(f, accept.Drop(f.row, call.Operations, c.now, convert.ReasonInvalidOffers, err.Error()))
		return
	}
	if err := auth.AllowFrameworkRole(e.Who, o.Role); err != nil { // the grant was taken away since it subscribed
		c.offers.Take(c.now, o, nil, 0, offer.Unspecified)
		c.reject(f, accept.Drop(f.row, call.Operations, c.now, convert.ReasonUnauthorized, err.Error()))
		return
	}
	r := accept.Request{View: c.view, Framework: f.row, ID: string(o.ID), Node: o.Node, Role: o.Role, Offered: o.Resources, Now: c.now, Seal: c.Seal}
	r.Starting = func(id dcos.ExecutorID) ([]byte, bool) {
		s, ok := f.starting[executorAt{o.Node.ID, id}]
		return s.info, ok
	}
	if c.May != nil {
		r.May = func(a *dcos.App) error { return cmp.Or(c.May(e.Who, a), mayPull(e.Who, a)) }
	}
	plan := accept.Check(r, call.Operations)
	taken := c.offers.Take(c.now, o, plan.Used, plan.Tasks, refusalOf(call.Filters))
	c.reject(f, plan.Refused)
	for _, text := range plan.Warnings {
		c.noteOnce(f, text)
	}
	if len(plan.Command.Operations) == 0 {
		c.offers.Done(taken, 0, false)
		return
	}
	f.track(&plan.Command, 1)
	c.enqueue(f, c.acceptStep(f, plan, taken, proto.Size(call)))
}

func (c *Core) acceptStep(f *framework, plan *accept.Plan, taken offer.Ticket, size int) step {
	s := step{command: plan.Command, size: size, done: func(o outcome) { c.accepted(f, plan, taken, o) }}
	if ops := plan.Command.Operations; len(ops) > 1 {
		s.halves = func() []step {
			first, second := *plan, *plan
			first.Command.Operations, second.Command.Operations = ops[:len(ops)/2], ops[len(ops)/2:]
			first.Command.ID, second.Command.ID = plan.Command.ID+"a", plan.Command.ID+"b" // or the second would be a repeat
			return []step{c.acceptStep(f, &first, 0, size/2), c.acceptStep(f, &second, taken, size-size/2)}
		}
	}
	return s
}

// accepted tells the allocator and the framework what has become of a plan.
func (c *Core) accepted(f *framework, plan *accept.Plan, taken offer.Ticket, o outcome) {
	f.track(&plan.Command, -1)
	lost, winner := o.index != 0 && slices.ContainsFunc(o.Errs, lostRace), ""
	if lost {
		winner = c.offers.Winner(plan.Command.Node, f.id)
	}
	c.offers.Done(taken, o.index, lost)
	failed := plan.Failed(c.now, o.Errs, o.Err, winner)
	launches := slices.ContainsFunc(plan.Command.Operations, func(op state.Operation) bool { return op.Launch != nil })
	if launches && len(failed.Tasks)+len(plan.Refused.Tasks) == 0 {
		f.inARow = 0
	}
	c.reject(f, failed)
}

// lostRace reports whether an operation has failed because somebody else has the resources.
func lostRace(err error) bool { return errors.Is(err, dcos.ErrExhausted) }

// track counts a command in or out.
func (f *framework) track(command *state.Accept, by int) {
	if f.uncommitted == nil {
		f.uncommitted, f.starting = map[subject]uncommitted{}, map[executorAt]starting{}
	}
	count := func(of subject) {
		if n := f.uncommitted[of].commands + by; n > 0 {
			f.uncommitted[of] = uncommitted{n, command.Node}
		} else {
			delete(f.uncommitted, of)
		}
	}
	for _, op := range command.Operations {
		if op.Launch != nil {
			f.trackExecutor(command.Node, op.Launch.App.Framework, by)
			for i := range op.Launch.Tasks {
				count(subject{id: op.Launch.Tasks[i].ID})
			}
		} else if op.ID != "" {
			count(subject{op.ID, true})
		}
	}
}

func (f *framework) trackExecutor(node dcos.NodeID, of *dcos.FrameworkOf, by int) {
	at := executorAt{node, of.Executor}
	if n := f.starting[at].launches + by; n > 0 && of.Kind != dcos.ExecutorCommand {
		f.starting[at] = starting{n, of.Info}
	} else {
		delete(f.starting, at)
	}
}

// reject sends refusals. A framework that is disconnected learns of them by reconciliation.
func (c *Core) reject(f *framework, r accept.Refusals) {
	f.counters.Rejected += uint64(len(r.Tasks))
	c.Totals.Rejected += uint64(len(r.Tasks))
	for _, text := range r.Notes {
		c.noteRefusal(f, text)
		c.noteOnce(f, text)
	}
	if len(r.Tasks) > 0 {
		last := r.Tasks[len(r.Tasks)-1]
		c.noteRefusal(f, "task "+last.TaskId.GetValue()+" was not launched: "+last.GetMessage())
		if f.inARow++; f.inARow == 1 {
			c.noteOnce(f, f.refusal)
		}
	}
	if f.session == nil {
		return
	}
	for _, status := range r.Tasks {
		c.send(f.session, updateEvent(status))
	}
	for _, status := range r.Operations {
		c.send(f.session, operationEvent(status))
	}
}

// noteOnce logs a line unless the framework has caused it, or too many others, before.
func (c *Core) noteOnce(f *framework, text string) {
	if len(f.noted) < maxNoted && !slices.Contains(f.noted, text) {
		f.noted = append(f.noted, text)
		c.effect(Note{f.id, text})
	}
}

// mayPull returns an error if a definition names one of the cluster's images that is closed to a user.
func mayPull(who auth.Principal, a *dcos.App) error {
	for _, image := range a.Images() {
		if name, own := dcos.OwnImage(*image.Name); own {
			if err := cmp.Or(name.Check(), auth.AllowPull(who, name.Path())); err != nil {
				return fmt.Errorf("run the image %s: %w", *image.Name, err)
			}
		}
	}
	return nil
}
