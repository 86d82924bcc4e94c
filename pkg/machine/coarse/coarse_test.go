package coarse

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitsEndAtTheNearestTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer origin.Store(nil)
		const ms = time.Millisecond
		if got := Round(1300 * ms); got != 1300*ms {
			t.Errorf("without a pulse, 1.3 s become %v", got)
		}
		Begin()
		for _, tt := range []struct{ work, wait, want time.Duration }{
			{0, 1000 * ms, 1000 * ms},
			{3 * ms, 1000 * ms, 997 * ms},
			{999 * ms, 1000 * ms, 1001 * ms},
			{365*24*time.Hour + 400*ms, 5000 * ms, 4600 * ms},
			{3 * ms, 100 * ms, 100 * ms},
		} {
			from := <-time.After(tt.work)
			if got := (<-After(tt.wait)).Sub(from); got != tt.want {
				t.Errorf("%+v: waited %v", tt, got)
			}
		}
	})
}
