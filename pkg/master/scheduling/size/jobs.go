package size

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
)

// JobWords explain the size of a job in sentences: the reservation, the use, and the advice.
func JobWords(j *dcos.Job, s *state.JobSize) []string {
	var out []string
	switch id, fixed := j.ID.Path(), Fixed(&j.Work.Task); {
	case fixed != "":
		out = append(out, "the job gets advice only: "+fixed)
	case s.SetBy == "":
		out = append(out, fmt.Sprintf("a task reserves the %s that it asks for; `dcos rightsize %s --apply` lets that follow earlier runs", Amounts(s.Asked), id))
	case s.Mode == dcos.RightsizeOff:
		out = append(out, fmt.Sprintf("a task reserves the %s that it asks for: right-sizing is off for %s", Amounts(s.Asked), s.SetBy))
	default:
		out = append(out, fmt.Sprintf("a task of the next run reserves %s, and can still use the %s that it asks for, as set for %s", Amounts(s.Allocated), Amounts(s.Asked), s.SetBy))
	}
	switch {
	case s.Once:
		out = append(out, fmt.Sprintf("memory is reserved as asked, because a task of this job starts at most once; if it is safe to repeat: dcos rightsize %s --apply", j.ID.Path()))
	case s.Mode == dcos.RightsizeAll:
		out = append(out, "if its node runs out of memory, a task starts again with its whole request, which counts as no failure")
	}
	if s.Runs == 0 {
		return append(out, "there is no advice yet: no run of what the job runs now has been measured")
	}
	return append(out, fmt.Sprintf("in %s a task used at most %s; the advice is %s", english.Count(s.Runs, "run"), Amounts(s.Used), Amounts(s.Guess)))
}

// WhyJob returns JobWords for a job that has a setting.
func WhyJob(v state.View, j *dcos.Job) []string {
	if s := v.JobSize(j); s.SetBy != "" {
		return JobWords(j, &s)
	}
	return nil
}

// WhyRun says what the tasks of a run under way reserve, if that is less than they ask for.
func WhyRun(v state.View, r *dcos.Run) []string {
	row, ok := v.App(r.App)
	switch {
	case !ok:
	case row.Size != dcos.Size{}:
		return []string{fmt.Sprintf("a task reserves %s, as guessed from earlier runs, and can still use the %s that it asks for",
			Amounts(dcos.SizeOf(row.Allocation(row.App).Need)), Amounts(dcos.SizeOf(row.App.Need)))}
	case row.App.Run.Guessed:
		return []string{"the guess from earlier runs was too small, so further tasks reserve all that they ask for"}
	}
	return nil
}
