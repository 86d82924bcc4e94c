package sleep

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestASleepEndsWithItsTimeOrItsContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if !For(ctx, time.Second) || time.Since(began) != time.Second {
			t.Errorf("a second has failed, or taken %v", time.Since(began))
		}
		if For(ctx, time.Hour) || For(ctx, 0) || time.Since(began) != time.Minute {
			t.Errorf("the end of the context was missed after %v", time.Since(began))
		}
	})
}
