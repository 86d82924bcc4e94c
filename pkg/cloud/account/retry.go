package account

import (
	"context"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"
)

type retryKey struct{}

// WithRetryAfter returns a context for requests of a Client. The function returns how long the last
// refusal with a Retry-After has asked to wait, or 0. Vendors' libraries need not pass that on.
func WithRetryAfter(ctx context.Context) (context.Context, func() time.Duration) {
	asked := new(atomic.Int64)
	return context.WithValue(ctx, retryKey{}, asked), func() time.Duration { return time.Duration(asked.Load()) }
}

// noteRetryAfter ignores a success, where the header says when to ask for the outcome.
func noteRetryAfter(ctx context.Context, answer *http.Response) {
	asked, ok := ctx.Value(retryKey{}).(*atomic.Int64)
	if !ok || answer.StatusCode < http.StatusBadRequest {
		return
	}
	text := answer.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		asked.Store(int64(seconds) * int64(time.Second))
	} else if at, err := http.ParseTime(text); err == nil {
		asked.Store(int64(max(time.Until(at), 0)))
	}
}
