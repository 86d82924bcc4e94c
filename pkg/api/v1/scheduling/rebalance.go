package scheduling

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/state"
)

const alsoApps = "It also needs the grant `/apps=read`."

// planning answers the requests that may compute for seconds, one at a time.
type planning struct {
	*server
	turn chan struct{}
}

func (s *server) addPlanning(rt *endpoint.Router) {
	p := &planning{s, make(chan struct{}, 1)}
	status := endpoint.Shows[client.RebalanceStatus]("Show the policy of rebalancing, and the progress of the newest plan")
	preview := endpoint.Shows[client.RebalancePlan]("Show a plan of rebalancing without starting it",
		api.Param{Name: "goal", Type: []string{}, Text: "One of " + strings.Join(goalWords(), ", ") + ". Without goals and nodes to empty, all of them."},
		api.Param{Name: "empty", Type: []string{}, Text: "Nodes to empty: " + nodesWords},
		endpoint.FlagParam("tight", "Fill nodes completely, and move other instances to make room."),
		api.Param{Name: "maxMoves", Type: 0, Text: fmt.Sprintf("The maximum number of moves; %d by default, up to %d.", rebalance.DefaultMoves, state.MaxMoves)})
	start := endpoint.Takes[client.RebalanceRequest, client.RebalancePlan]("Make a plan of rebalancing and start it")
	status.Details, preview.Details, start.Details = alsoApps, alsoApps, alsoApps
	rt.Get("rebalance", "/nodes", p.rebalanceStatus, status).By(api.LeaderOnly)
	rt.Get("rebalance/plan", "/nodes", p.previewRebalance, preview).By(api.LeaderOnly)
	rt.Post("rebalance", "/nodes", p.startRebalance, start)
	rt.Delete("rebalance", "/nodes", p.cancelRebalance, endpoint.Does("Cancel the plan that is being carried out", nil))
	rt.Put("rebalance/policy", "/nodes", p.setRebalancePolicy, endpoint.Does("Set the goals for which the leader rebalances by itself", (*client.RebalancePolicy)(nil)))
	rt.Get("whatif", "/nodes", p.whatIf, whatIfDoc()).By(api.LeaderOnly)
}

// plan calls compute when it is the request's turn, if its user may see apps.
func (p *planning) plan(r *http.Request, compute func(state.View) error) error {
	if err := auth.Allow(api.PrincipalOf(r.Context()), endpoint.Need("/apps", auth.ActionRead)); err != nil {
		return err
	}
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-r.Context().Done():
		return fmt.Errorf("%w: other plans are being made: try again", dcos.ErrUnavailable)
	}
	return compute(p.State.Feed.View())
}

func heat(s *endpoint.Server) map[dcos.NodeID]rebalance.Use {
	if s.Heat == nil {
		return nil
	}
	return s.Heat()
}

// goalWords returns the goals that users can name, in the order of readGoals' results.
func goalWords() []string {
	return []string{state.MoveRelieve.String(), state.MoveCool.String(), state.MoveSpread.String(), state.MovePack.String()}
}

func readGoals(goals []string) (state.RebalancePolicy, error) {
	for _, g := range goals {
		if !slices.Contains(goalWords(), g) {
			return state.RebalancePolicy{}, fmt.Errorf("%w: goal %.40q: expected %s", dcos.ErrInvalid, g, strings.Join(goalWords(), ", "))
		}
	}
	has := func(g state.MoveGoal) bool { return slices.Contains(goals, g.String()) }
	return state.RebalancePolicy{NoRelief: !has(state.MoveRelieve), Hot: has(state.MoveCool), Spread: has(state.MoveSpread), Pack: has(state.MovePack)}, nil
}

func goalsOf(p state.RebalancePolicy) []string {
	goals := []string{}
	for i, on := range []bool{!p.NoRelief, p.Hot, p.Spread, p.Pack} {
		if on {
			goals = append(goals, goalWords()[i])
		}
	}
	return goals
}

func (p *planning) makePlan(v state.View, in *client.RebalanceRequest) (rebalance.Plan, error) {
	if len(in.Goals)+len(in.Empty) == 0 {
		in.Goals = goalWords()
	}
	goals, err := readGoals(in.Goals)
	switch {
	case err != nil:
		return rebalance.Plan{}, err
	case in.MaxMoves < 0 || in.MaxMoves > state.MaxMoves:
		return rebalance.Plan{}, fmt.Errorf("%w: a plan of at most %d moves, expected 1 to %d", dcos.ErrInvalid, in.MaxMoves, state.MaxMoves)
	}
	named, err := selectNodes(v, in.Empty[:min(len(in.Empty), state.MaxClosedNodes+1)])
	if err != nil {
		return rebalance.Plan{}, err
	}
	if max(len(named), len(in.Empty)) > state.MaxClosedNodes {
		return rebalance.Plan{}, fmt.Errorf("%w: one plan can empty at most %d named nodes", dcos.ErrInvalid, state.MaxClosedNodes)
	}
	o := rebalance.Options{Relieve: !goals.NoRelief, Hot: goals.Hot, Spread: goals.Spread, Pack: goals.Pack, Tight: in.Tight, MaxMoves: in.MaxMoves, Use: heat(p.Server)}
	for _, n := range named {
		o.Empty = append(o.Empty, n.ID)
	}
	return rebalance.Make(v, p.State.Time(), o), nil
}

func (p *planning) previewRebalance(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	in := client.RebalanceRequest{Goals: q["goal"], Empty: q["empty"]}
	err := onlyParams(q, "goal", "empty", "tight", "maxMoves")
	if err != nil {
		return err
	}
	if in.Tight, err = api.Flag(q, "tight", false); err != nil {
		return err
	}
	if in.MaxMoves, err = strconv.Atoi(cmp.Or(q.Get("maxMoves"), "0")); err != nil {
		return fmt.Errorf("%w: maxMoves=%.40s: expected a number", dcos.ErrInvalid, q.Get("maxMoves"))
	}
	return p.plan(r, func(v state.View) error {
		plan, err := p.makePlan(v, &in)
		if err == nil {
			api.WriteJSON(w, http.StatusOK, planRow(v, &plan))
		}
		return err
	})
}

func (p *planning) startRebalance(w http.ResponseWriter, r *http.Request) error {
	var in client.RebalanceRequest
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	return p.plan(r, func(v state.View) error {
		if err := v.MayRebalance(); err != nil {
			return err
		}
		plan, err := p.makePlan(v, &in)
		if err != nil {
			return err
		}
		out := planRow(v, &plan)
		if in.Digest != "" && in.Digest != out.Digest {
			return fmt.Errorf("%w: the plan is no longer %.40s, because the cluster has changed or the goals differ: look at it again", dcos.ErrConflict, in.Digest)
		}
		if dry, err := api.DryRun(r); err != nil {
			return err
		} else if dry {
			return endpoint.DryRun(w, planLines(&out)...)
		}
		if !plan.Idle() {
			start := plan.Start()
			if _, err := p.State.Propose(r, start); err != nil {
				return err
			}
			out.Number = start.After + 1
		}
		api.WriteJSON(w, http.StatusOK, out)
		return nil
	})
}

func (p *planning) cancelRebalance(w http.ResponseWriter, r *http.Request) error {
	plan := p.State.Feed.View().Rebalance()
	if !plan.Running() {
		return fmt.Errorf("%w: no plan is being carried out", dcos.ErrNotFound)
	}
	would := fmt.Sprintf("cancel plan %d, of whose %s %d have been made", plan.Plan, english.Count(int(plan.Moves), "move"), plan.Made)
	return p.Change(w, r, state.CancelRebalance{Plan: plan.Plan}, would)
}

func (p *planning) setRebalancePolicy(w http.ResponseWriter, r *http.Request) error {
	var in client.RebalancePolicy
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	if in.Goals == nil {
		return fmt.Errorf("%w: goals is missing: an empty list turns the policy off", dcos.ErrInvalid)
	}
	policy, err := readGoals(in.Goals)
	if err != nil {
		return err
	}
	return p.Change(w, r, state.SetRebalancePolicy{Policy: policy}, "rebalance by policy for: "+cmp.Or(strings.Join(goalsOf(policy), ", "), "nothing"))
}
