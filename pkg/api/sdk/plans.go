package sdk

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// status returns the status of the service in the state that the request reads.
func (s *server) status(r *request) (state.View, service.Status, error) {
	v, st, _, err := s.statusAndPlans(r)
	return v, st, err
}

// statusAndPlans also returns the package's own plans.
func (s *server) statusAndPlans(r *request) (state.View, service.Status, []service.PlanType, error) {
	v, row, err := s.row(r)
	if err != nil {
		return v, service.Status{}, nil, err
	}
	now := s.State.Time()
	if api.AsksForPast(r.Request) {
		now = v.Time()
	}
	st, err := service.StatusOf(v, r.id, now)
	if err != nil {
		return v, st, nil, err
	}
	st.Plans = newest(st.Plans)
	var own []service.PlanType
	if cfg, ok := v.ServiceConfig(r.id, row.Target); ok {
		if def, err := service.Open(cfg); err == nil { // otherwise the plans tell why it does not go on
			st.Plans = append(st.Plans, unused(def, st.Plans)...)
			own = def.Plans
		}
	}
	return v, st, own, nil
}

// newest returns one plan of each name: the one under way, or else the last.
func newest(all []service.PlanStatus) []service.PlanStatus {
	var out []service.PlanStatus
	for _, p := range all {
		i := slices.IndexFunc(out, func(o service.PlanStatus) bool { return o.Name == p.Name })
		switch {
		case i < 0:
			out = append(out, p)
		case out[i].EndedAt != 0:
			out[i] = p
		}
	}
	return out
}

// unused returns the package's own plans that have never run.
func unused(def *service.Definition, ran []service.PlanStatus) []service.PlanStatus {
	var out []service.PlanStatus
	for _, t := range def.Plans {
		if slices.ContainsFunc(ran, func(p service.PlanStatus) bool { return p.Name == t.Name }) {
			continue
		}
		p := service.PlanStatus{Name: t.Name, State: service.StatePending, Why: "it has not run yet"}
		for _, ph := range t.Phases {
			one := service.PhaseStatus{Name: ph.Name, State: service.StatePending, Strategy: "serial"}
			if ph.Parallel {
				one.Strategy = "parallel"
			}
			p.Phases = append(p.Phases, one)
		}
		out = append(out, p)
	}
	return out
}

// plans answers with the names of all plans, or with the plans themselves for
// ?details=1, which the SDK did not have.
func (s *server) plans(r *request) error {
	_, st, own, err := s.statusAndPlans(r)
	if err != nil {
		return err
	}
	if r.URL.Query().Get("details") == "1" {
		all := make([]client.ServicePlan, len(st.Plans))
		for i := range st.Plans {
			all[i] = planOf(&st.Plans[i], own)
		}
		return r.answer(http.StatusOK, all)
	}
	names := make([]string, len(st.Plans))
	for i := range st.Plans {
		names[i] = st.Plans[i].Name
	}
	return r.answer(http.StatusOK, names)
}

// plan answers with a plan. The status tells scripts how it goes, as in the SDK.
func (s *server) plan(r *request) error {
	_, st, own, err := s.statusAndPlans(r)
	if err != nil {
		return err
	}
	for i := range st.Plans {
		p := &st.Plans[i]
		if p.Name != r.args[0] {
			continue
		}
		status := http.StatusAccepted
		switch p.State {
		case service.StateComplete:
			status = http.StatusOK
		case service.StateError:
			status = http.StatusExpectationFailed
		}
		out := planOf(p, own)
		out.Job = st.Finite
		return r.answer(status, out)
	}
	return errNoPlan(r.id, r.args[0], &st)
}

func errNoPlan(id dcos.AppID, plan string, st *service.Status) error {
	names := make([]string, len(st.Plans))
	for i := range st.Plans {
		names[i] = st.Plans[i].Name
	}
	return fmt.Errorf("service %s has no plan %.80q, only %s: %w", id, plan, strings.Join(names, ", "), dcos.ErrNotFound)
}

func planOf(p *service.PlanStatus, own []service.PlanType) client.ServicePlan {
	out := client.ServicePlan{
		Phases: []client.ServicePhase{}, Errors: []string{}, Status: p.State, Strategy: "serial", Name: p.Name, Message: p.Why,
		StartedAt: p.StartedAt.String(), EndedAt: p.EndedAt.String(),
	}
	if i := slices.IndexFunc(own, func(t service.PlanType) bool { return t.Name == p.Name }); i >= 0 {
		out.Own, out.Schedule = true, own[i].Schedule
		for _, q := range own[i].Params {
			out.Params = append(out.Params, client.ServicePlanParam(q))
		}
	}
	for i := range p.Phases {
		phase := &p.Phases[i]
		row := client.ServicePhase{ID: phase.Name, Name: phase.Name, Strategy: phase.Strategy, Status: phase.State, Steps: []client.ServiceStep{}}
		for _, step := range phase.Steps {
			row.Steps = append(row.Steps, client.ServiceStep{ID: step.Name, Name: step.Name, Status: step.State, Message: step.Why, Refused: step.Refused})
			if step.State == service.StateError {
				out.Errors = append(out.Errors, step.Name+": "+step.Why)
			}
		}
		out.Phases = append(out.Phases, row)
	}
	if p.State == service.StateError && len(out.Errors) == 0 {
		out.Errors = append(out.Errors, p.Why)
	}
	return out
}

// startPlan starts a plan with the parameters in the body.
func (s *server) startPlan(r *request) error {
	params := map[string]string{}
	if err := api.ReadJSON(r.Request, &params); err != nil {
		return err
	}
	return s.change(r, "plan "+r.args[0]+" has been started", func(v state.View) (state.Command, error) {
		return service.StartPlan(v, r.id, r.args[0], params)
	})
}

// control are the commands that plans take, besides start.
var control = map[string]struct {
	act  service.Act
	done string
}{
	"stop":          {service.Stop, "stopped"},
	"interrupt":     {service.Pause, "paused"},
	"continue":      {service.Resume, "resumed"},
	"force":         {service.Force, "resumed without asking the service"}, // not in the SDK
	"restart":       {service.Retry, "restarted"},
	"forceComplete": {service.Skip, "marked as complete"},
}

func (s *server) controlPlan(r *request) error {
	plan, word := r.args[0], r.args[1]
	c, ok := control[word]
	if !ok {
		return fmt.Errorf("%w: plans do not know %.40q", api.ErrNoRoute, word)
	}
	q := r.URL.Query()
	phase, step := q.Get("phase"), q.Get("step")
	if word == "forceComplete" && phase == "" && step != "" {
		return fmt.Errorf("%w: forceComplete of a step needs the parameter phase", dcos.ErrInvalid)
	}
	what := "plan " + plan
	if phase != "" {
		what = "phase " + phase + " of " + what
	}
	if step != "" {
		what = "step " + step + " in " + what
	}
	return s.change(r, what+" has been "+c.done, func(v state.View) (state.Command, error) {
		return service.Control(v, r.id, c.act, plan, phase, step)
	})
}

// change proposes what an operator asks for.
func (s *server) change(r *request, done string, decide func(state.View) (state.Command, error)) error {
	if _, err := s.State.Decide(r.Request, decide); err != nil {
		return err
	}
	return r.answer(http.StatusOK, client.ServiceAnswer{Message: done})
}
