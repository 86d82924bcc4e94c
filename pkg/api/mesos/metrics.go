package mesos

import (
	"context"
	"maps"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// metrics holds values by Mesos' names.
type metrics map[string]float64

// tally turns the rows that the state keeps into counters, which only grow. It adds what has
// happened since the last request, so it costs nothing while nobody asks, and misses the tasks
// that were forgotten in between.
type tally struct {
	subscribers atomic.Int64

	mu       sync.Mutex
	at       dcos.Time // guarded by mu, like the rest; the time of the last state that was counted
	nodes    float64
	counters metrics
}

func (s *server) serveMetrics(w http.ResponseWriter, r *http.Request) error {
	m, err := s.metrics(r.Context())
	if err == nil {
		api.WriteJSON(w, http.StatusOK, m)
	}
	return err
}

func (s *server) getMetrics(q *request) (*masterpb.Response, error) {
	m, err := s.metrics(q.Context())
	out := &masterpb.Response_GetMetrics{}
	for _, name := range slices.Sorted(maps.Keys(m)) {
		out.Metrics = append(out.Metrics, &mesospb.Metric{Name: &name, Value: new(m[name])})
	}
	return &masterpb.Response{GetMetrics: out}, err
}

// metrics returns this master's metrics. As in Mesos only the leader has those of the cluster,
// so that a dashboard may add up all masters.
func (s *server) metrics(ctx context.Context) (metrics, error) {
	m := metrics{
		"master/elected": 0, "master/uptime_secs": s.State.Time().Sub(s.started).Seconds(),
		"master/operator_event_stream_subscribers": float64(s.tally.subscribers.Load()),
	}
	m.addSystem()
	if !s.leads() {
		return m, nil
	}
	m["master/elected"] = 1
	s.tally.add(m, s.State.Feed)
	if s.Frameworks == nil {
		return m, nil
	}
	return m, m.addCalls(ctx, s.Frameworks)
}

// add adds the counters and gauges of the present state.
func (t *tally) add(m metrics, feed state.Feed) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := feed.View()
	if t.counters == nil {
		t.counters = metrics{"master/slave_reregistrations": 0}
	}
	t.addNodes(m, v)
	t.addTasks(m, v)
	t.at = v.Time()
	maps.Copy(m, t.counters)
	m["master/frameworks_connected"], m["master/frameworks_disconnected"] = 1, 0 // marathon
	for f := range v.Frameworks() {
		if connected(f) {
			m["master/frameworks_connected"]++
		} else if !f.Removed() {
			m["master/frameworks_disconnected"]++
		}
	}
	m["master/frameworks_active"], m["master/frameworks_inactive"] = m["master/frameworks_connected"], m["master/frameworks_disconnected"]
}

func (t *tally) addNodes(m metrics, v state.View) {
	var total, used resource.Set
	var lent, borrowed dcos.Size
	var states [dcos.NodeRemoved]float64
	var nodes, joined, open float64
	for n := range v.Nodes() {
		nodes++
		states[n.State]++
		if n.CreatedAt > t.at {
			joined++
		} else if n.State == dcos.NodeActive && n.Since > t.at {
			t.counters["master/slave_reregistrations"]++
		}
		if n.Schedulable() {
			open++
		}
		if n.State != dcos.NodeLost {
			all, use := n.Total, useOf(v, n).used
			all.Ports, use.Ports = nil, nil
			total, used = total.Plus(all), used.Plus(use)
			taken := v.Slack(n.ID).Borrowed
			lent, borrowed = lent.Plus(taken).Plus(v.Lendable(n.ID)), borrowed.Plus(taken)
		}
	}
	t.counters["master/slave_registrations"] += joined
	t.counters["master/slave_removals"] += max(t.nodes+joined-nodes, 0)
	t.nodes = nodes
	m["master/slaves_connected"], m["master/slaves_disconnected"], m["master/slaves_unreachable"] = states[dcos.NodeActive], states[dcos.NodeSuspect], states[dcos.NodeLost]
	m["master/slaves_active"], m["master/slaves_inactive"] = open, nodes-open-states[dcos.NodeLost]
	m.addResources("", total, used)
	if v.BestEffortApps() == 0 { // as in Mesos without oversubscription
		lent = dcos.Size{}
	}
	m.addResources("_revocable", lent.Set(), borrowed.Set())
}

// addResources adds the totals and the use of all kinds of resource, whose names get a suffix.
func (m metrics) addResources(suffix string, total, used resource.Set) {
	all, use := resourcesOf(total), resourcesOf(used)
	for name, r := range map[string][2]float64{"cpus": {all.CPUs, use.CPUs}, "mem": {all.Mem, use.Mem}, "disk": {all.Disk, use.Disk}, "gpus": {all.GPUs, use.GPUs}} {
		name = "master/" + name + suffix
		m[name+"_total"], m[name+"_used"], m[name+"_percent"] = r[0], r[1], 0
		if r[0] > 0 {
			m[name+"_percent"] = r[1] / r[0] // a fraction, in spite of its name
		}
	}
}

func (t *tally) addTasks(m metrics, v state.View) {
	counts := map[string]float64{}
	for k := range appTasks(v, v.Tasks()) {
		// The containers of a pod have no time of their own for their end.
		if !k.state().Terminal() || k.EndedAt > t.at {
			counts[stateName(k.Task, k.state())]++
		}
	}
	for f := range v.Frameworks() {
		for k := range frameworkTasks(v, f.ID) {
			if !k.Ended() || k.Latest.At > t.at {
				counts[k.State().String()]++
			}
		}
	}
	for s := range dcos.MesosUnknown {
		if name := "master/tasks_" + strings.ToLower(strings.TrimPrefix(s.String(), "TASK_")); s.Terminal() {
			t.counters[name] += counts[s.String()]
		} else {
			m[name] = counts[s.String()]
		}
	}
}

// addCalls adds what the leader has counted of its exchanges with schedulers.
func (m metrics) addCalls(ctx context.Context, leader Frameworks) error {
	all, err := leader.Snapshot(ctx)
	if err != nil {
		return err
	}
	for t, name := range map[schedulerpb.Call_Type]string{
		schedulerpb.Call_SUBSCRIBE: "register_framework", schedulerpb.Call_TEARDOWN: "unregister_framework", schedulerpb.Call_ACCEPT: "launch_tasks",
		schedulerpb.Call_DECLINE: "decline_offers", schedulerpb.Call_REVIVE: "revive_offers", schedulerpb.Call_SUPPRESS: "suppress_offers",
		schedulerpb.Call_KILL: "kill_task", schedulerpb.Call_RECONCILE: "reconcile_tasks", schedulerpb.Call_RECONCILE_OPERATIONS: "reconcile_operations",
		schedulerpb.Call_ACKNOWLEDGE: "status_update_acknowledgement", schedulerpb.Call_ACKNOWLEDGE_OPERATION_STATUS: "operation_status_update_acknowledgement",
		schedulerpb.Call_MESSAGE: "framework_to_executor", schedulerpb.Call_REQUEST: "resource_request",
	} {
		m["master/messages_"+name] = float64(all.Totals.Calls[t])
	}
	for t, name := range map[schedulerpb.Event_Type]string{
		schedulerpb.Event_UPDATE: "status_update", schedulerpb.Event_UPDATE_OPERATION_STATUS: "operation_status_update", schedulerpb.Event_MESSAGE: "executor_to_framework",
	} {
		m["master/messages_"+name] = float64(all.Totals.Events[t])
	}
	m["master/valid_status_updates"] = m["master/messages_status_update"]
	m["master/dropped_messages"] = float64(all.Totals.LostMessages)
	var stats offer.Stats
	err = leader.Inspect(ctx, func(core *offer.Core) { stats = core.Totals() })
	m["master/outstanding_offers"], m["allocator/mesos/offer_filters/active"] = float64(stats.Outstanding), float64(stats.Filters)
	return err
}

// addSystem adds what Linux says about this machine.
func (m metrics) addSystem() {
	m["system/cpus_total"] = float64(runtime.NumCPU())
	set := func(name, text string, unit float64) {
		if value, err := strconv.ParseFloat(text, 64); err == nil {
			m["system/"+name] = value * unit
		}
	}
	load, _ := os.ReadFile("/proc/loadavg") // without these files the metrics are left out
	if words := strings.Fields(string(load)); len(words) >= 3 {
		set("load_1min", words[0], 1)
		set("load_5min", words[1], 1)
		set("load_15min", words[2], 1)
	}
	memory, _ := os.ReadFile("/proc/meminfo")
	if words := strings.Fields(string(memory)); len(words) >= 5 { // MemTotal: N kB MemFree: N kB
		set("mem_total_bytes", words[1], 1024)
		set("mem_free_bytes", words[4], 1024)
	}
}
