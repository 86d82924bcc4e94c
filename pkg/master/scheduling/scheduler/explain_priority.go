package scheduler

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
)

// holdClaims explains the waiting tasks of a group for which room is kept, and returns the group
// without them. The words are about the first one.
func (e *explainer) holdClaims(g waitingGroup) waitingGroup {
	h := Hold{Cause: CauseDisplacing}
	g.tasks = slices.DeleteFunc(slices.Clone(g.tasks), func(id dcos.TaskID) bool {
		k, _ := e.view.Task(id)
		c := k.Claim()
		if c == nil {
			return false
		}
		if h.add(id); h.Words == "" {
			h.Words = fmt.Sprintf("room is kept for them on %s", e.host(c.Node))
			if leaving := slices.DeleteFunc(slices.Collect(e.view.TasksOn(c.Node)), func(k *dcos.Task) bool { return !state.Vacating(k) }); len(leaving) > 0 {
				h.Words += fmt.Sprintf("; they start after the end of %s, within their grace period", victimWords(e.view, leaving))
			}
		}
		return true
	})
	if h.Count > 0 {
		e.why.Holds = append(e.why.Holds, h)
	}
	return g
}

// holdSiege explains tasks that fit nowhere if others are about to give way to them, and reports
// whether that is so.
func (e *explainer) holdSiege(h *Hold, w *waiting, g waitingGroup) bool {
	if lowest, _ := e.view.PriorityRange(); e.row.App.Priority <= lowest || len(unclaimed(e.view, e.row, g, e.now)) == 0 {
		return false
	}
	s := newSiege(e.view, e.nodes(), sharesAfterClaims(e.view), e.row, w, g)
	if s == nil {
		return false
	}
	c := s.best()
	if c == nil || s.gang { // one member's room says nothing of the others
		return false
	}
	h.Cause, h.Placement, h.Words = CauseDisplacing, nil, fmt.Sprintf("they are about to get the room of tasks that are stopping on %s", e.host(c.node.ID))
	if len(c.victims) > 0 {
		h.Words = fmt.Sprintf("they are about to displace %s on %s", victimWords(e.view, c.victims), e.host(c.node.ID))
	}
	return true
}

// vainSiege continues the sentence about tasks that fit nowhere, if their priority suggests otherwise.
func (e *explainer) vainSiege() string {
	if p := e.row.App.Priority; p > dcos.PriorityNormal {
		return fmt.Sprintf(", even if all that may give way to its priority %s did", p)
	}
	return ""
}

// maxVictimsNamed is how many apps a sentence about victims names.
const maxVictimsNamed = 5

// victimWords counts tasks by app: "2 tasks of /batch (priority low) and 1 task of /web (priority normal)".
func victimWords(v state.View, tasks []*dcos.Task) string {
	var first []*dcos.Task
	counts := map[dcos.AppID]int{}
	for _, k := range tasks {
		if counts[k.App]++; counts[k.App] == 1 {
			first = append(first, k)
		}
	}
	var parts []string
	rest := len(tasks)
	for _, k := range first[:min(len(first), maxVictimsNamed)] {
		parts = append(parts, fmt.Sprintf("%s of %s (priority %s)", english.Count(counts[k.App], "task"), v.Name(k.App), v.PriorityOf(k)))
		rest -= counts[k.App]
	}
	if rest > 0 {
		parts = append(parts, english.Count(rest, "other task"))
	}
	last := len(parts) - 1
	if last == 0 {
		return parts[0]
	}
	return strings.Join(parts[:last], ", ") + " and " + parts[last]
}

// addYielding adds a task that was told to give way. The words are about the first one.
func (e *explainer) addYielding(t *dcos.Task) {
	h := &e.yielding
	if h.add(t.ID); h.Count == 1 {
		h.Cause, h.Words = CauseDisplaced, fmt.Sprintf("%s, on %s; they end within their grace period, and start again where there is room", t.Message, e.host(t.Node))
	}
}

// yieldedFor is for how long after an eviction or a displacement an app that runs as wanted mentions it.
const yieldedFor = dcos.Time(3600_000)

// lastYield returns a sentence about the newest task that was evicted or displaced, or "".
func (e *explainer) lastYield() string {
	var last *dcos.Task
	for _, k := range slices.Concat(slices.Collect(e.view.Irregular(e.row.App.ID)), slices.Collect(e.view.EndedTasksOf(e.row.App.ID))) {
		if k.Preempted() && k.Node != "" && (last == nil || k.EndedAt > last.EndedAt) {
			last = k
		}
	}
	if last == nil || e.why.Waiting == 0 && last.EndedAt+yieldedFor < e.now {
		return ""
	}
	return fmt.Sprintf("a task gave way on %s at %s, which counts as no failure: %s", e.host(last.Node), last.EndedAt, last.Message)
}
