package state

import (
	"bytes"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
)

// TableJobs holds the jobs (dcos.Job), TableJobStatuses a dcos.JobStatus for each of them.
const (
	TableJobs        Table = 26
	TableJobStatuses Table = 27
)

var (
	jobRows       = plain[dcos.Job]{table: TableJobs, name: "jobs", key: func(j *dcos.Job) string { return string(j.ID) }}
	jobStatusRows = plain[dcos.JobStatus]{table: TableJobStatuses, name: "job-statuses", key: func(s *dcos.JobStatus) string { return string(s.Job) }}
)

var jobObject = object{
	rows: jobRows.indexedKind(func(t *tables, j *dcos.Job) error {
		t.jobs.reindexJob(nil, j)
		return nil
	}),
	commands: []*command{
		defineItem(180, "put-job", (*txn).putJob, func(c PutJob) string { return string(c.Job.ID) }).since(4),
		define(181, "delete-job", (*txn).deleteJob, func(c DeleteJob) string { return string(c.ID) }).since(4),
		define(769, "set-job-rightsize", (*txn).setJobRightsize, func(c SetJobRightsize) string { return string(c.Job) }).since(5),
	},
}

var jobStatusObject = object{
	rows: jobStatusRows.kind(),
	commands: []*command{
		define(182, "fire-schedule", (*txn).fireSchedule, nil).since(4),
		define(183, "follow-dependencies", (*txn).followDependencies, nil).since(4),
	},
}

// PutJob creates or changes a job, and answers with its Version. The same definition changes
// nothing. Runs under way keep the definition that they began with. The caller checks the
// schedule with package cron, because Apply must not look up time zones.
type PutJob struct {
	Job  dcos.Job `cbor:"1,keyasint"`
	Mode PutMode  `cbor:"2,keyasint,omitempty"`
	// IfVersion, if set, must be the job's current version.
	IfVersion dcos.Version `cbor:"3,keyasint,omitempty"`
	// KeepSchedules takes the schedules from the existing job instead of Job.
	KeepSchedules bool `cbor:"4,keyasint,omitempty"`
}

// DeleteJob removes a job and its history. It is refused while other jobs depend on it, and
// while it has runs under way, unless Stop is set. Those then end as runs without a job.
type DeleteJob struct {
	ID   dcos.JobID `cbor:"1,keyasint"`
	Stop bool       `cbor:"2,keyasint,omitempty"`
}

func (PutJob) isCommand()    {}
func (DeleteJob) isCommand() {}

// Job returns a job.
func (v View) Job(id dcos.JobID) (*dcos.Job, bool) { return lookUp(v, jobRows.in(v.t), string(id)) }

// Jobs yields the jobs in the order of their ids.
func (v View) Jobs() iter.Seq[*dcos.Job] { return visibleBy(v, jobRows.in(v.t), byJobID) }

// JobStatus returns what has become of a job. It is empty if there is no such job.
func (v View) JobStatus(id dcos.JobID) dcos.JobStatus {
	if s, ok := jobStatusRows.in(v.t).Get(string(id)); ok {
		return *s
	}
	return dcos.JobStatus{Job: id}
}

// Dependents yields the jobs that depend on a job, in the order of their ids.
func (v View) Dependents(id dcos.JobID) iter.Seq[dcos.JobID] {
	return func(yield func(dcos.JobID) bool) {
		prefix := string(id) + " "
		v.t.jobs.dependents.Ascend(prefix, func(key string, child dcos.JobID) bool {
			return strings.HasPrefix(key, prefix) && yield(child)
		})
	}
}

// SameJob reports whether two definitions differ at most in their versions.
func SameJob(a, b *dcos.Job) bool {
	c := *b
	c.Version = a.Version
	return bytes.Equal(encodeRow(a), encodeRow(&c))
}

func noJob(id dcos.JobID) error { return fmt.Errorf("%w: job %.512s", dcos.ErrNotFound, id) }

func (x *txn) putJob(c PutJob) Item {
	v, j := View{x.t}, c.Job
	old, exists := v.Job(j.ID)
	if exists && c.KeepSchedules {
		j.Schedules = old.Schedules
	}
	x.t.keepJobRightsize(&j, old)
	if err := x.checkJob(&c, old, &j); err != nil {
		return Item{Err: err}
	}
	if exists && SameJob(old, &j) {
		return Item{Version: old.Version}
	}
	if err := x.unlockGroup(Target{KindJob, j.ID.Path()}, false); err != nil {
		return Item{Err: err}
	}
	j.Version = x.t.time
	if exists {
		j.Version = max(j.Version, old.Version+1)
	}
	s := v.JobStatus(j.ID)
	if !exists || !sameTimes(old.Schedule(), j.Schedule()) {
		s.Since = max(s.Since, x.t.time)
	}
	if !exists || !slices.Equal(old.Dependencies, j.Dependencies) {
		s.Followed = x.t.index
	}
	if exists && !sameProgram(&old.Work.Task, &j.Work.Task) {
		s.Uses = nil
	}
	if !exists {
		x.noteExistence(Target{KindJob, j.ID.Path()}, true)
	}
	jobRows.put(x, &j)
	x.t.jobs.reindexJob(old, &j)
	jobStatusRows.put(x, &s)
	return Item{Version: j.Version}
}

// sameTimes reports whether two schedules, which may be nil, name the same times.
func sameTimes(a, b *dcos.Schedule) bool {
	return a == b || a != nil && b != nil && a.Cron == b.Cron && a.Zone == b.Zone
}

// checkJob returns an error if j must not replace old, which is nil for a new job.
func (x *txn) checkJob(c *PutJob, old, j *dcos.Job) error {
	if err := j.Check(); err != nil {
		return err
	}
	switch {
	case c.Mode > PutUpdate:
		return fmt.Errorf("%w: job %s: mode %d", dcos.ErrInvalid, j.ID, c.Mode)
	case c.Mode == PutCreate && old != nil:
		return fmt.Errorf("%w: job %s exists already", dcos.ErrConflict, j.ID)
	case c.Mode == PutUpdate && old == nil:
		return noJob(j.ID)
	case c.IfVersion != 0 && (old == nil || old.Version != c.IfVersion):
		return fmt.Errorf("%w: job %s is not at version %s any more: read it again", dcos.ErrConflict, j.ID, c.IfVersion)
	}
	if err := x.checkRoleChange(j.ID.Path(), nil, j.Work.Task.Role); err != nil {
		return err
	}
	return View{x.t}.checkDependencies(j)
}

// checkDependencies returns an error if a dependency of a job is missing or leads back to it.
func (v View) checkDependencies(j *dcos.Job) error {
	neededBy := map[dcos.JobID]dcos.JobID{}
	for next := []*dcos.Job{j}; len(next) > 0; next = next[1:] {
		for _, id := range next[0].Dependencies {
			if _, seen := neededBy[id]; seen {
				continue
			}
			neededBy[id] = next[0].ID
			if id == j.ID {
				return problem.Reason{Kind: problem.Cycle, What: fmt.Sprintf("job %s would depend on itself", j.ID), Evidence: cycleOf(id, neededBy)}.Invalid()
			}
			parent, ok := v.Job(id)
			if !ok {
				return problem.Reason{
					Kind: problem.Undefined, Subject: string(id), What: fmt.Sprintf("job %s depends on job %.512s, which does not exist", j.ID, id), Cure: "create that first",
				}.Invalid()
			}
			next = append(next, parent)
		}
	}
	return nil
}

func cycleOf(id dcos.JobID, neededBy map[dcos.JobID]dcos.JobID) string {
	names := []string{string(id)}
	for at := neededBy[id]; at != id; at = neededBy[at] {
		names = append(names, string(at))
	}
	names = append(names, string(id))
	slices.Reverse(names)
	return strings.Join(names, " -> ")
}

func (x *txn) deleteJob(c DeleteJob) error {
	v := View{x.t}
	old, ok := v.Job(c.ID)
	if !ok {
		return noJob(c.ID)
	}
	if err := x.unlockGroup(Target{KindJob, c.ID.Path()}, false); err != nil {
		return err
	}
	for child := range v.Dependents(c.ID) {
		if !v.Sees(child.Path()) { // only in View.Try
			child = Unnamed
		}
		return fmt.Errorf("%w: job %s depends on job %s: remove it, or its dependency, first", dcos.ErrConflict, child, c.ID)
	}
	active := slices.Collect(v.ActiveRunsOf(c.ID))
	if len(active) > 0 && !c.Stop {
		return fmt.Errorf("%w: job %s has runs under way, such as %s: wait for their end, or have them stopped", dcos.ErrConflict, c.ID, active[0].ID)
	}
	for _, r := range slices.Collect(v.EndedRunsOf(c.ID)) {
		x.setRun(r, nil)
	}
	for _, r := range active {
		next := *r
		next.Job = ""
		x.stopRun(&next, "stopped: its job "+string(c.ID)+" was removed")
		x.setRun(r, &next)
	}
	x.noteExistence(Target{KindJob, c.ID.Path()}, false)
	jobRows.remove(x, string(c.ID))
	x.t.jobs.reindexJob(old, nil)
	jobStatusRows.remove(x, string(c.ID))
	return nil
}
