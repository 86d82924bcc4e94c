package reboot

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// Every is the time between two steps.
	Every = time.Second
	// answerWithin is how long a machine may take to say that it can reboot.
	answerWithin = time.Minute
	// placeWithin is how long a successor may look for a node if downtime is allowed.
	placeWithin = 30 * time.Second
)

// Order asks a machine how it is, and has it reboot if it is still in Boot. Orders are repeated
// until the boot has changed.
type Order struct {
	To   state.Member
	Boot string
	// Check asks whether it could reboot.
	Check bool
}

// Answer is a machine's answer to an Order.
type Answer struct {
	Boot string
	// Refusal says why it cannot reboot.
	Refusal string
}

// Seen is what the leader knows besides the state.
type Seen struct {
	Leader dcos.MasterID
	// Following holds the masters that keep up with the log, and Serving the nodes whose edges work.
	Following map[dcos.MasterID]bool
	Serving   map[dcos.NodeID]bool
	// Answers are those to the orders of the last step.
	Answers map[state.Member]Answer
}

type step struct {
	*survey
	*state.Reboot
	now    dcos.Time
	cmds   []state.Command
	orders []Order
}

// Step returns what to propose and what to send. Any of it may be lost or repeated.
func Step(v state.View, now dcos.Time, seen Seen) ([]state.Command, []Order) {
	r, ok := v.Reboot()
	if !ok || r.Left == 0 {
		return nil, nil
	}
	s := &step{survey: newSurvey(v, seen), Reboot: r, now: max(now, v.Time())}
	restored := !slices.ContainsFunc(slices.Collect(v.Masters()), func(m *dcos.Master) bool { return m.Joined <= r.StartedAt })
	var busy, waiting []*state.RebootMachine
	for m := range v.RebootMachines() {
		switch _, member := v.MemberName(m.ID); {
		case m.Phase == state.RebootSkipped:
		case restored:
			s.skip(m, "the masters were restored from a snapshot")
		case !member:
			s.skip(m, "it has left the cluster")
		case m.Busy():
			busy = append(busy, m)
			s.take(m.ID)
		default:
			waiting = append(waiting, m)
		}
	}
	stopped := slices.ContainsFunc(busy, func(m *state.RebootMachine) bool { return m.Overdue })
	for _, m := range busy {
		switch {
		case m.Phase == state.RebootRebooting:
			s.reboot(m)
		case m.Phase == state.RebootRecovering:
			s.await(m, s.missing(m), state.RebootDone)
		case stopped:
			s.enter(*m, state.RebootWaiting)
		case m.Phase == state.RebootChecking:
			s.check(m)
		default:
			s.drain(m)
		}
	}
	// Waves grow from one machine, so that a patch that breaks machines breaks few.
	if room := min(r.Rules.Parallel, r.Done+1) - len(busy); room > 0 && !stopped {
		s.admit(waiting, room, len(busy) == 0)
	}
	return s.cmds, s.orders
}

func (s *step) late(since dcos.Time) bool { return int64(s.now-since) > s.Rules.TimeoutMillis }

func (s *step) write(m state.RebootMachine, to state.RebootPhase, why string, overdue bool) {
	why = fmt.Sprintf("%.300s", strings.ToValidUTF8(why, "?"))
	if from := m.Phase; from != to || m.Why != why || m.Overdue != overdue {
		m.Phase, m.Why, m.Overdue = to, why, overdue
		s.cmds = append(s.cmds, state.AdvanceReboot{From: from, To: m})
	}
}

func (s *step) enter(m state.RebootMachine, to state.RebootPhase) { s.write(m, to, "", false) }

func (s *step) skip(m *state.RebootMachine, why string) { s.write(*m, state.RebootSkipped, why, false) }

// await has a machine that was told to reboot go on, unless there is a reason why not.
func (s *step) await(m *state.RebootMachine, why string, next state.RebootPhase) {
	if why == "" {
		s.enter(*m, next)
	} else {
		s.write(*m, m.Phase, why, s.late(m.Since))
	}
}

// admit gives their turn to the first machines that the cluster can do without: agents, then
// masters, the leader last.
func (s *step) admit(waiting []*state.RebootMachine, room int, idle bool) {
	rank := func(m *state.RebootMachine) dcos.MasterID {
		if m.ID.Master == s.Leader {
			return 2
		}
		return min(m.ID.Master, 1)
	}
	slices.SortStableFunc(waiting, func(a, b *state.RebootMachine) int { return cmp.Compare(rank(a), rank(b)) })
	whys := make([]string, len(waiting))
	for i, m := range waiting {
		if whys[i] = cmp.Or(s.needed(m.ID), s.short(m.ID.Node)); whys[i] != "" {
			continue
		}
		s.enter(*m, state.RebootChecking)
		s.take(m.ID)
		if room, idle = room-1, false; room == 0 {
			return
		}
	}
	for i, m := range waiting {
		if idle && s.late(s.MovedAt) {
			s.skip(m, whys[i])
		} else if idle && i < maxNamed {
			s.write(*m, m.Phase, whys[i], false)
		}
	}
}

// check drains a machine once it has said that it can reboot.
func (s *step) check(m *state.RebootMachine) {
	a, held, losses := s.Answers[m.ID], s.held(m.ID.Node), s.downtime(m.ID)
	switch n, isNode := s.v.Node(m.ID.Node); {
	case isNode && n.State == dcos.NodeLost:
		s.skip(m, "it is lost")
	case isNode && n.Drain != nil && n.Drain.Remove:
		s.skip(m, "it is being decommissioned")
	case isNode && n.Deactivated != 0 && len(held) > 0:
		s.skip(m, "it is deactivated, so "+string(held[0].ID)+" could not return to it")
	case len(losses) > 0 && !s.Rules.AllowDowntime:
		s.skip(m, "it "+losses[0])
	case a.Refusal != "":
		s.skip(m, a.Refusal)
	case a.Boot != "" && len(a.Boot) <= dcos.MaxName:
		next := *m
		next.Boot, next.Awaited = a.Boot, nil
		for _, h := range held {
			next.Awaited = append(next.Awaited, h.ID)
		}
		s.enter(next, state.RebootDraining)
	case s.now.Sub(m.Since) > answerWithin:
		s.skip(m, "the leading master does not reach it: see `dcos doctor`")
	default:
		s.orders = append(s.orders, Order{To: m.ID, Check: true})
	}
}

func (s *step) drain(m *state.RebootMachine) {
	n, isNode := s.v.Node(m.ID.Node)
	switch why := s.unready(m); {
	case why == "":
		s.enter(*m, state.RebootRebooting)
		return
	case isNode && n.Drain == nil || s.late(m.Since+dcos.Time(s.Rules.DeadlineMillis)):
		s.skip(m, why)
		return
	default:
		s.write(*m, m.Phase, why, false)
	}
	for k := range s.v.TasksOn(m.ID.Node) {
		if s.Rules.AllowDowntime && s.now.Sub(m.Since) > placeWithin && k.Goal == dcos.GoalRun && s.homeless(k.App) {
			s.cmds = append(s.cmds, state.StopTasks{Tasks: []dcos.TaskID{k.ID}, Message: "stopped: its machine reboots, and no other takes it"})
		}
	}
}

// homeless reports whether an instance of a user's app has long been without a node.
func (s *step) homeless(id dcos.AppID) bool {
	if row, ok := s.v.App(id); ok && !row.App.Managed() && s.v.Waiting(id) > 0 {
		for k := range s.v.TasksOf(id) {
			if k.State == dcos.TaskWaiting && s.now.Sub(max(k.CreatedAt, row.Backoff.Until)) > placeWithin {
				return true
			}
		}
	}
	return false
}

// unready says why a machine must not go down now, or returns "".
func (s *step) unready(m *state.RebootMachine) string {
	if n, ok := s.v.Node(m.ID.Node); ok && n.Drain == nil {
		return "its drain was undone"
	}
	for k := range s.v.TasksOn(m.ID.Node) {
		return fmt.Sprintf("%s has not left it: see `dcos why %[1]s`", k.App)
	}
	if losses := s.downtime(m.ID); len(losses) > 0 && !s.Rules.AllowDowntime {
		return "it " + losses[0]
	}
	return s.needed(m.ID)
}

func (s *step) reboot(m *state.RebootMachine) {
	a, order, why := s.Answers[m.ID], Order{To: m.ID}, "it has not come back"
	switch n, isNode := s.v.Node(m.ID.Node); {
	case a.Boot == "":
	case a.Boot != m.Boot && isNode && (n.State != dcos.NodeActive || !strings.HasPrefix(n.Boot, a.Boot)):
		why = "its agent has not joined again"
	case a.Boot != m.Boot:
		why = ""
	case a.Refusal != "":
		s.skip(m, a.Refusal)
		return
	case s.late(m.Since) && (isNode && n.Drain == nil || !s.Rules.AllowDowntime && len(s.downtime(m.ID)) > 0):
		// Neither ends by itself. Until it is late, an earlier order may still take the machine down.
		s.skip(m, s.unready(m))
		return
	default:
		if why = s.unready(m); why == "" {
			why, order.Boot = "it has not shut down", m.Boot
		}
	}
	s.orders = append(s.orders, order)
	s.await(m, why, state.RebootRecovering)
}
