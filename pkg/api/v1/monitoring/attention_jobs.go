package monitoring

import (
	"path"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/master/workloads/job"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// startWithin is how long a job may wait with none of its runs at work before it needs attention.
const startWithin = time.Hour

// jobAttention returns a row for each job whose last run has failed, and for each that does not start.
func jobAttention(v state.View, now dcos.Time) []client.Attention {
	var out []client.Attention
	for j := range v.Jobs() {
		if row, ok := failedJob(v, j, now); ok {
			out = append(out, row)
		}
		if why, act, since := stuckJob(v, j, now); why != "" {
			id := string(j.ID.Path())
			out = append(out, client.Attention{
				Severity: "warn", Kind: problem.JobStuck, Of: present.OfJob, Count: 1, IDs: []string{id}, Since: since.String(),
				Title: "The job " + id + " does not start", Cause: english.Sentence(why), Act: act, Command: "dcos why " + id,
			})
		}
	}
	return out
}

// failedJob returns the row of a job that has not succeeded since it failed. A step of a deployment
// is told by the row of its group.
func failedJob(v state.View, j *dcos.Job, now dcos.Time) (row client.Attention, failed bool) {
	s := v.JobStatus(j.ID)
	r, kept := v.Run(s.LastRun)
	if s.LastRun == "" || s.Success != 0 || kept && r.Cause == dcos.RunByDeployment {
		return row, false
	}
	if now.Sub(s.LastFailureAt) >= failedJobsFor && j.Schedule() == nil && len(j.Dependencies) == 0 && !job.FailedBefore(v, j.ID) {
		return row, false
	}
	id := string(j.ID.Path())
	row = client.Attention{
		Severity: "warn", Kind: problem.JobFailed, Of: present.OfJob, Count: 1, IDs: []string{id}, Since: s.LastFailureAt.String(),
		Title: "The job " + id + " has failed", Act: "Run it again once the cause is fixed.", Command: "dcos why " + id,
	}
	if kept {
		row.LastError, row.Command = present.LastLine(r.Failure()), "dcos logs "+string(r.ID)
		if k := r.FailedTask(); k != nil && k.Node != "" {
			row.Task = string(k.ID)
		}
	}
	return row, true
}

// stuckJob says why a job that should run does not, and what helps. why is "" if all is well.
func stuckJob(v state.View, j *dcos.Job, now dcos.Time) (why, act string, since dcos.Time) {
	if r := onlyQueued(v, j.ID); r != nil {
		if words := secret.Waiting(v, &j.Work.Task); words != "" {
			return words, "Its run then starts by itself.", r.CreatedAt
		}
		if now.Sub(r.CreatedAt) >= startWithin {
			return "its run " + string(r.ID) + " gets no node", "See what each node lacks, and the smallest change that helps.", r.CreatedAt
		}
	}
	if s := v.JobStatus(j.ID); j.Schedule() != nil && len(s.Gaps) > 0 {
		switch g := s.Gaps[len(s.Gaps)-1]; {
		case g.Last != s.Since || g.Last < s.LastSuccessAt: // it has started or succeeded since
		case g.Missed:
			return "it " + g.String(), "Run it by hand, or wait for its next time.", g.First
		default:
			return "it " + g.String(), "Stop a run that hangs, and give the job a timeout or more time between its runs.", g.First
		}
	}
	if lag := job.LagOf(v, j); lag.Overtaken {
		return "it waits for " + lag.Why, "Begin the rounds less often: one began before the last had ended.", 0
	}
	return "", "", 0
}

// onlyQueued returns the oldest run of a job if all that are under way wait for their first node.
func onlyQueued(v state.View, id dcos.JobID) (oldest *dcos.Run) {
	for r := range v.ActiveRunsOf(id) {
		if r.State() != dcos.RunQueued || r.Suspended {
			return nil
		}
		if oldest == nil || r.CreatedAt < oldest.CreatedAt {
			oldest = r
		}
	}
	return oldest
}

// runAttention returns a row for the runs that are retried in vain, one for each job. Without a limit
// on its retries such a run never counts as failed.
func runAttention(v state.View, now dcos.Time) (out []client.Attention) {
	told := map[dcos.JobID]bool{}
	for r := range v.ActiveRuns() {
		k := job.KeepsFailing(v, r, now)
		if k == nil || told[r.Job] {
			continue
		}
		of, id := present.OfRun, string(r.App)
		if r.Job != "" {
			of, id, told[r.Job] = present.OfJob, path.Dir(id), true
		}
		out = append(out, client.Attention{
			Severity: "warn", Kind: problem.RunFailing, Of: of, Count: 1, IDs: []string{id}, Since: r.StartedAt.String(), Task: string(k.ID),
			Title: "The " + of + " " + id + " keeps failing", Cause: "It is tried again after " + english.Many(int(k.Attempt), "attempt") + ".",
			LastError: present.LastLine(k.Outcome()), Act: "Fix the cause, or stop the run.", Command: "dcos logs " + string(r.ID),
		})
	}
	return out
}

// groupAttention returns a row for each deployment of a group that has failed lately, unless a
// later one has been made of that group or of one around it.
func groupAttention(v state.View, now dcos.Time) []client.Attention {
	var out []client.Attention
	later := map[dcos.AppID]bool{}
	for _, d := range v.GroupDeployments() {
		overtaken := later["/"]
		for id := d.Group; len(id) > 1 && !overtaken; id = id[:strings.LastIndexByte(string(id), '/')] {
			overtaken = later[id]
		}
		if later[d.Group] = true; overtaken || d.State != state.GroupFailed || now.Sub(d.EndedAt) >= failedJobsFor {
			continue
		}
		id, act := string(d.Group), "Its later steps did not happen. Deploy again once the cause is fixed"
		if group.CanGoBack(v, d.Group) {
			act += ", or roll back"
		}
		out = append(out, client.Attention{
			Severity: "warn", Kind: problem.GroupFailed, Of: present.OfGroup, Count: 1, IDs: []string{id}, Since: d.EndedAt.String(),
			Title: "The deployment of " + id + " has failed", Cause: english.Sentence(present.LastLine(d.Message)),
			Act: act + ".", Command: "dcos marathon group history " + id,
		})
	}
	return out
}
