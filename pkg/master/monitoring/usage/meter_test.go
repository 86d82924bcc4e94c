package usage

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

var shop = Route{"external", "/shop", "shop.example.com"}

// served returns a report of requests that took 20 ms each.
func served(requests, failed uint64) []table.Use {
	u := table.Use{App: "/shop", Route: shop.Address, Requests: requests, Errors: failed, Micros: requests * 20_000}
	u.Latency[4] = uint32(requests) // from 10 to 25 ms
	return []table.Use{u}
}

// reportFor lets edges report every two seconds for 16 seconds, and returns the time after.
func reportFor(m *Meter, now time.Time, use []table.Use, edges ...string) time.Time {
	for range 8 {
		now = now.Add(2 * time.Second)
		for _, e := range edges {
			m.Report(now, e, "external", use)
		}
	}
	return now
}

func TestTheRatesOfAllEdgesAddUp(t *testing.T) {
	t.Parallel()
	var m Meter
	now := reportFor(&m, start, served(100, 10), "a", "b")
	got := m.Take(now, map[string][]string{"/shop": {"a", "b"}})
	if len(got) != 1 || got[0].Key != (Key{Traffic, "/shop"}) {
		t.Fatalf("samples %v", got)
	}
	for s, want := range map[Series]float32{Requests: 100, Errors: 10, Latency: 0.02, Latency95: 0.02425, Latency99: 0.02485} {
		if !near(got[0].Point[s], want) {
			t.Errorf("series %d is %v, want %v", s, got[0].Point[s], want)
		}
	}
	if c := m.Total("/shop"); c.Requests != 1600 || c.Errors != 160 || c.Timed() != 1600 {
		t.Errorf("total %+v", c)
	}
}

func TestAMissingReportIsAGapAndNoRequestsAreZero(t *testing.T) {
	t.Parallel()
	var m Meter
	both := map[string][]string{"/shop": {"a", "b"}, "/no-edge": nil}
	now := reportFor(&m, start, nil, "a", "b")
	if got := m.Take(now, both); len(got) != 1 || got[0].Point[Requests] != 0 || got[0].Point.Known(Latency) {
		t.Errorf("idle edges give %v", got)
	}
	now = reportFor(&m, now, served(2, 0), "a")
	if got := m.Take(now, both); len(got) != 0 || m.Up(now, "b") || !m.Up(now, "a") {
		t.Errorf("with a silent edge: %v", got)
	}
	m.Report(now, "b", "external", served(5000, 0)) // of an unknown time
	now = reportFor(&m, now, served(2, 0), "a", "b")
	if got := m.Take(now, both); len(got) != 1 || !near(got[0].Point[Requests], 2) {
		t.Errorf("after its return: %v", got)
	}
}

func TestARouteKeepsAMinuteAndThenNothing(t *testing.T) {
	t.Parallel()
	var m Meter
	if _, _, known := m.Recent(start, shop); known || !m.Idle() {
		t.Error("an empty meter knows something")
	}
	now := reportFor(&m, start, served(10, 1), "a")
	if requests, failed, known := m.Recent(now, shop); requests != 80 || failed != 8 || !known {
		t.Errorf("%d requests, %d errors, known %v", requests, failed, known)
	}
	if _, _, known := m.Recent(now, Route{"internal", shop.App, shop.Address}); known {
		t.Error("a group without reports has counts")
	}
	for range 4 {
		now = reportFor(&m, now, nil, "a")
	}
	if requests, _, known := m.Recent(now, shop); requests != 0 || !known {
		t.Errorf("a minute later: %d requests, known %v", requests, known)
	}
	if m.Take(now.Add(time.Minute), nil); !m.Idle() {
		t.Errorf("without routes and edges it keeps %+v", m)
	}
}

func TestTrafficFollowsTheEndOfACopy(t *testing.T) {
	t.Parallel()
	s := New()
	s.Add(start, Key{App, "/shop"}, use(1))
	earlier := copyOf(s, time.Time{})
	s.Add(start, Key{Traffic, "/shop"}, use(7))
	whole := copyOf(s, time.Time{})
	// Earlier releases stop at the first end, and refuse kinds that they do not know.
	if !bytes.HasPrefix(whole, earlier) {
		t.Error("the first part of a copy depends on the traffic")
	}
	if n, err := merge(New(), earlier); n != 1 || err != nil {
		t.Errorf("a copy of one part: %d records, %v", n, err)
	}
	other := New()
	if n, err := merge(other, whole); n != 2 || err != nil {
		t.Errorf("a copy of two parts: %d records, %v", n, err)
	}
	if p, _ := other.Newest(Key{Traffic, "/shop"}, start); p[Requests] != 7 {
		t.Errorf("the copy has %v", p)
	}
	if _, err := merge(New(), whole[:len(whole)-8]); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("a second part without its end: %v", err)
	}
}
