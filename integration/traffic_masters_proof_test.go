//go:build proof

package integration

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// Every master leads to an app behind the login, and the history of its requests outlives
// the leader that has recorded it.
func TestTrafficIsSeenFromEveryMaster(t *testing.T) {
	parallel(t)
	s := newStorefront(t, 3)
	s.deploy(t, "shop", 1, 0, s.workers...)
	s.create(t, map[string]any{
		"id": "/admin", "cmd": "exec /usr/local/bin/webapp", "cpus": 0.05, "mem": 32,
		"labels": map[string]string{"DCOS_SERVICE_NAME": "admin", "DCOS_SERVICE_PORT_INDEX": "0", "DCOS_SERVICE_SCHEME": "http"},
	})
	for _, h := range s.masters {
		eventually(t, time.Minute, h.Name()+" leads to the app", func() error {
			res, err := s.raw(t.Context(), s.http.Transport, http.MethodPost, h, "/service/admin/cart", "{}")
			if err == nil && res.Header.Get("Task") == "" {
				err = errors.New(res.Status)
			}
			return err
		})
	}
	// busy waits for a number of records with requests, and returns when the first began.
	busy := func(records int) (first time.Time) {
		t.Helper()
		eventually(t, 2*time.Minute, "requests are recorded", func() error {
			if _, err := s.post(t.Context(), "order"); err != nil {
				return err
			}
			h, err := answer(t.Context(), s.cluster, func(ctx context.Context, api *client.Client) (client.UseHistory, error) {
				return api.UseHistory(ctx, "app", "/shop", "hour")
			})
			if err != nil {
				return err
			}
			idle := func(v *float64) bool { return v == nil || *v == 0 }
			if len(slices.DeleteFunc(slices.Clone(h.Series.Requests), idle)) < records {
				return errors.New("too few records")
			}
			first, err = time.Parse(time.RFC3339, h.From)
			first = first.Add(time.Duration(h.Step*slices.IndexFunc(h.Series.Requests, func(v *float64) bool { return !idle(v) })) * time.Second)
			return err
		})
		return first
	}
	began := busy(3) // by then the others have copied the first
	dead := s.mustLeader(t)
	s.holdDown(t, dead)
	s.otherLeader(t, dead)
	if first := busy(4); !first.Equal(began) {
		t.Errorf("the new leader's history begins at %s, the old one's at %s", first, began)
	}
}
