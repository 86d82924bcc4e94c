package pause

import (
	"strings"
	"testing"
)

func FuzzNoRequestPausesWithoutALimit(f *testing.F) {
	for _, s := range []string{`{"op":"freeze","limit":5}`, `{"op":"freeze"}`, `{"op":"freeze","limit":9000000000000}`, `{"op":1`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if r, err := ReadRequest(strings.NewReader(text)); err == nil && r.Op == OpFreeze && (r.Limit <= 0 || r.Limit > MaxLimit) {
			t.Errorf("accepted %+v", r)
		}
	})
}

func TestTaskWithoutASocketGetsNoConnection(t *testing.T) {
	t.Setenv("MESOS_SANDBOX", t.TempDir())
	if c, err := Dial(); c != nil || err != nil {
		t.Errorf("got %v, %v", c, err)
	}
}
