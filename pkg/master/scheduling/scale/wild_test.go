package scale_test

import (
	"testing"
	"time"
)

func TestOneWildReportOfAnEdgeAddsNothingButPulsesCount(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, 32)
	l := w.put(web, "a", usual)
	pulse := func(requests float64) {
		all := w.edges
		w.edges, l.requests = all[:1], requests
		w.run(w.tick)
		w.edges, l.requests = all, 100
		w.run(3 * w.tick)
	}
	l.requests = 100
	w.run(time.Minute)
	if pulse(1e7); w.app(web).Instances != 2 {
		t.Fatalf("after one report: %+v", w.scaled)
	}
	w.run(2 * calm)
	for range 40 {
		pulse(8000)
	}
	if n := w.app(web).Instances; n < 9 {
		t.Errorf("%d instances for pulses that need 10", n)
	}
}
