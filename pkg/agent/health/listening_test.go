package health

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestATaskIsReadyWhenAllItsPortsListenOrHaveHadTheirTime(t *testing.T) {
	optional := dcos.Check{Purpose: dcos.ForReadiness, Probe: dcos.ProbeTCP, Port: 1, IntervalMillis: 200, GraceMillis: 60_000}
	required := optional
	required.GraceMillis = 0
	for want, silent := range map[time.Duration]dcos.Check{time.Minute: optional, 2 * time.Minute: required} {
		k, now := New([]dcos.Check{silent, required}, begun, 0), begun
		for k.health().NotReady() && now.Sub(begun) < 2*time.Minute {
			if k.health().Results().Ready {
				t.Fatal("ready while a port is awaited")
			}
			now, _ = step(k, func(r Run) Outcome { return Outcome{OK: r.Index == 1} })
			k.Report(now)
		}
		if got := now.Sub(begun); got != want {
			t.Errorf("grace %d: waited %v, want %v", silent.GraceMillis, got, want)
		}
	}
}

func TestAnIdlePortIsNotAwaitedLongOnceAnAlternativeListens(t *testing.T) {
	for name, want := range map[string]time.Duration{"": time.Minute, "published": alternativeGrace} {
		c := dcos.Check{Purpose: dcos.ForReadiness, Probe: dcos.ProbeTCP, Port: 1, IntervalMillis: 200, GraceMillis: 60_000, Name: name}
		k, now := New([]dcos.Check{c, c}, begun, 0), begun
		for k.health().NotReady() && now.Sub(begun) < 2*time.Minute {
			now, _ = step(k, func(r Run) Outcome { return Outcome{OK: r.Index == 1} })
			k.Report(now)
		}
		if got := now.Sub(begun); got != want {
			t.Errorf("%q: waited %v, want %v", name, got, want)
		}
	}
}
