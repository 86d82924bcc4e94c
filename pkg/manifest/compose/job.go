package compose

import (
	"cmp"
	"maps"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/dcos-go/dcos/pkg/cron"
)

// How late a scheduled run may start, in seconds, if missed times are made up for and if not.
const catchUp, punctual = 24 * 3600, 60

// job returns the definition of a service that runs to its end.
func (s *service) job(docker object) object {
	s.set("docker", docker)
	s.set("disk", 0)
	if len(s.mounts) > 0 {
		s.set("volumes", s.mounts, "volumes")
	}
	var rules []object
	for _, r := range s.constraints() {
		rules = append(rules, object{"attribute": r[0], "operator": r[1], "value": r[2]})
	}
	if len(rules) > 0 {
		s.set("placement", object{"constraints": rules}, "deploy", "placement")
	}
	s.retries()
	s.warnOfAppKeys()
	s.extend()
	job := object{"id": strings.ReplaceAll(s.id[1:], "/", "."), "labels": s.labels(), "run": s.fields}
	if s.triggers != nil {
		s.schedules(job)
	} else {
		s.step(job)
	}
	return job
}

// step makes the job a step of the project's deployments.
func (s *service) step(job object) {
	var before []string
	for _, name := range sortedKeys(s.services) {
		if other := s.services[name]; other.triggers == nil && other.DependsOn[s.Name].Condition != "" {
			before = append(before, other.id)
		}
	}
	after := s.dependencies(true)
	if len(before)+len(after) > 0 {
		after = s.withKeeper(after)
	}
	if len(before) > 0 {
		job["before"] = before
	}
	if len(after) > 0 {
		job["after"], s.from["/after"] = after, s.at.in("depends_on")
	}
	if len(before)+len(after) == 0 {
		s.warn(s.at, "it depends on nothing and nothing on it, so no deployment runs it: use `dcos job run %s`", job["id"])
	}
}

func (s *service) schedules(job object) {
	if len(s.DependsOn) > 0 {
		s.warn(s.at.in("depends_on"), "has no effect: the job runs at its times, whatever else is up")
	}
	if m := s.triggers.Manual; m != nil && !*m {
		s.warn(s.at.in("triggers", "manual"), "has no effect: whoever may change a job may run it")
	}
	var schedule object
	var times []string
	for _, t := range s.triggers.Schedule {
		at, late := s.at.in("triggers", "schedule", t.Cron), catchUp
		if t.Concurrency == "queue" {
			s.warn(at, "concurrency: queue has no effect: a time is skipped while an earlier run is under way")
		}
		if t.MissedFires == "skip" {
			late = punctual
		}
		expression, zone := cron.FromCrontab(t.Cron)
		if len(strings.Fields(expression)) == 6 {
			s.warn(at, "has six fields, which are read as minute to year, not as second to day of the week: give five")
		}
		own := object{"id": "schedule-1", "timezone": cmp.Or(zone, t.Timezone, "UTC"), "concurrencyPolicy": "FORBID", "startingDeadlineSeconds": late}
		if schedule != nil && !maps.Equal(schedule, own) {
			s.refuse(at, "the schedules of a job share timezone and missed_fires: make them alike, or make two jobs")
		}
		schedule, times, s.from["/schedules/0"] = own, append(times, expression), at
	}
	if schedule != nil {
		schedule["cron"], job["schedules"] = strings.Join(times, " "+cron.Or+" "), []object{schedule}
	}
}

// usualRetries bounds the retries of a job whose file names no number: a deployment waits for it.
const usualRetries = 10

func (s *service) retries() {
	policy, at := s.restartPolicy()
	switch policy, number, _ := strings.Cut(policy, ":"); policy {
	case "", types.RestartPolicyNo:
	case types.RestartPolicyOnFailure:
		n, _ := strconv.Atoi(number)
		s.set("restart", object{"policy": "ON_FAILURE", "maxRetries": cmp.Or(n, usualRetries)}, "restart")
	default:
		s.warn(at, "%s has no effect: the service runs to its end, as a job", policy)
	}
}

// warnOfAppKeys warns of the keys that only a service which runs all the time can use.
func (s *service) warnOfAppKeys() {
	d := s.deploy()
	aliased := false
	for _, n := range s.Networks {
		aliased = aliased || n != nil && len(n.Aliases) > 0
	}
	for name, given := range map[string]bool{
		"ports": len(s.Ports) > 0, "expose": len(s.Expose) > 0, "healthcheck": s.hasCheck(), "container_name": s.ContainerName != "",
		"networks": aliased, "scale": s.Scale != nil && *s.Scale != 1, "deploy.replicas": d.Replicas != nil && *d.Replicas != 1,
		"deploy.mode": strings.HasPrefix(d.Mode, "global"), "deploy.update_config": d.UpdateConfig != nil,
		"deploy.placement.max_replicas_per_node": d.Placement.MaxReplicas > 0,
	} {
		if given {
			s.warn(s.at.in(strings.Split(name, ".")...), "has no effect: the service runs as a job, in one task without names, ports or checks")
		}
	}
}
