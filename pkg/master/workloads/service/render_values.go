package service

import (
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// whole renders a whole number. It returns usual if the text is not given.
func (r *renderer) whole(t text, usual, least, most int64) int64 {
	if !t.given() {
		return usual
	}
	s := r.text(t)
	n, err := strconv.ParseInt(strings.TrimSpace(s), 10, 64)
	if err != nil || n < least || n > most {
		r.wrong(t, s, "a whole number from %d to %d", least, most)
		return max(usual, least)
	}
	return n
}

// wrong adds a problem with a rendered value, unless it has one already.
func (r *renderer) wrong(t text, got, format string, args ...any) {
	if n := len(r.found); n > 0 && r.found[n-1].Path == t.path {
		return
	}
	r.add(t.line, t.path, "got %.100q, expected "+format, append([]any{got}, args...)...)
}

func (r *renderer) flag(t text) bool {
	if !t.given() {
		return false
	}
	s := r.text(t)
	if s != "true" && s != "false" {
		r.wrong(t, s, "true or false")
	}
	return s == "true"
}

// amount renders a number of CPUs.
func (r *renderer) amount(t text, usual resource.Scalar) resource.Scalar {
	if !t.given() {
		return usual
	}
	s := r.text(t)
	f, err := strconv.ParseFloat(strings.TrimSpace(s), 64)
	n, err2 := resource.FromFloat(f)
	if err != nil || err2 != nil || n <= 0 {
		r.wrong(t, s, "a number of CPUs such as 0.5")
		return usual
	}
	return n
}

var units = []struct {
	name string
	mib  float64
}{{"MiB", 1}, {"GiB", 1 << 10}, {"TiB", 1 << 20}, {"", 1}}

// size renders an amount of memory or disk space: MiB, or a number with a unit.
func (r *renderer) size(t text, usual resource.Scalar) resource.Scalar {
	if !t.given() {
		return usual
	}
	s := strings.TrimSpace(r.text(t))
	for _, u := range units {
		number, ok := strings.CutSuffix(s, u.name)
		if !ok {
			continue
		}
		f, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		if n, tooLarge := resource.FromFloat(f * u.mib); err == nil && tooLarge == nil && n > 0 {
			return n
		}
		break
	}
	r.wrong(t, s, "a size such as 512MiB or 2GiB; a number alone is in MiB")
	return usual
}

// maxDuration bounds the times of a service.yaml.
const maxDuration = 366 * 24 * time.Hour

func (r *renderer) duration(t text, usual, least time.Duration) time.Duration {
	if !t.given() {
		return usual
	}
	s := r.text(t)
	d, err := time.ParseDuration(strings.TrimSpace(s))
	if err != nil || d < least || d > maxDuration {
		r.wrong(t, s, "a time of at least %s, such as 30s, 10m or 12h", least)
		return usual
	}
	return d
}

// replaceAfter renders a time or the word never.
func (r *renderer) replaceAfter(t text) time.Duration {
	if t.tree == nil && t.source == "never" || t.tree != nil && r.text(t) == "never" {
		return 0
	}
	return r.duration(t, defaultReplaceAfter, 10*time.Second)
}

// maxFailures is the highest number of failures that agents count.
const maxFailures = dcos.MaxHealthFailures

func (r *renderer) liveFailures(p *probeSpec) uint32 {
	if p == nil {
		return 0
	}
	return uint32(r.whole(p.failures, 3, 1, maxFailures))
}

func (r *renderer) planType(p *planSpec) PlanType {
	out := PlanType{Name: p.name, Schedule: r.text(p.schedule), SelfClearing: r.flag(p.clears)}
	if out.Schedule != "" && CheckSchedule(out.Schedule) != nil {
		r.wrong(p.schedule, out.Schedule, `five fields as for cron, in UTC, such as "0 3 * * 0" for Sundays at 3:00`)
	}
	for _, one := range p.params {
		param := Param{Name: one.name, Description: one.description}
		if one.fallback.given() {
			s := r.text(one.fallback)
			param.Default = &s
		} else if out.Schedule != "" {
			r.add(p.line, "plans."+p.name+".params."+one.name, "must have a default, because the plan starts by itself")
		}
		out.Params = append(out.Params, param)
	}
	for _, f := range p.phases {
		name := f.name.value
		switch {
		case name != "":
		case f.command.value != "":
			name = f.command.value
		default:
			name = "restart"
		}
		out.Phases = append(out.Phases, PhaseType{
			Name: name, Pod: f.pod.value, Command: f.command.value, Parallel: f.parallel, First: f.first,
		})
	}
	return out
}
