package backoff

import (
	"testing"
	"time"
)

func TestDelaysDoubleUpToTheirLimitAndNeverOverflow(t *testing.T) {
	t.Parallel()
	s, want := New(time.Second, time.Hour), time.Second
	for n := range 200 {
		if got := s.Next(); got != want {
			t.Fatalf("delay %d is %v, want %v", n, got, want)
		}
		want = min(2*want, time.Hour)
	}
	if s.Reset(); s.Next() != time.Second || Delay(time.Second, time.Hour, -1) != time.Second {
		t.Error("the first delay is not a second")
	}
}
