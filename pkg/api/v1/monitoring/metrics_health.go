package monitoring

import (
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// problemMetrics counts what `dcos status` lists.
func problemMetrics(x *endpoint.Exposition, rows []client.Attention) {
	for _, severity := range []string{"bad", "warn"} {
		n, byKind := 0, map[string]int{}
		for i := range rows {
			if a := &rows[i]; a.Severity == severity {
				n++
				byKind[a.Kind] += max(a.Count, 1)
			}
		}
		x.Add("dcos_problems", "Problems that dcos status lists.", float64(n), endpoint.Labels("severity", severity))
		for _, kind := range slices.Sorted(maps.Keys(byKind)) {
			x.Add("dcos_problem_objects", "Apps, nodes or other things that have a kind of problem.", float64(byKind[kind]), endpoint.Labels("kind", kind, "severity", severity))
		}
	}
}

// healthMetrics adds how an app and its deployment fare.
func (s *server) healthMetrics(x *endpoint.Exposition, v state.View, row *state.AppRow, who string) {
	a, t, healthy := row.App, present.Trouble{Row: row}, 0
	for k := range v.TasksOf(a.ID) {
		if t.Add(a, k); present.TaskStatus(k) == present.StatusRunning && !k.Health.NotReady() {
			healthy++
		}
	}
	x.Add("dcos_app_healthy_tasks", "Tasks of the app that run and pass their checks, if they have any.", float64(healthy), who)
	x.Add("dcos_app_unhealthy_tasks", "Tasks of the app whose health checks fail.", float64(t.Unhealthy), who)
	x.Add("dcos_app_missing_instances", "Instances that should have a healthy task, and have none.", float64(max(0, int(a.Instances)-t.Ended-healthy)), who)
	t.Judge(v)
	x.Flag("dcos_app_crashing", "Whether the app's tasks keep ending.", t.FailsUntil() > s.State.Time(), who)
	if s.Meter != nil {
		x.Count("dcos_app_restarts_total", "Tasks that have followed an ended one of the same instance.", float64(s.Meter.Restarts(a.ID)), who)
	}
	if d, ok := v.DeploymentOf(a.ID); ok {
		x.Add("dcos_app_deployment_start_time_seconds", "When the app's running deployment began.", float64(d.StartedAt)/1000, who)
	}
}

var stepWords = [...]string{
	dcos.StepPending: "pending", dcos.StepStarted: "started", dcos.StepComplete: "complete", dcos.StepFailed: "failed", dcos.StepSkipped: "skipped",
}

// planMetrics adds the deployments and plans that are under way. Plans of one name count together.
func planMetrics(x *endpoint.Exposition, v state.View) {
	x.Add("dcos_deployments", "Deployments of apps that are under way.", float64(len(slices.Collect(v.Deployments()))), "")
	plans := 0
	for s := range v.Services() {
		steps := map[string]map[dcos.StepState]int{}
		for _, p := range s.Plans {
			if p.EndedAt != 0 {
				continue
			}
			if plans++; steps[p.Name] == nil {
				steps[p.Name] = map[dcos.StepState]int{}
				x.Add("dcos_service_plan_start_time_seconds", "When a running plan began.", float64(p.StartedAt)/1000, endpoint.Labels("service", string(s.ID), "plan", p.Name))
			}
			for _, phase := range p.Phases {
				for _, step := range phase.Steps {
					steps[p.Name][step.State]++
				}
			}
		}
		for _, name := range slices.Sorted(maps.Keys(steps)) {
			for in, word := range stepWords {
				x.Add("dcos_service_plan_steps", "Steps of a running plan by state.", float64(steps[name][dcos.StepState(in)]),
					endpoint.Labels("service", string(s.ID), "plan", name, "state", word))
			}
		}
	}
	x.Add("dcos_plans", "Plans of services that are under way.", float64(plans), "")
}
