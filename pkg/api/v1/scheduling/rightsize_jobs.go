package scheduling

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

func (c sizeScope) jobs(v state.View) (all []*dcos.Job) {
	for j := range v.Jobs() {
		if state.Within(j.ID.Path(), c.id) && (c.role == "" || c.role.Covers(j.Work.Task.EffectiveRole())) {
			all = append(all, j)
		}
	}
	return all
}

// job returns the job that the scope names, or nil. An app or a group of the same id goes first.
func (c sizeScope) job(v state.View) *dcos.Job {
	if _, isApp := v.App(c.id); isApp || c.id == state.RootGroup || group.Exists(v, c.id) {
		return nil
	}
	return v.Definition(state.Target{Kind: state.KindJob, ID: c.id}).Job
}

func jobAdvice(v state.View, scope sizeScope) (all []client.JobSizeAdvice) {
	for _, j := range scope.jobs(v) {
		s := v.JobSize(j)
		a := client.JobSizeAdvice{
			Job: string(j.ID), Path: string(j.ID.Path()), Role: string(j.Work.Task.EffectiveRole()), Runs: s.Runs,
			Asked: clientSize(s.Asked), Reserved: clientSize(s.Allocated), Advised: clientSize(s.Guess),
			Mode: string(s.Mode), SetBy: s.SetBy, Fixed: size.Fixed(&j.Work.Task), Words: size.JobWords(j, &s),
		}
		if s.Runs > 0 {
			a.Used = new(clientSize(s.Used))
		}
		all = append(all, a)
	}
	return all
}

// jobSizeNotes describes what a new setting means for the jobs of a scope.
func jobSizeNotes(after state.View, scope sizeScope, mode dcos.Rightsize) (notes []string) {
	var again, once, others []string
	for _, j := range scope.jobs(after) {
		switch s := after.JobSize(j); {
		case mode == dcos.RightsizeUnset || !j.Work.Task.Sizable():
		case s.Once && mode == dcos.RightsizeAll:
			once = append(once, string(j.ID))
		case s.Mode != mode:
			others = append(others, fmt.Sprintf("%s (%s for %s)", j.ID, s.Mode, s.SetBy))
		case mode == dcos.RightsizeAll:
			again = append(again, string(j.ID))
		}
	}
	note := func(text string, jobs []string) {
		if len(jobs) > 0 {
			notes = append(notes, text+": "+english.First(5, jobs))
		}
	}
	note("a task of these jobs starts again, with its whole request, if its node runs out of memory", again)
	note("these jobs start at most once, so only their CPUs follow use, unless they get the setting themselves", once)
	note("these jobs keep a nearer setting, until --inherit removes it", others)
	return notes
}
