package scheduler_test

import (
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	jobs "github.com/dcos-go/dcos/pkg/master/workloads/job"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAJobNeverJoinsResultsOfDifferentRounds(t *testing.T) {
	// Jobs are NAME, NAME<DEPENDENCIES or NAME@CRON. In the steps, > starts a job by hand, + and - end its
	// run, and ~ lets time pass. The job z must start after a step with ! and after no other.
	const diamond = "r,a<r,b<r,z<ab"
	for name, tt := range map[string]struct{ jobs, steps, why string }{
		"a branch fails once":         {diamond, ">r +r -a +b >r +r +a +b! >r +r +a +b!", ""},
		"it is mended by hand":        {diamond, ">r +r -a +b >a +a!", ""},
		"a long branch":               {"r,a<r,m<r,b<m,z<ab", ">r +r -a +m +b >r +r +a +m +b!", ""},
		"the fork is a dependency":    {"r,a<r,z<ra", ">r +r >r +r +a +a!", ""},
		"a new round before the fork": {"q,r<q,a<r,b<r,z<ab", ">q +q +r >q +q +a +b!", ""},
		"rounds overtake each other":  {diamond, ">r +r +a >r +r +a +b", "job b to succeed on the newest result of job r"},
		"two schedules":               {"a@0 * * * *,b@5 * * * *,z<ab", "~54m -a ~5m +b ~55m +a ~5m +b! ~55m +a ~5m -b ~55m +a ~5m +b!", ""},
		"a schedule mended by hand":   {"a@0 * * * *,b@5 * * * *,z<ab", "~54m -a ~5m +b ~50m >a +a!", ""},
		"schedules of different pace": {"a@*/20 * * * *,b@10 * * * *,z<ab", "~4m +b ~10m +a!", ""},
		"both by hand":                {"a,b,z<ab", ">a >b -a +b >a >b +a +b!", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := jobWorld(t, 8)
			w.now = dcos.TimeOf(w.now.Std().Truncate(time.Hour).Add(66 * time.Minute))
			var last *dcos.Job
			for def := range strings.SplitSeq(tt.jobs, ",") {
				last = w.putJob(dcos.JobID(def[:1]), func(j *dcos.Job) {
					if _, cron, ok := strings.Cut(def, "@"); ok {
						j.Schedules = []dcos.Schedule{{ID: "s", Cron: cron, StartingDeadlineSeconds: 60}}
					}
					_, needs, _ := strings.Cut(def, "<")
					for _, id := range needs {
						j.Dependencies = append(j.Dependencies, dcos.JobID(id))
					}
				})
			}
			for i, step := range strings.Fields(tt.steps) {
				w.roundStep(step)
				if runs := len(w.activeRuns("z")) > 0; runs != strings.HasSuffix(step, "!") {
					t.Fatalf("after step %d (%s), z runs: %v", i, step, runs)
				} else if runs {
					w.roundStep("+z")
				}
			}
			w.expectWords(jobs.Why(w.store.View(), last, w.now), tt.why)
			if lag := jobs.LagOf(w.store.View(), last); lag.Overtaken != (tt.why != "") {
				t.Errorf("%+v", lag)
			}
		})
	}
}

func (w *world) roundStep(step string) {
	w.pass(time.Second)
	switch id := dcos.JobID(step[1:2]); step[0] {
	case '~':
		d, _ := time.ParseDuration(step[1:])
		w.pass(d)
	case '>':
		w.startRun(state.StartRun{Job: id})
	default:
		w.report(w.tasks(w.activeRuns(id)[0].App)[0], map[byte]dcos.TaskState{'+': dcos.TaskFinished, '-': dcos.TaskFailed}[step[0]])
		w.rest()
	}
}
