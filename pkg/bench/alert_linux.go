package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// alertDelay measures the time from the POST of an app that lacks a secret to the call of a webhook.
func alertDelay(ctx context.Context, b *bench) (_ []figure, err error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("open the webhook's port: %w", err)
	}
	var told atomic.Bool
	webhook := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(io.LimitReader(r.Body, 1<<20)); bytes.Contains(body, []byte("is missing")) {
			told.Store(true)
		}
	})}
	go func() { _ = webhook.Serve(l) }() // until Close
	defer webhook.Close()
	r, err := b.dev(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.end()) }()
	var seconds []float64
	for round := range b.rounds {
		b.say("alert-delay %d of %d", round+1, b.rounds)
		team := fmt.Sprint("team-", round)
		if err := r.client.AddReceiver(ctx, client.NewReceiver{Name: team, Team: team, Kind: dcos.ReceiverSlack, URL: "http://" + l.Addr().String()}); err != nil {
			return nil, fmt.Errorf("add the webhook: %w", err)
		}
		const app = `{"id":"/%s/web","cmd":"true","env":{"K":{"secret":"k"}},"secrets":{"k":{"source":"/key"}}}`
		from := time.Now()
		if _, err := r.client.CreateApp(ctx, fmt.Appendf(nil, app, team)); err != nil {
			return nil, fmt.Errorf("create an app: %w", err)
		}
		if err := await(ctx, "the alert", 2*time.Millisecond, r.children, func() (bool, error) { return told.Swap(false), nil }); err != nil {
			return nil, err
		}
		seconds = append(seconds, time.Since(from).Seconds())
	}
	return []figure{summarize("alert-delay", seconds, "includes the wait in which problems are grouped")}, nil
}
