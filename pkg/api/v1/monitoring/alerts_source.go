package monitoring

import (
	"cmp"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api/v1/cluster"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/monitoring/alert"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// receiverAttention returns a row for each receiver that messages do not reach.
func receiverAttention(v state.View, _ dcos.Time) (out []client.Attention) {
	for to := range v.Receivers() {
		if b := v.AlertBook(to.Name); b.Failure != "" {
			out = append(out, client.Attention{
				Severity: "warn", Kind: problem.Receiver, Of: problem.Receiver, Count: 1, IDs: []string{to.Name}, Since: b.FailingSince.String(),
				Title: "Messages do not reach the receiver " + to.Name, Cause: english.Sentence(b.Failure),
				Act: "They will be retried. Fix the receiver, or replace its address.", Command: "dcos alert test " + to.Name,
			})
		}
	}
	return out
}

// alertSource gives alerts the problems that the status shows.
type alertSource struct{ s *server }

// Problems implements alert.Source. A group gets what a user sees who may read only that.
func (a alertSource) Problems(v state.View) func(dcos.AppID) []alert.Problem {
	now, known, found := a.s.State.Time(), a.s.status.at(v), map[dcos.AppID][]alert.Problem{}
	return func(group dcos.AppID) []alert.Problem {
		if out, ok := found[group]; ok {
			return out
		}
		var rows []client.Attention
		if group == "" {
			rows = a.s.allProblems(v)
		} else {
			rows = a.s.ownProblems(v, known, dcos.NewScope(group), now)
		}
		out := make([]alert.Problem, len(rows))
		for i := range rows {
			out[i] = forAlert(v, &rows[i], now, group != "")
		}
		found[group] = out
		return out
	}
}

// NoLeader implements alert.Source.
func (a alertSource) NoLeader(v state.View) alert.Problem {
	rows := masterAttention(&client.ClusterStatus{Masters: endpoint.RowsOf(v, v.Masters(), endpoint.Bind(a.s.Server, cluster.MasterRow))}, nil)
	return forAlert(v, &rows[0], a.s.State.Time(), false)
}

func forAlert(v state.View, row *client.Attention, now dcos.Time, forTeam bool) alert.Problem {
	p := alert.Problem{Attention: *row, Topic: row.Kind, Silenced: map[string]bool{}}
	switch row.Kind {
	case problem.Unhealthy: // an app whose checks fail is killed, and so is both in turn
		p.Topic = problem.Crashing
	case problem.PlanFailed, problem.PlanWaits, problem.MoveWaits, problem.Backup: // one service can have several
		p.Topic += row.Title
	case problem.Master: // one with a full disk may die too
		if row.Reason == problem.LowDisk {
			p.Topic += "has a disk that is almost full" // the books of receivers store these words
		}
	}
	var names []string
	for _, id := range idsOf(row) {
		if silencedUntil(v, row, id, forTeam) > now {
			p.Silenced[id] = true
		} else {
			names = append(names, nameInProblem(v, row, id))
		}
	}
	if len(names) > 1 || len(names) == 1 && !strings.Contains(row.Title, names[0]) {
		p.Names = english.First(8, names)
	}
	return p
}

// idsOf returns the ids of a row, or "" for a problem of the cluster as a whole.
func idsOf(row *client.Attention) []string {
	if len(row.IDs) == 0 {
		return []string{""}
	}
	return row.IDs
}

// nameInProblem returns what people call one of the things that a row is of.
func nameInProblem(v state.View, row *client.Attention, id string) string {
	switch row.Of {
	case "node":
		if n, ok := v.Node(dcos.NodeID(id)); ok {
			return cmp.Or(n.Hostname, id)
		}
	case "master":
		for m := range v.Masters() {
			if cluster.MasterID(m.ID) == id {
				return m.Name
			}
		}
	}
	return id
}

func silencedUntil(v state.View, row *client.Attention, id string, forTeam bool) dcos.Time {
	until := v.SilencedUntil(id, row.Kind)
	if forTeam {
		until = max(until, v.SilencedUntil(id, teamKind(row.Kind)), v.SilencedUntil(id, teamKind("")))
	}
	if name := nameInProblem(v, row, id); name != id && !strings.Contains(name, "/") {
		until = max(until, v.SilencedUntil(name, row.Kind))
	}
	return until
}

// markSilence notes in a row if all that it is of is silenced.
func markSilence(v state.View, row *client.Attention, now dcos.Time, forTeam bool) {
	var ends []dcos.Time
	for _, id := range idsOf(row) {
		until := silencedUntil(v, row, id, forTeam)
		if until <= now {
			return
		}
		ends = append(ends, until)
	}
	row.SilencedUntil = slices.Min(ends).String()
}
