package app

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// How canaries are compared with the old version.
const (
	// leastErrors is the smallest number of errors that can take a canary back.
	leastErrors = 5
	// The canaries' rate of errors may be that of the old version times toleratedFactor,
	// plus toleratedRate. With enough requests any two rates differ.
	toleratedFactor = 1.1
	toleratedRate   = 0.001
	// toleratedRefusals replaces toleratedRate if refusals count too. It is wide, since clients
	// cause most of them.
	toleratedRefusals = 0.1
	// The standard deviations by which a difference must exceed chance: to take a canary
	// back, which is asked anew with every report, and to delay its promotion.
	certain  = 3.5
	probable = 1.3
	// recently is the least time for which requests count as recent; twice that is the most.
	recently = 30 * time.Second
	// staleReports is how long after the start of a deployment an edge may still report on
	// the canaries of the one before.
	staleReports = 4 * time.Second
	// publishEvery is how often the counts are written to the state, for people to read.
	publishEvery = 10 * time.Second
)

// tally counts the answers of both sides of a trial.
type tally struct {
	canary, old               dcos.Answers
	canaryRefused, oldRefused uint64
}

// tallyOf returns what a report says about the app's own answers.
func tallyOf(u *table.Use) tally {
	a := dcos.Answers{Requests: u.Requests - min(u.Own, u.Requests)}
	a.Errors = min(u.Errors-min(u.OwnErrors, u.Errors), a.Requests)
	refused := min(u.Refused, a.Requests-a.Errors)
	if u.Canary {
		return tally{canary: a, canaryRefused: refused}
	}
	return tally{old: a, oldRefused: refused}
}

func (t tally) plus(o tally) tally {
	sum := func(a, b dcos.Answers) dcos.Answers {
		return dcos.Answers{Requests: a.Requests + b.Requests, Errors: a.Errors + b.Errors}
	}
	return tally{sum(t.canary, o.canary), sum(t.old, o.old), t.canaryRefused + o.canaryRefused, t.oldRefused + o.oldRefused}
}

// measure is one way to compare both sides.
type measure struct {
	what        string // counts among the Errors
	canary, old dcos.Answers
	margin      float64
}

// measures returns the comparisons that canaries must pass. The second includes the errors, so
// that a version may refuse what the old one has failed at.
func (o *observation) measures() (all []measure) {
	for _, t := range []tally{o.total, o.recent[0].plus(o.recent[1])} {
		all = append(all, measure{"an error", t.canary, t.old, toleratedRate})
		t.canary.Errors += t.canaryRefused
		t.old.Errors += t.oldRefused
		all = append(all, measure{"a refusal, such as 404, or an error", t.canary, t.old, toleratedRefusals})
	}
	return all
}

// failing reports whether the canaries certainly have more errors than is tolerated.
func (t measure) failing() bool {
	return t.canary.Errors >= leastErrors && errorRate(t.canary, -certain) > t.tolerated(errorRate(t.old, certain))
}

// suspect reports whether they probably have. The old version gets no benefit of the doubt,
// so that a lack of its requests promotes nothing.
func (t measure) suspect() bool {
	return errorRate(t.canary, -probable) > t.tolerated(float64(t.old.Errors)/float64(max(t.old.Requests, 1)))
}

func (t measure) tolerated(oldRate float64) float64 { return oldRate*toleratedFactor + t.margin }

// errorRate returns a bound of Wilson's interval for the true rate of errors: the lower one
// for a negative z. Without requests the interval is from 0 to 1.
func errorRate(a dcos.Answers, z float64) float64 {
	n, k := float64(a.Requests), float64(a.Errors)
	spread := z * z / 4
	if n > 0 {
		spread += k * (n - k) / n
	}
	return (k + z*z/2 + z*math.Sqrt(spread)) / (n + z*z)
}

// observation is what edges have told this leader about a trial.
type observation struct {
	of dcos.DeploymentID
	// inherited is the trial's Since as this leader found it. Nobody knows any more what was
	// reported since then.
	inherited dcos.Time
	total     tally
	// Errors that begin late would drown in total. recent[0] has counted since turned, and
	// recent[1] before that.
	recent    [2]tally
	turned    dcos.Time
	heard     dcos.Time // when canaries were last reported to have had a request
	published dcos.Time
}

func (r *Reconciler) observationOf(d *dcos.Deployment) *observation {
	o := r.trials[d.App]
	if o == nil || o.of != d.ID {
		o = &observation{of: d.ID, inherited: d.Trial.Since}
		r.trials[d.App] = o
	}
	return o
}

// Served takes in a report of an edge, and calls due for the apps on trial in it.
func (r *Reconciler) Served(v state.View, now dcos.Time, use []table.Use, due func(id string)) {
	for i := range use {
		u := &use[i]
		d, ok := v.DeploymentOf(u.App)
		if !ok || d.Trial == nil || u.Requests <= u.Own || d.StartedAt <= now && now < d.StartedAt.Add(staleReports) {
			continue
		}
		o, more := r.observationOf(d), tallyOf(u)
		if u.Canary {
			o.heard = now
		}
		if now.Sub(o.turned) >= recently {
			o.recent, o.turned = [2]tally{1: o.recent[0]}, now
		}
		o.total, o.recent[0] = o.total.plus(more), o.recent[0].plus(more)
		due(string(u.App))
	}
}

// judge adds the verdict on a trial, if there is one, to what reconcile has returned.
func (r *Reconciler) judge(v state.View, row *state.AppRow, now dcos.Time, cmds []state.Command, wake dcos.Time) ([]state.Command, dcos.Time) {
	d := careful(v, row)
	if d == nil || d.Trial == nil {
		delete(r.trials, row.App.ID)
		return cmds, wake
	}
	o, c := r.observationOf(d), census{cmds: cmds, wake: wake}
	for _, t := range o.measures() {
		if t.failing() {
			why := fmt.Sprintf("its canaries answered %d of %d requests with %s, and the old version %d of %d", t.canary.Errors, t.canary.Requests, t.what, t.old.Errors, t.old.Requests)
			return []state.Command{takeBack(d, dcos.ReturnErrors, firstCanary(v, row), why)}, 0
		}
	}
	if len(cmds) > 0 { // the trial may be about to change
		return cmds, wake
	}
	rule, since, routed := row.App.Canary, d.Trial.Since, len(traffic.Routes(row.App)) > 0
	count := state.CountTrial{App: d.App, ID: d.ID, Canary: o.total.canary, Old: o.total.old}
	switch end := since + dcos.Time(rule.PromoteMillis); {
	case since == 0:
	case routed && since == o.inherited:
		count.Void = since
		return []state.Command{count}, wake
	case rule.PromoteMillis == 0:
	case now < end:
		c.wakeAt(end)
	case o.convincing(rule, routed, end):
		return []state.Command{state.PromoteDeployment{App: d.App, ID: d.ID, Since: since}}, 0
	}
	switch next := o.published.Add(publishEvery); {
	case o.total.canary == d.Trial.Canary && o.total.old == d.Trial.Old:
	case now < next:
		c.wakeAt(next)
	default:
		o.published = now
		c.emit(count)
	}
	return c.cmds, c.wake
}

// convincing reports whether canaries whose time ended at end have earned their promotion.
// Silence proves nothing, so one of their requests must have been reported since.
func (o *observation) convincing(rule *dcos.Canary, routed bool, end dcos.Time) bool {
	if routed && rule.MinRequests > 0 && (o.total.canary.Requests < uint64(rule.MinRequests) || o.heard < end) {
		return false
	}
	return !slices.ContainsFunc(o.measures(), measure.suspect)
}

func firstCanary(v state.View, row *state.AppRow) dcos.TaskID {
	for t := range v.TasksOf(row.App.ID) {
		if t.Live() && !v.Outdated(row, t) {
			return t.ID
		}
	}
	return ""
}
