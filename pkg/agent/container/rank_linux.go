package container

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/opencontainers/cgroups"

	"github.com/dcos-go/dcos/pkg/agent/guard"
	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// rankEvery is how often tasks are read again for the same ranks.
const rankEvery = time.Second

// scored are the processes of a task that have been given an oom_score_adj.
type scored struct {
	score int64
	pids  []int // sorted
}

// Rank sets the order in which the kernel kills guaranteed tasks. Those that only the last call has
// named get their usual place again. New processes inherit the order, and it outlasts the agent.
func (w *Watch) Rank(all []guard.Rank) {
	if w.all.memory == "" || slices.Equal(all, w.ranks) && (len(all) == 0 || time.Since(w.rankedAt) < rankEvery) {
		return
	}
	w.ranks, w.rankedAt = all, time.Now()
	machine := w.machine().Total
	if limit, ok := readNumber(filepath.Join(w.all.memory, w.r.memoryNames().limit)); ok {
		machine = min(machine, limit)
	}
	dirOf := func(id dcos.TaskID) string { return filepath.Join(w.all.memory, sandbox.RelPath(id)) }
	before := w.scores
	w.scores = make(map[dcos.TaskID]scored, len(all))
	for _, r := range all {
		dir := dirOf(r.Task)
		w.scores[r.Task] = before[r.Task].set(dir, r.Score(w.heldIn(w.read(dir+"/memory.stat")), machine))
		delete(before, r.Task)
	}
	for id, s := range before {
		s.set(dirOf(id), 0)
	}
}

// set gives a score to the processes of a control group that lack it. The next call tries those
// again that have failed.
func (s scored) set(dir string, score int64) scored {
	pids, _ := cgroups.GetAllPids(dir) // the task may have ended
	slices.Sort(pids)
	return scored{score, slices.DeleteFunc(pids, func(pid int) bool {
		if _, done := slices.BinarySearch(s.pids, pid); done && s.score == score {
			return false
		}
		file := fmt.Sprintf("/proc/%d/oom_score_adj", pid)
		has, ok := readNumber(file) // below 0 for a helper of the agent
		return !ok || has < 0 || os.WriteFile(file, strconv.AppendInt(nil, score, 10), 0) != nil
	})}
}
