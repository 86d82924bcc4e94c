package health

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestAnInformationalCommandThatHangsHasNoExitCode(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	task := New([]dcos.Check{{Purpose: dcos.ForInfo, Probe: dcos.ProbeCommand, IntervalMillis: 1000}}, now, 0)
	for _, o := range []Outcome{{Code: 3}, {Why: "did not end in time"}, {OK: true}} {
		now = now.Add(time.Minute)
		task.Done(now, 0, task.Begin(now)[0].N, o)
		r, _ := task.Report(now)
		if got := r.Health.Results(); got.Checked != (o.Why == "") || int(got.Result) != o.Code {
			t.Errorf("%+v is reported as %+v", o, got)
		}
	}
}
