package state

import (
	"iter"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// A full history refuses nothing. The team that has the most in it gives up its oldest row.

// firstOfFullest returns the first of the rows of the team that holds the most, or nil if there
// are no rows. The work outside teams counts as one team. Amounts must be positive.
func firstOfFullest[T any](t *tables, rows iter.Seq[*T], of func(*T) (dcos.AppID, int)) (found *T) {
	held, first, most := map[*dcos.Team]int{}, map[*dcos.Team]*T{}, 0
	for row := range rows {
		id, n := of(row)
		team := t.holder(id)
		if first[team] == nil {
			first[team] = row
		}
		if held[team] += n; held[team] > most {
			found, most = first[team], held[team]
		}
	}
	return found
}

// nextToGo returns the run that a shelf gives up. All teams share those of the runs without a job.
func (t *tables) nextToGo(s shelf) *dcos.Run {
	if s.job != "" || !t.hasShares() {
		return s.oldest
	}
	return firstOfFullest(t, t.jobs.on(s), func(r *dcos.Run) (dcos.AppID, int) { return r.App, 1 })
}

// trimHistoryByTeam is trimGroupHistory for a cluster with teams. Deployments that run do not
// count: one team's large ones would push out all that the others have.
func (x *txn) trimHistoryByTeam() {
	for {
		ended, size := slices.DeleteFunc(View{x.t}.GroupDeployments(), func(d *GroupDeployment) bool { return d.State == GroupRunning }), 0
		for _, d := range ended {
			size += int(d.Bytes)
		}
		if len(ended) < maxGroupHistory && size <= maxHistoryBytes {
			return
		}
		slices.Reverse(ended)
		last := firstOfFullest(x.t, slices.Values(ended), func(d *GroupDeployment) (dcos.AppID, int) {
			return x.t.chargedTo(d), 1 + oneIf(size > maxHistoryBytes)*int(d.Bytes)
		})
		x.dropWithoutGap(ended[:slices.Index(ended, last)+1])
	}
}

// dropWithoutGap drops the last of some deployments, and those before it to which a team could only
// go back over a dropped one.
func (x *txn) dropWithoutGap(oldestFirst []*GroupDeployment) {
	cut := map[*dcos.Team]bool{}
	for i, d := range slices.Backward(oldestFirst) {
		var teams []*dcos.Team
		for a := range (View{x.t}).GroupActions(d.ID, 0) {
			if a.Changes() {
				teams = append(teams, x.t.holder(a.Target.ID))
			}
		}
		if i == len(oldestFirst)-1 || slices.ContainsFunc(teams, func(t *dcos.Team) bool { return cut[t] }) {
			for _, t := range teams {
				cut[t] = true
			}
			x.dropGroupDeployment(d)
		}
	}
}
