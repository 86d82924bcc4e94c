// Package health runs the health, readiness and informational checks of a task.
//
// Task decides when to probe and what the results mean. Failures do not count within
// the grace period, a task is killed only after as many failures in a row as its
// check allows, and the rate of reports is limited whatever the checks do. Prober
// makes the probes: each ends within its timeout and reads a limited amount of data.
// How tasks are run, stopped and reported is up to the caller.
package health

import (
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Outcome is the result of a probe.
type Outcome struct {
	OK bool
	// Void means that the probe says nothing about the task: it neither succeeded
	// nor failed.
	Void bool
	Code int    // status code, exit code, or 1 for a successful connection
	Why  string // what was wrong, if it is not OK
}

// Run is a probe to be made. N distinguishes the probes of a check.
type Run struct {
	Index int
	N     uint32
	Check dcos.Check
}

// Report is a change of a task's health.
type Report struct {
	Health  dcos.Health
	Reason  dcos.Reason
	Message string
}

const (
	minInterval = 100 * time.Millisecond
	maxTimeout  = time.Hour
	firstSpread = time.Second // the first probes of different tasks are spread over this time
	// lateAnswer is how long after its timeout the result of a probe is still
	// accepted. A node with too much to probe may be late, which is not the
	// task's fault.
	lateAnswer = time.Minute
	maxWhy     = 300

	// An eager check pauses for a share of the task's age, so a task is found ready a little
	// after it is, with a few dozen probes at most.
	eagerFor   = time.Minute
	eagerShare = 8
	eagerPause = 10 * time.Millisecond // at least; commands cost more, and have minInterval

	// Reports are rate-limited by a token bucket with maxReports tokens, enough
	// for the first results of all checks that a task can have, and a new token
	// every reportEvery. The last token is reserved for bad news, so that a
	// flapping check is reported as failing.
	maxReports  = 10
	reportEvery = 30 * time.Second
)

// Task holds the checks of a running task. It must not be used by several goroutines
// at once.
type Task struct {
	checks   []check
	reported dcos.Health // in the last Report
	told     string      // the message of the last Report
	tokens   int         // reports that may be made now
	tokenAt  time.Time   // of the next token; zero if the bucket is full
}

type check struct {
	def       dcos.Check
	due       time.Time // of the next probe, or while busy of giving up on it; zero means never
	begun     uint32    // number of the last probe
	busy      bool
	seen, bad bool
	succeeded bool      // at least once
	grace     time.Time // until then failures do not count, unless a probe has succeeded
	failures  uint32    // in a row
	// An eager check makes extra probes from started until hurry, whose failures do not count.
	started, hurry time.Time
	extra          bool // the last probe is one of them
	code           int
	why            string
}

// New returns the checks of a task that has just started. phase is any number that
// differs between tasks, and keeps them from being probed all at the same time.
func New(checks []dcos.Check, now time.Time, phase uint64) *Task {
	t := begin(checks, now)
	for i := range t.checks {
		c := &t.checks[i]
		if c.def.Eager {
			span := eagerFor
			if c.def.Purpose != dcos.ForReadiness { // no failure that would count may be hidden
				span = min(span, millis(max(c.def.GraceMillis, c.def.DelayMillis)))
			}
			c.started, c.hurry = now, now.Add(span)
		}
		if c.def.Purpose != dcos.ForReadiness && !c.hurries(now) {
			c.due = now.Add(millis(c.def.DelayMillis) + share(min(c.interval()/10, firstSpread), phase))
		}
	}
	t.reported = t.health()
	return t
}

// Resume returns the checks of a task that an earlier process has checked. last is the
// health that this process reported last. Failures are counted from zero again.
func Resume(checks []dcos.Check, last dcos.Health, now time.Time, phase uint64) *Task {
	t := begin(checks, now)
	f := last.Results()
	for i := range t.checks {
		c := &t.checks[i]
		c.due = now.Add(share(c.interval(), phase))
		switch c.def.Purpose {
		case dcos.ForHealth, dcos.ForImage:
			c.seen, c.bad = f.Seen>>i&1 == 1, f.Failing>>i&1 == 1
			c.succeeded = c.seen && !c.bad
		case dcos.ForReadiness:
			c.seen, c.due = f.Ready, now
			if f.Ready {
				c.due = time.Time{}
			}
		case dcos.ForInfo:
			c.seen, c.code = f.Checked, int(f.Result)
		}
	}
	f.Failures = 0
	t.reported = dcos.NewHealth(f)
	return t
}

func begin(checks []dcos.Check, now time.Time) *Task {
	t := &Task{checks: make([]check, len(checks)), tokens: maxReports}
	for i, def := range checks {
		t.checks[i] = check{def: def, due: now, grace: now.Add(millis(def.GraceMillis))}
	}
	return t
}

func millis(n int64) time.Duration {
	const most = int64(366 * 24 * time.Hour / time.Millisecond)
	return time.Duration(min(max(n, 0), most)) * time.Millisecond
}

// share returns a duration from 0 to d that depends on phase.
func share(d time.Duration, phase uint64) time.Duration {
	return time.Duration(phase % uint64(max(d, 1)))
}

func (c *check) interval() time.Duration { return max(millis(c.def.IntervalMillis), minInterval) }

func (c *check) hurries(now time.Time) bool { return !c.succeeded && now.Before(c.hurry) }

// pause returns the time until the next probe, after one that has not succeeded.
func (c *check) pause(now time.Time) time.Duration {
	if !c.extra {
		return c.interval()
	}
	least := eagerPause
	if c.def.Probe == dcos.ProbeCommand {
		least = minInterval
	}
	return min(max(now.Sub(c.started)/eagerShare, least), c.interval())
}

// Timeout returns how long a probe may take.
func Timeout(c *dcos.Check) time.Duration {
	if c.TimeoutMillis <= 0 {
		return maxTimeout
	}
	return min(millis(c.TimeoutMillis), maxTimeout)
}

// AnswerTimeout returns how long to wait for the result of a probe.
func AnswerTimeout(c *dcos.Check) time.Duration { return Timeout(c) + lateAnswer }

// Due returns when to call Begin and Report next. The zero time means never.
func (t *Task) Due() time.Time {
	var next time.Time
	for i := range t.checks {
		if at := t.checks[i].due; !at.IsZero() && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	if at := t.tokenAt; !at.IsZero() && (t.changed() || t.untold()) && (next.IsZero() || at.Before(next)) {
		next = at
	}
	return next
}

// Begin returns the probes to make now.
func (t *Task) Begin(now time.Time) []Run {
	var runs []Run
	for i := range t.checks {
		c := &t.checks[i]
		switch {
		case c.due.IsZero() || c.due.After(now):
		case c.busy: // the probe is given up
			c.busy, c.due = false, now.Add(c.interval())
		default:
			c.busy, c.extra = true, c.hurries(now)
			c.begun++
			c.due = now.Add(AnswerTimeout(&c.def))
			runs = append(runs, Run{Index: i, N: c.begun, Check: c.def})
		}
	}
	return runs
}

// Done records the outcome of a probe. If the task must be killed it returns the
// reason, otherwise "".
func (t *Task) Done(now time.Time, index int, n uint32, o Outcome) (kill string) {
	if index < 0 || index >= len(t.checks) {
		return ""
	}
	c := &t.checks[index]
	if !c.busy || c.begun != n {
		return "" // the probe was given up
	}
	c.extra = c.extra && !o.OK
	c.busy, c.due = false, now.Add(c.pause(now))
	if len(o.Why) > maxWhy {
		o.Why = o.Why[:maxWhy]
	}
	switch {
	case o.Void:
	case c.def.Purpose == dcos.ForInfo:
		// A command that did not end has no exit code, and 0 would say that it succeeded.
		c.seen, c.code = o.OK || o.Code > 0 || c.def.Probe != dcos.ProbeCommand, max(o.Code, 0)
	case o.OK || c.givesUp(now):
		c.seen, c.bad, c.succeeded, c.failures, c.why = true, false, true, 0, ""
		if c.def.Purpose == dcos.ForReadiness {
			c.due = time.Time{} // a task that was ready once stays ready
			t.excuse(c.def.Name, now.Add(alternativeGrace))
		}
	case c.def.Purpose == dcos.ForReadiness:
		c.why = o.Why
	case !c.succeeded && (c.extra || now.Before(c.grace)):
		if !c.bad {
			c.why = o.Why
		}
	default:
		return c.fail(o.Why)
	}
	return ""
}

// alternativeGrace is how long a port is still awaited once an alternative to it listens.
const alternativeGrace = 3 * time.Second

// excuse ends the grace period of the readiness checks with a name by a time. They are alternatives.
func (t *Task) excuse(name string, by time.Time) {
	for i := range t.checks {
		if c := &t.checks[i]; name != "" && c.def.Name == name && c.def.Purpose == dcos.ForReadiness && c.grace.After(by) {
			c.grace = by
		}
	}
}

// givesUp reports whether a task has had its time to listen on a port, and counts as ready
// without. Only the masters make readiness checks by TCP with a grace period.
func (c *check) givesUp(now time.Time) bool {
	return c.def.Purpose == dcos.ForReadiness && c.def.Probe == dcos.ProbeTCP && c.def.GraceMillis != 0 && !now.Before(c.grace)
}

func (c *check) fail(why string) (kill string) {
	c.failures++
	c.why = why
	if c.def.Purpose == dcos.ForImage {
		if c.failures >= c.def.MaxFailures {
			c.seen, c.bad = true, true
		}
		return ""
	}
	c.seen, c.bad = true, true
	if c.def.MaxFailures == 0 || c.failures < c.def.MaxFailures {
		return ""
	}
	return "health check (" + c.def.String() + ") " + c.words()
}

func (c *check) words() string {
	times := "failed"
	if c.failures > 1 {
		times = fmt.Sprintf("failed %d times in a row", c.failures)
	}
	return times + ": " + c.why
}

// health returns the current health of the task.
func (t *Task) health() dcos.Health {
	var f dcos.HealthResults
	waits := false // for one of the readiness checks
	for i := range t.checks {
		c := &t.checks[i]
		switch c.def.Purpose {
		case dcos.ForHealth, dcos.ForImage:
			if c.seen {
				f.Seen |= 1 << i
			}
			if c.bad {
				f.Failing |= 1 << i
				f.Failures = max(f.Failures, c.failures)
			}
			f.NotReady = f.NotReady || c.def.Gates() && (!c.seen || c.bad)
		case dcos.ForReadiness:
			waits = waits || !c.seen
			f.Ready, f.NotReady = !waits, f.NotReady || waits
		case dcos.ForInfo:
			f.Checked, f.Result = c.seen, uint32(c.code)
		}
	}
	return dcos.NewHealth(f)
}

// Health returns the health in the last Report, or the initial one.
func (t *Task) Health() dcos.Health { return t.reported }

// changed reports whether there is anything to report. Of many failures in a row,
// only the first few count, and then each time that their number has doubled, unless
// a check asks for each.
func (t *Task) changed() bool {
	now, before := t.health().Results(), t.reported.Results()
	each := slices.ContainsFunc(t.checks, func(c check) bool { return c.def.EachFailure })
	if n := now.Failures; !each && n > 3 && before.Failures >= 3 && bits.Len32(n) == bits.Len32(before.Failures) {
		now.Failures = before.Failures
	}
	return now != before
}

// untold reports whether a readiness check that asks for each failure has a new reason.
// Health does not show that: the task is just not ready.
func (t *Task) untold() bool {
	return slices.ContainsFunc(t.checks, func(c check) bool {
		return c.def.EachFailure && c.def.Purpose == dcos.ForReadiness && !c.seen && c.why != ""
	}) && t.message() != t.told
}

// Report returns the task's health if it has changed and may be reported now.
func (t *Task) Report(now time.Time) (Report, bool) {
	for t.tokens < maxReports && !t.tokenAt.IsZero() && !t.tokenAt.After(now) {
		t.tokens++
		t.tokenAt = t.tokenAt.Add(reportEvery)
	}
	if t.tokens == maxReports {
		t.tokenAt = time.Time{}
	}
	if !t.changed() && (!t.untold() || t.tokens < maxReports) { // a mere reason leaves the tokens to changes
		return Report{}, false
	}
	health := t.health()
	need := 2
	if worse(t.reported.Results(), health.Results()) {
		need = 1
	}
	if t.tokens < need {
		return Report{}, false
	}
	t.tokens--
	if t.tokenAt.IsZero() {
		t.tokenAt = now.Add(reportEvery)
	}
	r := Report{Health: health, Reason: dcos.ReasonHealth, Message: t.message()}
	if a, b := t.reported.Results(), health.Results(); a.Seen == b.Seen && a.Failing == b.Failing && a.Failures == b.Failures && a.Ready == b.Ready {
		r.Reason = dcos.ReasonCheck
	}
	t.reported, t.told = health, r.Message
	return r, true
}

// worse reports whether a check has become bad, or the task has to wait again.
func worse(before, after dcos.HealthResults) bool {
	return after.Failing&^before.Failing != 0 || after.NotReady && !before.NotReady
}

// message describes the first failing check. It returns "" if there is none.
func (t *Task) message() string {
	for i := range t.checks {
		if c := &t.checks[i]; c.bad {
			return "health check (" + c.def.String() + ") " + c.words()
		}
	}
	for i := range t.checks {
		if c := &t.checks[i]; c.def.Purpose == dcos.ForReadiness && !c.seen && c.why != "" {
			return "not ready (" + c.def.String() + "): " + c.why
		}
	}
	return ""
}
