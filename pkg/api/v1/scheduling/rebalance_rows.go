package scheduling

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

func nodeName(v state.View, id dcos.NodeID) client.NodeName {
	out := client.NodeName{ID: string(id), Hostname: string(id)}
	if n, ok := v.Node(id); ok {
		out.Hostname = cmp.Or(n.Hostname, out.ID)
	}
	return out
}

func nodeNames(v state.View, ids []dcos.NodeID) []client.NodeName {
	out := make([]client.NodeName, len(ids))
	for i, id := range ids {
		out[i] = nodeName(v, id)
	}
	return out
}

func moveRow(v state.View, m *state.Move) client.Move {
	return client.Move{
		App: string(m.App), Task: string(m.Task), From: nodeName(v, m.From), To: nodeName(v, m.To),
		Goal: m.Goal.String(), State: m.State.String(), Successor: string(m.Successor), Why: m.Why,
	}
}

func planRow(v state.View, p *rebalance.Plan) client.RebalancePlan {
	out := client.RebalancePlan{
		Digest: p.Digest(), Moves: []client.Move{}, NodesBefore: p.UsedBefore, NodesAfter: p.UsedAfter,
		Emptied: nodeNames(v, p.Emptied), Obstacles: []client.RebalanceObstacle{}, Limited: p.Limited,
	}
	for i := range p.Moves {
		out.Moves = append(out.Moves, moveRow(v, &p.Moves[i]))
	}
	for _, o := range p.Obstacles {
		row := client.RebalanceObstacle{Node: nodeName(v, o.Node), Goal: o.Goal.String(), App: string(o.App)}
		row.Text = row.Node.Hostname + " cannot be emptied"
		if o.Goal == state.MoveRelieve || o.Goal == state.MoveCool {
			row.Text = row.Node.Hostname + " stays " + row.Goal
		}
		if o.App != "" {
			row.Text += " because of " + row.App
		}
		row.Text += ": " + o.Words + "."
		out.Obstacles = append(out.Obstacles, row)
	}
	out.Summary = fmt.Sprintf("%s; %s in use, then %d.", english.Count(len(p.Moves), "move"), english.Count(p.UsedBefore, "node"), p.UsedAfter)
	if len(p.Moves) == 0 {
		out.Summary = fmt.Sprintf("Nothing to move; %s in use.", english.Count(p.UsedBefore, "node"))
	}
	if len(out.Emptied) > 0 {
		hosts := make([]string, len(out.Emptied))
		for i, n := range out.Emptied {
			hosts[i] = n.Hostname
		}
		out.Summary += " Empty afterwards: " + english.First(8, hosts) + "."
	}
	if p.Limited {
		out.Summary += " More moves may achieve more."
	}
	return out
}

// planLines describes a plan for a dry run.
func planLines(p *client.RebalancePlan) (lines []string) {
	for _, m := range p.Moves {
		lines = append(lines, fmt.Sprintf("move an instance of %s from %s to %s (%s)", m.App, m.From.Hostname, m.To.Hostname, m.Goal))
	}
	for _, o := range p.Obstacles {
		lines = append(lines, o.Text)
	}
	return append(lines, p.Summary)
}

func hotNodes(s *endpoint.Server) []dcos.NodeID {
	use := heat(s)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(use)), func(id dcos.NodeID) bool { return !use[id].Hot })
}

func (s *server) rebalanceStatus(w http.ResponseWriter, r *http.Request) error {
	if err := auth.Allow(api.PrincipalOf(r.Context()), endpoint.Need("/apps", auth.ActionRead)); err != nil {
		return err
	}
	v := s.State.Feed.View()
	p := v.Rebalance()
	out := client.RebalanceStatus{
		Summary: "No plan has been carried out yet.", Policy: client.RebalancePolicy{Goals: goalsOf(p.Policy)},
		Overcommitted: nodeNames(v, slices.Collect(v.OvercommittedNodes())), Hot: nodeNames(v, hotNodes(s.Server)),
		Number: p.Plan, State: "none", By: p.By, Moved: int(p.Made), Skipped: int(p.Skipped), Moves: []client.Move{}, Deactivated: nodeNames(v, p.Closed),
	}
	for m := range v.Moves(0) {
		out.Moves = append(out.Moves, moveRow(v, m))
	}
	if p.Plan > 0 {
		out.State, out.StartedAt = "running", p.StartedAt.String()
		if !p.Running() {
			if out.State, out.EndedAt = "done", p.EndedAt.String(); p.Cancelled {
				out.State = "cancelled"
			}
		}
		out.Summary = fmt.Sprintf("Plan %d of %s is %s: %d of %s made, %d skipped.", p.Plan, cmp.Or(p.By, "the policy"), out.State, p.Made, english.Count(int(p.Moves), "move"), p.Skipped)
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// movesMatter is how long `why` mentions a move that has ended.
const movesMatter = time.Hour

// ExplainMoves adds what rebalancing has done to an app lately or is about to do, and what keeps it
// from relieving an overcommitted node. Moves under way are among the holds.
func ExplainMoves(v state.View, now dcos.Time, why *client.Why) {
	row, ok := v.App(dcos.AppID(why.App))
	if !ok {
		return
	}
	var of [state.MoveSkipped + 1][]*state.Move
	for m := range v.Moves(0) {
		if m.App == row.App.ID && (!m.Ended() || now.Sub(m.Since) < movesMatter) {
			of[m.State] = append(of[m.State], m)
		}
	}
	for s, verb := range [...]string{state.MovePending: "will move", state.MoveMade: "has moved", state.MoveSkipped: "did not move"} {
		if len(of[s]) == 0 || verb == "" {
			continue
		}
		m := of[s][0]
		text := fmt.Sprintf("rebalancing %s an instance from %s to %s %s", verb, nodeName(v, m.From).Hostname, nodeName(v, m.To).Hostname, app.MoveWords(m.Goal))
		if m.Why != "" {
			text += ": " + m.Why
		}
		if more := len(of[s]) - 1; more > 0 {
			text += fmt.Sprintf("; likewise %d more (dcos rebalance status)", more)
		}
		why.Details = append(why.Details, text)
	}
	var hosts []string
	for id := range v.OvercommittedNodes() {
		if slices.ContainsFunc(slices.Collect(v.TasksOn(id)), func(k *dcos.Task) bool { return k.App == row.App.ID }) {
			hosts = append(hosts, nodeName(v, id).Hostname)
		}
	}
	if len(hosts) > 0 && !v.Rebalance().Running() {
		why.Details = append(why.Details, "more is reserved than there is on "+english.First(8, hosts)+"; `dcos rebalance --overcommitted` shows what can move")
	}
}

// RebalanceMetrics adds the nodes that need relief, and the moves of the newest plan.
func RebalanceMetrics(s *endpoint.Server, x *endpoint.Exposition, v state.View) {
	p := v.Rebalance()
	x.Add("dcos_nodes_overcommitted", "Nodes on which more is reserved than they have.", float64(len(slices.Collect(v.OvercommittedNodes()))), "")
	x.Add("dcos_nodes_hot", "Nodes whose guaranteed tasks have used nearly all CPUs or memory for minutes.", float64(len(hotNodes(s))), "")
	x.Count("dcos_rebalance_plans_total", "Plans of rebalancing that were started.", float64(p.Plan), "")
	active := uint32(len(p.Active))
	for in, n := range [...]uint32{p.Moves - active - p.Made - p.Skipped, active, p.Made, p.Skipped} {
		x.Add("dcos_rebalance_moves", "Moves of the newest plan of rebalancing.", float64(n), endpoint.Labels("state", state.MoveState(in).String()))
	}
}
