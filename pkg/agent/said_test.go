package agent

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestOnlyAPodThatAsksForItHasItsLastLineInTheMessage(t *testing.T) {
	t.Parallel()
	for explains, want := range map[bool]string{true: ": no such bucket", false: ""} {
		l := podLaunch("save")
		l.Explains = explains
		x, exit := newPodTrace(t, l), dcos.Exit{Code: 1}
		delete(x.runs, "save")
		x.do(Exited{Task: of("save"), Exit: exit, Said: "no such bucket"})
		x.answer()
		if got, want := x.wantState(dcos.TaskFailed).Message, "container save: "+exit.String()+want; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
