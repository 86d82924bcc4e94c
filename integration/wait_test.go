package integration

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"testing"
	"time"
)

// dialer is used for all connections of the tests.
var dialer = &net.Dialer{Timeout: 3 * time.Second}

// pollEvery is the time between two checks of until.
const pollEvery = 100 * time.Millisecond

// patient scales a time limit by DCOS_TEST_PATIENCE, for slow machines such as
// emulated ones.
func patient(limit time.Duration) time.Duration {
	if n, err := strconv.Atoi(os.Getenv("DCOS_TEST_PATIENCE")); err == nil && n > 0 {
		return limit * time.Duration(n)
	}
	return limit
}

// pause waits for d, or returns an error as soon as ctx is done.
func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}

// until calls check until it returns nil. After limit it returns the last error of
// check.
func until(ctx context.Context, limit time.Duration, check func() error) error {
	limit = patient(limit)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		err := check()
		if err == nil {
			return nil
		}
		if pause(ctx, pollEvery) != nil {
			return fmt.Errorf("not within %v: %w", limit, err)
		}
	}
}

// eventually fails the test if check does not return nil within limit. what states
// the expected condition.
func eventually(t *testing.T, limit time.Duration, what string, check func() error) {
	t.Helper()
	began := time.Now()
	if err := until(t.Context(), limit, check); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	t.Logf("%s after %v", what, time.Since(began).Round(time.Millisecond))
}

// throughout calls check for the duration of span and fails the test if it returns
// an error. what states the expected condition.
func throughout(t *testing.T, span time.Duration, what string, check func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), span)
	defer cancel()
	for {
		if err := check(); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		if pause(ctx, 500*time.Millisecond) != nil {
			return
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
