package size

import (
	"fmt"
	"math"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// tightPercent is the part of its memory from which an app is warned.
const tightPercent = 95

// Advice says what each instance of an app should reserve.
type Advice struct {
	// Allocated is zero for a best-effort app.
	Asked, Allocated dcos.Size
	// Used has the CPUs of a busy hour and the peak of memory.
	Used dcos.Size
	// Advised is safe to book now. Settled is what it will be once History has reached Settles,
	// if use stays as it is. Without history both are Asked.
	Advised, Settled dcos.Size
	// Node is the size of node that the margins are for; zero if no task of the app has had one.
	Node dcos.Size
	// History is how long the app has been measured.
	History time.Duration
	// Mode is off, cpu or all. SetBy is the id of the app or of a group, "role NAME", or "" if
	// nobody has set it.
	Mode  dcos.Rightsize
	SetBy string
	// Fixed is as the function Fixed.
	Fixed string
}

// Advise returns the advice for an app.
func (s *Sizer) Advise(v state.View, row *state.AppRow) Advice {
	a, asked := s.known(row), dcos.SizeOf(row.App.Need)
	if a.measured > 0 {
		a.room.look(v, row, s.stepped)
	}
	out := Advice{
		Asked: asked, Allocated: dcos.SizeOf(row.Allocation(row.App).Need), History: a.measured, Fixed: Fixed(row.App),
		Advised: a.advise(asked, a.measured), Settled: a.advise(asked, max(a.measured, Settles)),
	}
	if a.measured > 0 {
		out.Node = a.room.node
		out.Used = dcos.Size{CPUs: resource.Scalar(math.Round(a.busyCPU())), Mem: resource.Whole((a.peakMem() + 1<<20 - 1) >> 20)}
	}
	out.Mode, out.SetBy = v.RightsizeOf(row.App)
	return out
}

// Fixed says why the size of an app cannot follow its advice, or returns "".
func Fixed(a *dcos.App) string {
	switch {
	case a.Sizable():
		return ""
	case a.BestEffort():
		return "it is best-effort and reserves nothing"
	case a.Managed():
		return "it belongs to the service " + string(a.Owner())
	}
	return "its resources are reserved with its volumes"
}

// Young reports whether the history is too short to be trusted in full.
func (a *Advice) Young() bool { return a.History < Settles }

// Warnings say where the app asks for too little.
func (a *Advice) Warnings() (out []string) {
	if a.Asked.Mem > 0 && a.Used.Mem*100 >= a.Asked.Mem*tightPercent {
		out = append(out, fmt.Sprintf("an instance has used %s of the %s MiB that it asks for: raise mem before it runs out", a.Used.Mem, a.Asked.Mem))
	}
	if a.History >= recentOver && a.Asked.CPUs > 0 && a.Used.CPUs*100 > a.Asked.CPUs*(100+cpuBand) {
		out = append(out, fmt.Sprintf("an instance uses %s CPUs in a busy hour and asks for %s: raise cpus, or it slows down on a full node", a.Used.CPUs, a.Asked.CPUs))
	}
	return out
}

// Words explain the advice for an app in sentences: the reservation, the use, and the advice.
func (a *Advice) Words(id dcos.AppID) []string {
	out := []string{a.setting(id)}
	if a.History == 0 {
		return append(out, "there is no advice yet: what the app runs now has not been measured")
	}
	memory := fmt.Sprintf("at most %s MiB", a.Used.Mem)
	if a.Used.Mem == 0 {
		memory = "an unknown amount of memory"
	}
	busy := "in a busy hour"
	if a.History < time.Hour {
		busy = "on average"
	}
	out = append(out, fmt.Sprintf("over %s an instance used %s CPUs %s, and %s", Span(a.History), a.Used.CPUs, busy, memory))
	advice := "the advice is " + Amounts(a.Advised)
	if a.Node != (dcos.Size{}) {
		out = append(out, "the margins are those for its smallest node, with "+Amounts(a.Node)+": larger ones need less")
	}
	if a.Young() && a.Settled != a.Advised {
		advice += fmt.Sprintf(", which is cautious because the history is short; if use stays as it is, it will be %s after %s", Amounts(a.Settled), Span(Settles))
	}
	return append(out, advice)
}

func (a *Advice) setting(id dcos.AppID) string {
	switch {
	case a.Fixed != "":
		return "the app gets advice only: " + a.Fixed
	case a.Mode == dcos.RightsizeOff && a.SetBy == "":
		return fmt.Sprintf("an instance reserves the %s that it asks for; `dcos rightsize %s --apply` lets that follow its use", Amounts(a.Asked), id)
	case a.Mode == dcos.RightsizeOff:
		return fmt.Sprintf("an instance reserves the %s that it asks for: right-sizing is off for %s", Amounts(a.Asked), a.SetBy)
	}
	what := "CPUs and memory follow"
	if a.Mode == dcos.RightsizeCPU {
		what = "CPUs follow"
	}
	return fmt.Sprintf("an instance reserves %s, and can still use the %s that it asks for: %s use, as set for %s", Amounts(a.Allocated), Amounts(a.Asked), what, a.SetBy)
}

// Amounts formats a size, like "0.5 CPUs and 128 MiB".
func Amounts(s dcos.Size) string {
	if s.CPUs == resource.Whole(1) {
		return fmt.Sprintf("1 CPU and %s MiB", s.Mem)
	}
	return fmt.Sprintf("%s CPUs and %s MiB", s.CPUs, s.Mem)
}

// Span formats the length of a history, rounded down, like "5 minutes".
func Span(d time.Duration) string {
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%d days", min(d/day, Days))
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d hours", d/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d minutes", d/time.Minute)
	case d/time.Second == 1:
		return "1 second"
	}
	return fmt.Sprintf("%d seconds", d/time.Second)
}
