package scheduler_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/sim/sizetest"
)

func growingRing(count, most int, word string) dcos.ServiceConfig {
	cfg := ringConfig(count, word)
	cfg.Spec = "level: 4" + strings.Replace(ring, "    image:", "    grow: {option: count, max: '{{ .options.max }}', cpu: 80, disk: 70, after: 5m}\n    image:", 1)
	cfg.Options = fmt.Appendf(nil, `{"count":%d,"max":%d,"word":%q}`, count, most, word)
	return cfg
}

// growingWorld is a ring of three that may grow, and whose instances share its load evenly.
type growingWorld struct {
	*serviceWorld
	grower    *service.Grower
	cpu, disk int64      // of all together, in thousandths of what one has
	silent    dcos.AppID // reports nothing
}

func newGrowingWorld(t *testing.T, nodes, most int) *growingWorld {
	w := &growingWorld{serviceWorld: newServiceWorld(t, nodes), grower: service.NewGrower(scheduler.Lacks)}
	w.do(service.Install(w.store.View(), growingRing(3, most, "one"), nil))
	w.settleService()
	w.wantRunning(3)
	return w
}

func (w *growingWorld) pass(d time.Duration) {
	for until := w.now.Add(d); w.now < until; w.live(w.now.Add(10 * time.Second)) {
		all := w.status().Instances
		for _, i := range all {
			if i.App != w.silent {
				w.grower.UsesCPU(w.now, i.App, w.cpu/int64(len(all)))
				w.grower.UsesDisk(w.now, i.App, w.disk/int64(len(all)), "")
			}
		}
		for _, cmd := range w.grower.Decide(w.store.View(), w.now) {
			w.must(cmd)
		}
	}
}

func (w *growingWorld) want(instances int, words string) {
	w.t.Helper()
	w.wantRunning(instances)
	if got := strings.Join(append(w.status().Growth, w.grower.Explain(w.store.View(), ringID)...), "\n"); !strings.Contains(got, words) {
		w.t.Errorf("want %q in:\n%s", words, got)
	}
}

func TestEfficiencyAServiceGrowsOneInstanceAtATimeAndNeverShrinks(t *testing.T) {
	t.Parallel()
	w := newGrowingWorld(t, 8, 6)
	before := w.status().Instances
	w.disk = 3000
	w.pass(4 * time.Minute)
	w.want(3, "use 100% of their volumes, but not yet for 5m0s")
	w.pass(2 * time.Minute)
	w.want(4, "because its instances have used 100% of their volumes for 5m0s, which is above 70%")
	if want := []string{"cleanup@node-0", "cleanup@node-1", "cleanup@node-2"}; !slices.Equal(w.ran, want) {
		t.Errorf("the commands were %v, want those of the package for a new instance", w.ran)
	}
	w.pass(time.Hour)
	w.want(5, "use 60% of their volumes, which is not above 70%")
	w.cpu = 9000
	w.pass(time.Hour)
	w.want(6, "150% of their CPUs for 5m0s, which is above 80%, but it has its max of 6")
	w.cpu, w.disk = 0, 0
	w.pass(time.Hour)
	w.want(6, "node has 6 instances instead of 3")
	for n, i := range before {
		if now := w.status().Instances[n]; now.Task != i.Task {
			t.Errorf("%s was restarted", i.Name)
		}
	}
}

func TestAServiceDoesNotGrowOnAPeakAMissingFigureOrWithoutRoom(t *testing.T) {
	t.Parallel()
	w := newGrowingWorld(t, 4, 9)
	for range 3 {
		w.cpu = 300
		w.pass(5 * time.Minute)
		w.cpu = 3000
		w.pass(2 * time.Minute)
	}
	w.want(3, "which is not above 80%")

	w.silent = ringID + "/node-1"
	w.pass(sizetest.Pick(20*time.Minute, time.Hour))
	w.want(3, "there is no figure of node-1")

	w.silent, w.cpu = "", 9000
	w.pass(4 * time.Minute)
	w.grower = service.NewGrower(scheduler.Lacks) // a new leader
	w.pass(4 * time.Minute)
	w.want(3, "not yet for 5m0s")
	w.pass(sizetest.Pick(20*time.Minute, time.Hour))
	w.want(4, "but node-4 cannot be added: ")
}

func TestUpdatesKeepWhatAServiceHasGrownTo(t *testing.T) {
	t.Parallel()
	w := newGrowingWorld(t, 8, 6)
	w.cpu = 9000
	w.pass(time.Hour)
	for _, c := range []struct {
		cfg     dcos.ServiceConfig
		want    int
		refusal string
	}{
		{growingRing(3, 6, "two"), 6, ""},
		{growingRing(4, 9, "two"), 6, ""},
		{growingRing(4, 3, "two"), 6, "count is 4 already"},
		{growingRing(3, 0, "two"), 6, "to keep them, set its count to 6"},
		{ringConfig(3, "two"), 6, "to keep them, set its count to 6"}, // a release that cannot grow
		{growingRing(3, 5, "two"), 5, ""},
		{growingRing(3, 9, "two"), 5, ""},
		{growingRing(5, 0, "two"), 5, ""},
		{growingRing(3, 9, "two"), 3, ""},
	} {
		cmd, err := service.Configure(w.store.View(), ringID, c.cfg, nil)
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Fatalf("%s: %v, want %q", c.cfg.Options, err, c.refusal)
		}
		if err == nil {
			w.must(cmd)
		}
		w.settleService()
		w.wantRunning(c.want)
	}
}
