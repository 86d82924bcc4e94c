// Package waits finds the work that does not go on until a person acts. `dcos status` shows it,
// and the simulator's operator helps nowhere else, so a wait that is missing here fails a run.
// It reads only a view, and must not change anything.
package waits

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// BackWithin is how long a framework's scheduler may stay away before it needs attention.
	BackWithin = 10 * time.Minute
	// promotionLate is how long after its time a promotion that has not come needs attention.
	promotionLate = time.Minute
)

func warning(kind string, of dcos.AppID, title string) client.Attention {
	return client.Attention{Severity: "warn", Kind: kind, Of: "service", Count: 1, IDs: []string{string(of)}, Title: title}
}

// Plans returns a row for each plan of a service that has failed, is paused, or was stopped short
// of the wanted configuration. LastError is not shortened.
func Plans(v state.View, s *dcos.Service) (out []client.Attention) {
	for i := range s.Plans {
		p := &s.Plans[i]
		if p.EndedAt != 0 {
			continue
		}
		if row, ok := failed(s, p); ok {
			out = append(out, row)
		} else if p.Paused || slices.ContainsFunc(p.Phases, holdsUp) {
			row = planProblem(s, p, "is paused", "resume")
			row.Cause, row.Act = "No further step begins.", "Resume it when you are ready, or stop it."
			out = append(out, row)
		}
	}
	return append(out, stopped(v, s)...)
}

func holdsUp(ph dcos.Phase) bool {
	return ph.Paused && slices.ContainsFunc(ph.Steps, func(st dcos.Step) bool { return st.State == dcos.StepPending })
}

func planProblem(s *dcos.Service, p *dcos.Plan, is, verb string) client.Attention {
	row := warning(problem.PlanWaits, s.ID, fmt.Sprintf("The plan %s of %s %s", p.Name, s.ID, is))
	row.Command = fmt.Sprintf("dcos service plan %s %s %s", verb, strings.Trim(string(s.ID), "/"), p.Name)
	return row
}

func failed(s *dcos.Service, p *dcos.Plan) (row client.Attention, ok bool) {
	var steps []dcos.Step
	for _, ph := range p.Phases {
		for _, st := range ph.Steps {
			if st.State == dcos.StepFailed {
				steps = append(steps, st)
			}
		}
	}
	if len(steps) == 0 {
		return row, false
	}
	slices.SortStableFunc(steps, func(a, b dcos.Step) int { return int(a.Since - b.Since) })
	row = planProblem(s, p, "has failed", "status")
	row.Severity, row.Kind, row.Since, row.LastError = "bad", problem.PlanFailed, steps[0].Since.String(), steps[len(steps)-1].Message
	row.Cause, row.Act = "1 step failed and waits for you.", "Fix the cause, then retry or skip the step."
	if len(steps) > 1 {
		row.Cause = fmt.Sprint(len(steps), " steps failed and wait for you.")
	}
	return row, true
}

func stopped(v state.View, s *dcos.Service) []client.Attention {
	if s.Deployed == s.Target {
		return nil
	}
	var last *dcos.Plan
	for i := range s.Plans {
		p := &s.Plans[i]
		switch deploys := p.Name == service.PlanDeploy || p.Name == service.PlanUpdate; {
		case deploys && p.EndedAt == 0, p.Name == service.PlanUninstall && !p.Stopped, p.Name == service.PlanFinish:
			return nil
		case deploys && p.Stopped && p.Config == s.Target:
			last = p
		}
	}
	if last == nil {
		return nil
	}
	verb := "start"
	if _, err := service.StartPlan(v, s.ID, last.Name, nil); err != nil { // a job takes no new plans
		verb = "force-restart"
	}
	row := planProblem(s, last, "was stopped", verb)
	row.Cause, row.Act = "The service has not reached its configuration.", "Run the plan again, or change the configuration."
	row.Since = last.EndedAt.String()
	return []client.Attention{row}
}

// Move returns a row if a move of volumes can neither go on nor be given up without --force.
// A source that is away is a problem of its own, or reboots as planned.
func Move(v state.View, m *state.VolumeMove) (row client.Attention, ok bool) {
	from, known := v.Node(m.From)
	away := !known || from.State != dcos.NodeActive || from.ShutsDown() || v.Rebooting(state.Member{Node: m.From})
	if m.Ended() || m.Doubt == state.NoDoubt || away {
		return row, false
	}
	row = warning(problem.MoveWaits, m.App, "The move of volume "+string(m.Volumes[0])+" waits")
	row.Cause = "Its source cannot be read, so the copy may have the only data."
	if m.Doubt == state.CopyAhead {
		row.Cause = "The masters were restored, and the copy may have newer data than its source."
	}
	// The command that deletes the copy is not the one that people paste without reading.
	row.Act = "Fix what the error names. Or save what you need from the target, and delete the copy with `dcos volume move --cancel --force '" + string(m.Volumes[0]) + "'`."
	row.Command, row.LastError, row.Since = "dcos volume moves", m.Why, m.ChangedAt.String()
	return row, true
}

// Canary returns from when the canaries of an app count as waiting, or 0 if it has none, and
// whether they do so now.
func Canary(v state.View, a *dcos.App, now dcos.Time) (from dcos.Time, waiting bool) {
	if a.Canary == nil {
		return 0, false
	}
	d, ok := v.DeploymentOf(a.ID)
	switch {
	case !ok || d.Trial == nil || d.Trial.Since == 0:
		return 0, false
	case a.Canary.PromoteMillis == 0:
		return d.Trial.Since, true
	}
	from = (d.Trial.Since + dcos.Time(a.Canary.PromoteMillis)).Add(promotionLate)
	return from, from <= now
}

// Secrets returns the missing secrets for which tasks or the deployment of an app wait.
func Secrets(v state.View, row *state.AppRow) []dcos.SecretID {
	if _, deploys := v.DeploymentOf(row.App.ID); v.Waiting(row.App.ID) > 0 || deploys && !row.Deleting && row.App.Instances > 0 {
		return v.MissingSecrets(row.App)
	}
	return nil
}

// Abandoned reports whether the scheduler of a framework has stayed away for too long.
func Abandoned(f *dcos.Framework, now dcos.Time) bool {
	return f.DisconnectedAt != 0 && now.Sub(f.DisconnectedAt) >= BackWithin
}
