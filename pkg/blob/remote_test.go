package blob

import (
	"context"
	"errors"
	"net"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"
)

func TestASessionMakesItsCallsOverOneConnectionAndClosesIt(t *testing.T) {
	server := httptest.NewServer(Answer(func(_ context.Context, n int) (int, error) {
		if n%3 == 0 {
			return 0, errors.New("refused")
		}
		return 2 * n, nil
	}))
	defer server.Close()
	before := goleak.IgnoreCurrent()
	var dials atomic.Int32
	s := Remote(func(ctx context.Context) (net.Conn, error) {
		dials.Add(1)
		return new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
	}).Session(1)
	for n := range 10 {
		var got int
		if err := s.Call(t.Context(), "/", n, &got); (err != nil) != (n%3 == 0) || err == nil && got != 2*n {
			t.Errorf("%d: got %d, %v", n, got, err)
		}
	}
	if n := dials.Load(); n != 1 {
		t.Errorf("it has made %d connections", n)
	}
	s.Close()
	goleak.VerifyNone(t, before)
}
