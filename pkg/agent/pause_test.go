package agent

import "testing"

func TestBorrowerSeesEveryChangeOfTheHolder(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.runBorrowing("c._app.1", 3, "v")
	want := func(h Holder) {
		t.Helper()
		if got := x.core.HolderFor("c._app.1"); got != h {
			t.Errorf("holder %+v, want %+v", got, h)
		}
	}
	x.runHolding("other._app.1", 4, "w")
	want(Holder{})
	x.runHolding("i._app.1", 5, "v")
	want(Holder{Task: "i._app.1", Process: "i._app.1", Starts: 1})
	x.do(Exited{Task: "i._app.1"})
	want(Holder{Unsettled: true, Starts: 1})
	x.do(Cleaned{Task: "i._app.1"})
	want(Holder{Starts: 1})
}
