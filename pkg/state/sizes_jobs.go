package state

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Runs begin inside Apply, so the rule for their sizes is here. Changing it takes a feature level.
const (
	// GuessRuns is how many runs of a job its guess rests on.
	GuessRuns = 20
	// GuessMargin is the percentage that is added to what they have used.
	GuessMargin = 10
	// guessTrusted bounds the trust in a history: a tenth of the gap to the request always stays.
	guessTrusted = 10
	guessLevel   = 5
)

// SetJobRightsize changes a job's setting for its later runs, without a new version.
type SetJobRightsize struct {
	Job       dcos.JobID     `cbor:"1,keyasint" since:"5"`
	Rightsize dcos.Rightsize `cbor:"2,keyasint,omitempty" since:"5"`
}

func (SetJobRightsize) isCommand() {}

func (x *txn) setJobRightsize(c SetJobRightsize) error {
	old, ok := View{x.t}.Job(c.Job)
	if !ok {
		return noJob(c.Job)
	}
	if err := c.Rightsize.Check(); err != nil {
		return fmt.Errorf("job %s: %w", c.Job, err)
	}
	if j := *old; j.Work.Task.Rightsize != c.Rightsize.Stored() {
		j.Work.Task.Rightsize = c.Rightsize.Stored()
		jobRows.put(x, &j)
	}
	return nil
}

// JobSize is what right-sizing makes of a job. Its amounts are for one task.
type JobSize struct {
	// Used is the most that a task of the last Runs has used. Without any, Guess is Asked.
	Asked, Used, Guess dcos.Size
	Runs               int
	// Mode and SetBy are as in RightsizeOf. Once means that the setting says all and Mode only cpu,
	// because the job's owner has not agreed that a task may start again.
	Mode  dcos.Rightsize
	SetBy string
	Once  bool
	// Allocated is what the next run gets.
	Allocated dcos.Size
}

// JobSize returns the size of a job's next run, with its reasons.
func (v View) JobSize(j *dcos.Job) JobSize {
	a, uses := &j.Work.Task, v.JobStatus(j.ID).Uses
	s := JobSize{Asked: dcos.SizeOf(a.Need), Runs: len(uses)}
	s.Used, s.Guess = guess(uses, s.Asked)
	s.Mode, s.SetBy = v.RightsizeOf(a)
	if s.Mode == dcos.RightsizeAll && a.Rightsize != dcos.RightsizeAll && !j.Work.Retry && a.Priority >= dcos.PriorityNormal {
		s.Mode, s.Once = dcos.RightsizeCPU, true
	}
	s.Allocated = dcos.SizeOf(a.Allocation(s.Mode.Allowed(s.Guess)).Need)
	return s
}

// guess returns the most that some runs have used, and what to reserve for the next. That one
// exceeds n others with a chance of 1 in n+1, and so large a share of the gap to asked stays.
func guess(uses []dcos.RunUse, asked dcos.Size) (used, size dcos.Size) {
	for _, u := range uses {
		used = used.Max(u.Used)
	}
	amount := func(used, asked, unit resource.Scalar) resource.Scalar {
		used += used * GuessMargin / 100
		used += max(asked-used, 0) / resource.Scalar(min(len(uses)+1, guessTrusted))
		return min(asked, (used+unit-1)/unit*unit)
	}
	return used, dcos.Size{CPUs: amount(used.CPUs, asked.CPUs, 1), Mem: amount(used.Mem, asked.Mem, resource.Whole(1))}
}

// sameProgram reports whether the use of one definition's tasks says something about the other's.
func sameProgram(a, b *dcos.App) bool {
	image := func(a *dcos.App) string {
		if a.Container == nil {
			return ""
		}
		return a.Container.Image
	}
	return dcos.SizeOf(a.Need) == dcos.SizeOf(b.Need) && a.Cmd == b.Cmd && slices.Equal(a.Args, b.Args) && maps.Equal(a.Env, b.Env) && image(a) == image(b) &&
		slices.EqualFunc(a.Fetch, b.Fetch, func(f, g dcos.Artifact) bool { return f.URI == g.URI }) &&
		slices.EqualFunc(a.Files, b.Files, func(f, g dcos.File) bool { return reflect.DeepEqual(f.Parts, g.Parts) })
}

// keepJobRightsize gives a definition that names no setting that of its job. old may be nil.
func (t *tables) keepJobRightsize(j, old *dcos.Job) {
	if t.level() < guessLevel {
		return
	}
	var stored dcos.Rightsize
	if old != nil {
		stored = old.Work.Task.Rightsize
	}
	j.Work.Task.Rightsize = j.Work.Task.Rightsize.Over(stored)
}

// sizeRun gives the app of a new run its job's size.
func (t *tables) sizeRun(row *AppRow) {
	if j, ok := (View{t}).Job(row.App.Run.Job); ok && t.level() >= guessLevel {
		row.Size = lessThan(View{t}.JobSize(j).Allocated, row.App.Need)
		row.App.Run.Guessed = row.Size.Mem > 0
	}
}

// StoredRemains returns as much of the Remains of a status as the state has a use for, or nil.
func (v View) StoredRemains(s *dcos.Status) *dcos.Remains {
	if s.Remains == nil {
		return nil
	}
	var r dcos.Remains
	whole := v.KeepsRemains(s)
	if whole {
		r = *s.Remains
		r.Used = dcos.Size{}
	}
	if run, ok := v.Run(s.Task.Run()); ok && run.Job != "" && s.State == dcos.TaskFinished && v.t.level() >= guessLevel {
		r.Used = s.Remains.Used
	}
	if !whole && r.Used == (dcos.Size{}) {
		return nil
	}
	return &r
}

// learnFrom enters the end of a task in the history of its job, if it has one. Tasks that fail
// may have stopped halfway, so they count only if memory was short.
//
// A task keeps its allocation for life. Only the later ones of its run get more: as much as it has
// used, or the whole request if it has outgrown its guess. So an element starts again at most once.
func (x *txn) learnFrom(k *dcos.Task, r *dcos.Remains) {
	if !x.t.ofRun(k) || x.t.level() < guessLevel {
		return
	}
	row, _ := x.t.apps.Get(string(k.App))
	asked := dcos.SizeOf(row.App.Need)
	used := asked
	switch {
	case k.Reason == dcos.ReasonOutgrown || k.Reason == dcos.ReasonMemory:
	case k.State != dcos.TaskFinished || r == nil || r.Used == (dcos.Size{}):
		return
	default:
		used = dcos.Size{CPUs: measured(r.Used.CPUs, asked.CPUs), Mem: measured(r.Used.Mem, asked.Mem)}
	}
	x.noteUse(row.App, used)
	_, least := guess(slices.Repeat([]dcos.RunUse{{Used: used}}, guessTrusted), asked)
	if size := lessThan(dcos.SizeOf(row.Allocation(row.App).Need).Max(least), row.App.Need); size != row.Size && row.Size != (dcos.Size{}) {
		next := *row
		next.Size = size
		x.setAppRow(row, &next)
	}
}

// measured returns what an agent says was used, but asked if that is unknown or more.
func measured(used, asked resource.Scalar) resource.Scalar {
	if used <= 0 {
		return asked
	}
	return min(used, asked)
}

// noteUse records what a task of a run has used, unless its job runs something else by now.
func (x *txn) noteUse(a *dcos.App, used dcos.Size) {
	j, ok := View{x.t}.Job(a.Run.Job)
	if !ok || !sameProgram(&j.Work.Task, a) {
		return
	}
	s := View{x.t}.JobStatus(j.ID)
	switch i := slices.IndexFunc(s.Uses, func(u dcos.RunUse) bool { return u.Run == a.Run.Run }); {
	case i < 0:
		s.Uses = slices.Concat(s.Uses[max(len(s.Uses)+1-GuessRuns, 0):], []dcos.RunUse{{Run: a.Run.Run, Used: used}})
	case s.Uses[i].Used.Max(used) == s.Uses[i].Used:
		return
	default:
		s.Uses = slices.Clone(s.Uses)
		s.Uses[i].Used = s.Uses[i].Used.Max(used)
	}
	jobStatusRows.put(x, &s)
}
