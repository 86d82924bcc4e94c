package backups

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// healthyWithin is how long a copy may run without passing its checks, beyond their grace period.
	healthyWithin = 10 * time.Minute
	// queueEvery is the pace at which a trial asks whether its turn has come.
	queueEvery = 5 * time.Second
)

// IsTrial reports whether an app or pod exists only for a trial restore.
func IsTrial(v state.View, id dcos.AppID) bool {
	row, ok := v.App(id)
	if ok && row.App.IsCommand() {
		row, ok = v.App(row.App.Owner())
	}
	return ok && row.App.IsTrial()
}

// Trials returns what a series knows of its trials, which may be nothing.
func Trials(s *dcos.BackupSeries) dcos.BackupTrials { return valueOf(s.Trials) }

// Try makes a trial of a series' newest backup due.
func Try(s *dcos.BackupSeries, now dcos.Time) error {
	if len(s.Backups) == 0 {
		return fmt.Errorf("%w: %s has no backup to try yet: make one with `dcos backup now %[2]s`", dcos.ErrConflict, s.Of)
	}
	all := Trials(s)
	all.Due, s.Trials = min(cmp.Or(all.Due, now), now), &all
	return nil
}

// WhyNoTrial returns why the trial of a series cannot begin, or "". The cluster makes one at a time.
func WhyNoTrial(v state.View, s *dcos.BackupSeries, now dcos.Time) string {
	switch {
	case len(s.Backups) == 0:
		return "there is no backup yet"
	case s.Attempt != nil:
		return "a backup is under way"
	}
	v = v.Whole()
	for o := range v.AllSeries() {
		all := Trials(o)
		first := all.Due != 0 && all.Due <= now && cmp.Or(cmp.Compare(all.Due, Trials(s).Due), cmp.Compare(o.ID, s.ID)) < 0
		if all.Present.Backup != "" || first && o.Attempt == nil && len(o.Backups) > 0 && !o.Stopped && v.HasOrigin(o) {
			return "another trial comes first"
		}
	}
	return ""
}

// try takes the next step of the series' trials, and returns when to look again.
func (t *turn) try() (wake dcos.Time) {
	all := Trials(&t.s)
	if schedule := valueOf(t.s.Rules).Trials; schedule != all.Schedule {
		if all.Schedule = schedule; all.Due == 0 || all.Due > t.now {
			all.Due = next(schedule, t.now)
		}
		if schedule == "" { // no later trial would end its alert
			all.Last = dcos.BackupTrial{}
		}
	}
	all.Due = inReach(all.Due, all.Schedule, t.now)
	switch {
	case all.Present.Backup != "":
		t.followTrial(&all)
		wake = t.now.Add(lookEvery)
	case t.s.Stopped:
	case all.Due == 0 || all.Due > t.now:
		wake = all.Due
	case !t.view.HasOrigin(&t.s) || len(t.s.Backups) == 0:
		all.Due = next(all.Schedule, t.now)
	case WhyNoTrial(t.view, &t.s, t.now) != "":
		wake = t.now.Add(queueEvery)
	default:
		last := t.s.Backups[len(t.s.Backups)-1]
		all.Due, all.Present = next(all.Schedule, t.now), dcos.BackupTrial{Backup: last.Name, At: t.now, Instances: last.Instances, NotStarted: WhyNotStarted(&t.s)}
	}
	t.s.Trials = unlessZero(all)
	return wake
}

func (t *turn) followTrial(all *dcos.BackupTrials) {
	p := &all.Present
	info, _ := t.view.Cluster()
	void := t.s.Stopped || !t.view.HasOrigin(&t.s) || p.At <= info.RestoredTo
	switch {
	case p.Leaving:
		if t.removeCopy(p.Copy) {
			p.Copy, p.Leaving = "", false
		}
	case p.Copy != "":
		var passed bool
		if passed, p.Failure = judge(t.view, p.Copy, t.now); passed {
			p.Passed++
		}
		p.Leaving = passed || p.Failure != "" || void
	case void: // it says nothing about the backup, and is made again
		all.Due, all.Present = t.now, dcos.BackupTrial{}
	case p.Failure != "" || p.Passed > 0 && (p.NotStarted != "" || p.Passed >= p.Instances):
		p.At = t.now
		all.Last, all.Present, all.Ended = *p, dcos.BackupTrial{}, all.Ended+1
	default:
		if err := t.makeCopy(p); err != nil {
			p.Failure = err.Error()
		}
	}
}

// makeCopy creates the next copy of a trial, under an id that has never had volumes.
func (t *turn) makeCopy(p *dcos.BackupTrial) error {
	id, from := dcos.AppID(fmt.Sprintf("%s/trial.%d", t.s.Of, t.view.Index())), dcos.BackupSource{Place: t.s.Place(), Name: p.Backup}
	if len(t.view.Homes(id)) > 0 {
		return fmt.Errorf("%w: the id %s has volumes", dcos.ErrConflict, id)
	}
	var a *dcos.App
	var refill state.Command
	if p.NotStarted = cmp.Or(p.NotStarted, WhyNotStarted(&t.s)); p.NotStarted == "" { // the definition may have changed meanwhile
		a, refill = cutOff(t.s.App, id), state.PutRefill{Refill: dcos.Refill{App: id, Source: from, Number: p.Passed, Instances: p.Instances, CreatedAt: t.now}}
	} else if a = unpacker(t.view, &t.s, id, from); a == nil {
		return fmt.Errorf("%w: no instance of %s has volumes", dcos.ErrConflict, t.s.Of)
	}
	a.Once, a.Member = true, &dcos.Member{Service: id, Pod: KindVolumes, Run: 1}
	a.Residency, a.Unreachable = &dcos.Residency{}, dcos.Unreachable{Disabled: true}
	put, err := create(t.view, t.now, a)
	if err == nil {
		t.cmds, p.Copy = append(t.cmds, put, refill), id
	}
	return err
}

// removeCopy removes the copy of a trial, and then its volumes. It reports whether that is done.
func (t *turn) removeCopy(id dcos.AppID) bool {
	for _, r := range t.view.RefillsOf(id) {
		t.cmds = append(t.cmds, state.PutRefill{Refill: *r, Remove: true})
	}
	if row, ok := t.view.App(id); ok {
		if end := removal(t.view, id); end != nil {
			t.cmds = append(t.cmds, end)
		}
		return !row.App.IsTrial() // a user has taken the id, and the volumes with it
	}
	for r := range t.view.ReservationsOf(id) {
		if h, ok := t.view.HomeAt(r.ID); ok {
			t.cmds = append(t.cmds, state.DropVolume{ID: h.Volumes[0].ID})
		}
	}
	return true
}

// judge reports whether the copy of a trial has passed, or why it has failed, or neither.
func judge(v state.View, id dcos.AppID, now dcos.Time) (passed bool, failure string) {
	row, ok := v.App(id)
	if !ok || !row.App.IsTrial() {
		return false, "its copy was removed"
	}
	for _, r := range v.RefillsOf(id) {
		if r.Problem != "" {
			return false, r.Problem
		}
	}
	for k := range v.TasksOf(id) {
		if passed, failure = judgeTask(row.App, k, now); passed || failure != "" {
			return passed, failure
		}
	}
	switch f := row.LastFailure; {
	case f != nil && row.Backoff.Failures > 2:
		return false, "its copy fails: " + f.Message
	case now.Sub(row.App.Version) > stepTimeout:
		return false, "it did not end within " + stepTimeout.String()
	}
	return false, ""
}

func judgeTask(a *dcos.App, k *dcos.Task, now dcos.Time) (passed bool, failure string) {
	said, started := strings.TrimPrefix(cmp.Or(k.Message, k.State.String()), "container store: "), a.CutOff()
	inGrace := func(c dcos.Check) bool {
		return now < k.StartedAt.Add(healthyWithin)+dcos.Time(c.GraceMillis+c.DelayMillis)
	}
	switch {
	case k.Unreachable != 0:
		return false, "the machine of its copy is lost"
	case k.State == dcos.TaskWaiting && now.Sub(k.CreatedAt) > lateAfter:
		return false, "no machine with an up-to-date agent had room for a copy, or the role's limit was reached"
	case !started && k.State == dcos.TaskFinished, k.State == dcos.TaskRunning && k.Health.Healthy() && !k.Health.NotReady():
		return true, ""
	case !started && k.EndedItself():
		return false, said
	case k.EndedItself(), started && k.State == dcos.TaskRunning && !slices.ContainsFunc(a.HealthChecks, inGrace):
		return false, "its copy did not get healthy: " + said
	}
	return false, ""
}
