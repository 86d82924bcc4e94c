package integration

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// scaledShop defines testdata/webapp at shop.test with a rule for scaling.
func (s *storefront) scaledShop(t *testing.T, rule map[string]any) {
	t.Helper()
	s.create(t, map[string]any{
		"id": "/shop", "cmd": "exec /usr/local/bin/webapp", "instances": rule["min"], "cpus": 0.05, "mem": 32, "autoscale": rule,
		"resourceLimits": map[string]any{"cpus": "unlimited"}, "routes": []map[string]any{{"host": "shop.test", "redirect": false}},
	})
}

func (s *storefront) get(t *testing.T, url string) (status int, err error) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	res, err := s.web.Do(req)
	if err != nil {
		return 0, err
	}
	return res.StatusCode, res.Body.Close()
}

// routed waits until the edge has a route for a host. Asking with a path that it refuses wakes nothing.
func (s *storefront) routed(t *testing.T, host string) {
	t.Helper()
	eventually(t, time.Minute, "the edge has the route", func() error {
		status, err := s.get(t, "http://"+host+"/../")
		if err == nil && status != http.StatusBadRequest {
			err = fmt.Errorf("status %d", status)
		}
		return err
	})
}

// has waits until an app has from least to most tasks, all of them running.
func (s *storefront) has(t *testing.T, app string, least, most int) {
	t.Helper()
	eventually(t, 2*time.Minute, fmt.Sprintf("%s has %d to %d instances", app, least, most), func() error {
		live, err := s.live(t.Context(), app)
		for _, k := range live {
			if k.State != "running" {
				return fmt.Errorf("%s is %s", k.ID, k.State)
			}
		}
		if err == nil && (len(live) < least || len(live) > most) {
			err = fmt.Errorf("it has %d", len(live))
		}
		return err
	})
}

// tide is a load whose clients do not wait for each other, so its rate does not depend on the app.
type tide struct {
	perSecond atomic.Int64
	clients   sync.WaitGroup
	steadyLoad
}

// mostClients bounds the requests of a tide that are under way.
const mostClients = 500

func (s *storefront) tide(t *testing.T, perSecond int64) *tide {
	t.Helper()
	l := &tide{steadyLoad: steadyLoad{tasks: map[string]bool{}}}
	l.perSecond.Store(perSecond)
	t.Cleanup(l.clients.Wait)
	room := make(chan struct{}, mostClients)
	l.clients.Go(func() { // until the rate is 0 or the test ends
		for next, rate := time.Now(), perSecond; rate > 0 && pause(t.Context(), time.Until(next)) == nil; rate = l.perSecond.Load() {
			next = next.Add(time.Second / time.Duration(rate))
			room <- struct{}{}
			l.clients.Go(func() {
				defer func() { <-room }()
				l.note(s.post(t.Context(), "an order"))
			})
		}
	})
	return l
}

// ebb ends the load, and fails the test if any of its requests has failed.
func (l *tide) ebb(t *testing.T) {
	t.Helper()
	l.perSecond.Store(0)
	if l.clients.Wait(); len(l.failures) > 0 {
		t.Fatalf("requests have failed, besides %d that were answered:\n%s", l.answered, strings.Join(l.failures, "\n"))
	}
}

func TestEfficiencyLoadTakesAnAppFromNoInstanceToTenAndBack(t *testing.T) {
	parallel(t)
	s := newStorefront(t, 1)
	s.scaledShop(t, map[string]any{"min": 0, "max": 10, "requests": 4, "calmSeconds": 2})
	s.routed(t, "shop.test")
	s.has(t, "/shop", 0, 0)

	load := s.tide(t, 60)
	eventually(t, 2*time.Minute, "ten instances have answered", func() error {
		load.mu.Lock()
		defer load.mu.Unlock()
		if len(load.tasks) < 10 && len(load.failures) == 0 {
			return fmt.Errorf("%d have", len(load.tasks))
		}
		return nil
	})
	s.has(t, "/shop", 10, 10)
	load.perSecond.Store(10)
	s.has(t, "/shop", 1, 4) // they stop while requests go on
	load.ebb(t)
	s.has(t, "/shop", 0, 0)

	if _, err := s.post(t.Context(), "one more"); err != nil {
		t.Errorf("the app does not wake up again: %v", err)
	}
}
