package scheduler

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

// unclaimed returns the tasks of a group that need room on any node and have no claim yet. A task
// that has volumes somewhere has its room there.
func unclaimed(v state.View, row *state.AppRow, g waitingGroup, now dcos.Time) []dcos.TaskID {
	tasks := g.tasks
	if def, ok := v.AppVersion(row.App.ID, g.version); ok && def.Resident() {
		if v.MayHaveNewer(def.ID, nil) != nil {
			return nil
		}
		homes, _ := homesOf(v, def, now)
		tasks = house(tasks, homes).homeless
	}
	return slices.DeleteFunc(slices.Clone(tasks), func(id dcos.TaskID) bool {
		k, ok := v.Task(id)
		return !ok || k.Claim() != nil
	})
}

// settle places the tasks whose victims have ended, and drops the claims that can no longer be
// met. It reports whether it has added to the batch, in which case the index is out of date.
func (b *batch) settle() bool {
	nodes, after, before := &b.c.displacing.nodes, b.view, len(b.cmds)
	for range nodes.len() {
		if len(b.cmds)-before >= 2*maxClaims || b.bytes >= maxBatch {
			break // the outcome of the batch brings another turn
		}
		id := nodes.pop()
		claimants := slices.Collect(after.Awaiting(id))
		// If the node no longer has enough for all, the least important lose their claims.
		slices.SortStableFunc(claimants, func(x, y *dcos.Task) int { return cmp.Compare(after.PriorityOf(x), after.PriorityOf(y)) })
		for _, k := range claimants {
			s := appSubject(k.App)
			if row, _ := after.App(k.App); row.Backoff.Until > b.now || b.c.paused(s, b.now) || b.stopping[k.ID] || b.bytes >= maxBatch {
				nodes.push(id) // the app has a timer, or is in the batch
				continue
			}
			if now, _ := after.Task(k.ID); now.Claim() == nil {
				continue // it was settled with its gang
			}
			cmds := b.redeem(after, k)
			for _, cmd := range cmds {
				b.emit(s, cmd)
			}
			if len(cmds) > 0 {
				after, _, _ = after.Try(max(b.now, after.Time()), cmds...)
				b.c.staleNodes.push(id)
			}
		}
	}
	return len(b.cmds) > before
}

// redeem returns the commands that end the claim of a task, and place it if that is possible.
// It returns none while the task has to wait for its victims.
func (b *batch) redeem(v state.View, k *dcos.Task) []state.Command {
	if row, _ := v.App(k.App); row.App.Gang() != nil {
		return b.redeemGang(v, row)
	}
	drop := []state.Command{state.DropClaim{Task: k.ID}}
	id := k.Claim().Node
	v, _, _ = v.Try(v.Time(), drop...)
	row, _ := v.App(k.App) // a task has its app
	def, known := v.AppVersion(k.App, k.Version)
	if !known || row.Deleting || len(v.MissingSecrets(def)) > 0 {
		return drop
	}
	rules, err := b.c.rulesOf(def)
	if err != nil {
		return drop
	}
	w := waitingOf(v, row, b.stopping)
	r := w.request(row, def, rules, waitingGroup{k.Version, []dcos.TaskID{k.ID}})
	r.Allocate(row.Demand(def))
	r.Placed = slices.Concat(w.placed, w.claimed)
	n, _ := v.Node(id)
	if !slices.ContainsFunc(b.c.index.Suitable(&r), func(o *dcos.Node) bool { return o.ID == id }) || n == nil {
		return drop
	}
	free, _ := v.Placeable(id)
	if ports, ok := r.Fit(n, free, v.Slack(id)); ok {
		return append(drop, placeClaimant(v, row, def, k, placement.Placement{Node: id, Ports: ports}, b.now)...)
	}
	free, slack := v.Prospect(id, nil)
	if _, ok := r.Fit(n, free, slack); ok && slices.ContainsFunc(slices.Collect(v.TasksOn(id)), state.Vacating) {
		return nil
	}
	return drop
}

// placeClaimant returns the command that places a task where it had a claim. It returns none if
// volumes have become free for the task meanwhile.
func placeClaimant(v state.View, row *state.AppRow, def *dcos.App, k *dcos.Task, p placement.Placement, now dcos.Time) []state.Command {
	if !def.Resident() {
		return []state.Command{state.Place{Items: []state.Placement{{Task: k.ID, Node: p.Node, Ports: p.Ports}}}}
	}
	for _, g := range waitingOf(v, row, nil).groups {
		if slices.Contains(unclaimed(v, row, g, now), k.ID) {
			homes, _ := homesOf(v, def, now)
			return []state.Command{newHome(v, row, def, k.ID, p, lentHomes(v, def), house(g.tasks, homes).refills[k.ID])}
		}
	}
	return nil
}
