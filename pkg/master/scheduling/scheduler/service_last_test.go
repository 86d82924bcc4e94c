package scheduler_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
)

func TestAnInstanceThatAsksForItIsStoppedLast(t *testing.T) {
	t.Parallel()
	for _, parallel := range []string{"parallel: true", "parallel: false"} {
		for want, last := range map[string][]uint32{"0120": {0}, "012": {2}, "01201": {0, 1, 2}} {
			config := func(word string) dcos.ServiceConfig {
				c := laterRing(3, word, "may-stop: safe", parallel)
				c.Spec = strings.Replace(c.Spec, "level: 4", "level: 5", 1)
				return c
			}
			w := newServiceWorld(t, 3)
			w.do(service.Install(w.store.View(), config("one"), nil))
			w.settleService()
			before := w.tasksOfRing()
			w.last = last
			w.do(service.Configure(w.store.View(), ringID, config("two"), nil))
			w.live(w.now + 5*60_000)
			w.wantRunning(3)
			stays := slices.ContainsFunc(w.tasksOfRing(), func(id dcos.TaskID) bool { return slices.Contains(before, id) })
			if asked := strings.ReplaceAll(strings.Join(w.ran, ""), "safe@node-", ""); asked != want || w.most != 1 || stays {
				t.Errorf("%s, %v last: asked %s, want %s; %d down at a time; one stays: %t", parallel, last, asked, want, w.most, stays)
			}
		}
	}
}
