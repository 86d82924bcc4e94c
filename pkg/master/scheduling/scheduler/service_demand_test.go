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
)

const demanding = `
level: 5
pods:
  head: {image: i, mem: 100, ports: {demand: 31500}, env: {WORD: "{{ .options.head }}"}}
  worker: {image: i, mem: 300, on-demand: "{{ .options.max }}", env: {WORD: "{{ .options.worker }}"}}
  large: {image: i, mem: 5000, on-demand: 1}
`

func demandingConfig(most int, head, worker string) dcos.ServiceConfig {
	return dcos.ServiceConfig{
		Service: ringID, Package: "ring", Version: "1", Spec: demanding, Options: fmt.Appendf(nil, `{"max":%d,"head":%q,"worker":%q}`, most, head, worker),
	}
}

type demandWorld struct {
	*serviceWorld
	grower *service.Grower
}

func newDemandWorld(t *testing.T) *demandWorld {
	w := &demandWorld{newServiceWorld(t, 2), service.NewGrower(scheduler.Lacks)}
	w.do(service.Install(w.store.View(), demandingConfig(3, "one", "one"), nil))
	w.settleService()
	return w
}

// answer has the head answer for a minute. It returns the tasks by the names of their instances.
func (w *demandWorld) answer(text, why string) map[string]dcos.TaskID {
	for range 6 {
		w.grower.Asks(w.now, ringID+"/head-0", w.tasks()["head-0"], text, why)
		for _, cmd := range w.grower.Decide(w.store.View(), w.now) {
			w.must(cmd)
		}
		w.live(w.now.Add(10 * time.Second))
	}
	return w.tasks()
}

func (w *demandWorld) tasks() map[string]dcos.TaskID {
	all := map[string]dcos.TaskID{}
	for _, i := range w.status().Instances {
		all[i.Name] = i.Task
	}
	return all
}

func (w *demandWorld) want(names, words string) {
	w.t.Helper()
	s := w.status()
	var got []string
	for _, i := range s.Instances {
		got = append(got, i.Name)
	}
	unplaced := func(i service.InstanceStatus) bool { return !i.Ready && i.Name != "large-0" } // workers share the two nodes
	notes := strings.Join(w.grower.Explain(w.store.View(), ringID), "\n")
	if s.State != "running" || slices.ContainsFunc(s.Instances, unplaced) || s.Wanted != len(got) || strings.Join(got, " ") != names || !strings.Contains(notes, words) {
		w.t.Fatalf("want %s running and %q, got:\n%+v\n%s", names, words, s, notes)
	}
}

func TestAServiceHasTheInstancesThatItAsksFor(t *testing.T) {
	t.Parallel()
	w := newDemandWorld(t)
	w.answer("", "")
	w.want("head-0", "head-0 asks for 0 instances of worker")
	before := w.answer("worker-7 worker-2 worker-7\nworker-4 worker-9", "")
	w.want("head-0 worker-2 worker-4 worker-7", "asks for 4 instances of worker, but the options allow 3")
	after := w.answer("worker-7", "")
	w.want("head-0 worker-7", "asks for 1 instance of worker")
	if after["worker-7"] != before["worker-7"] {
		t.Error("the instance that stays was restarted")
	}

	w.answer("", "status 500")
	w.want("head-0 worker-7", "worker keeps its instances, because head-0 does not say which it wants: status 500")
	for _, text := range []string{"<html>", "head-1", "worker-01", "worker-1 other-1"} {
		w.answer(text, "")
		w.want("head-0 worker-7", "not a list of names")
	}
	w.grower = service.NewGrower(scheduler.Lacks) // a new leader
	if cmds := w.grower.Decide(w.store.View(), w.now); len(cmds) > 0 {
		t.Errorf("without an answer: %+v", cmds)
	}

	w.do(service.Uninstall(w.store.View(), ringID, false))
	w.grower.Asks(w.now, ringID+"/head-0", after["head-0"], "worker-1", "")
	if cmds := w.grower.Decide(w.store.View(), w.now); len(cmds) > 0 {
		t.Errorf("while it is uninstalled: %+v", cmds)
	}
	w.settleService()
	for row := range w.store.View().Members(ringID) {
		t.Errorf("%s is left", row.App.ID)
	}
}

func TestInstancesOnDemandFollowAnUpdateAndHoldNoneUp(t *testing.T) {
	t.Parallel()
	const text = "worker-0 worker-1 large-0" // no node has room for the last
	w := newDemandWorld(t)
	before := w.answer(text, "")
	for _, c := range []struct {
		cfg       dcos.ServiceConfig
		restarted string
	}{
		{demandingConfig(5, "one", "one"), ""},
		{demandingConfig(5, "two", "one"), "head-0"},
		{demandingConfig(5, "two", "two"), "worker-0 worker-1"},
	} {
		w.do(service.Configure(w.store.View(), ringID, c.cfg, nil))
		after := w.answer(text, "")
		w.want("head-0 large-0 worker-0 worker-1", "")
		for name, task := range after {
			if (task != before[name]) != strings.Contains(c.restarted, name) {
				t.Errorf("%s: %s had %s and has %s, want restarts of %q", c.cfg.Options, name, before[name], task, c.restarted)
			}
		}
		before = after
	}
	w.do(service.Configure(w.store.View(), ringID, demandingConfig(0, "two", "two"), nil))
	w.answer(text, "")
	w.want("head-0 large-0", "the options allow 0")
}
