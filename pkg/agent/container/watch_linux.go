package container

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/guard"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/counters"
)

const (
	memoryPressure = "/proc/pressure/memory"
	// rateOver is the shortest time over which CPU use is averaged.
	rateOver = time.Second
	// satedBelow is the wait for CPUs, in hundredths of a percent, up to which tasks have
	// what they want.
	satedBelow = 2000
)

// Watch reads what a node's guaranteed and best-effort tasks use, each kind as a whole.
// The cost of that does not grow with the number of tasks. It has one user.
type Watch struct {
	reader // for the files of tasks
	files  counters.Files
	r      *Runtime
	meter  *Meter // nil if tasks are not measured
	// The agent's control group and those in it that hold no guaranteed tasks.
	all, shims, idle watched
	root             string // the memory controller's topmost group
	// ownKills counts the OOM kills of tasks that are to blame for them, which is costly to find out.
	// guessKills does so for tasks with a guess.
	ownKills, guessKills map[dcos.TaskID]int64
	// Of the last call of Rank that has done something:
	ranks    []guard.Rank
	rankedAt time.Time
	scores   map[dcos.TaskID]scored

	at                     time.Time // when the counters below were read
	gone                   int       // as in idleGroup
	allCPU, idleCPU        int64     // nanoseconds, without the shims'
	guaranteed, bestEffort int64     // thousandths of a core
}

// watched has the directories of a control group.
type watched struct{ cpu, memory, pressure string }

// NewWatch returns a Watch. Without a meter, as for plain processes, it reads only the
// machine's memory.
func (r *Runtime) NewWatch(meter *Meter) *Watch {
	w := &Watch{reader: newReader(), r: r}
	m, err := r.idleManager()
	if err != nil || !r.caps.Memory {
		return w
	}
	w.meter = meter
	w.idle = watched{r.dirOf(m, "cpuacct"), r.dirOf(m, "memory"), m.Path("")}
	w.all = watched{cpu: filepath.Dir(w.idle.cpu), memory: filepath.Dir(w.idle.memory)}
	w.shims = watched{cpu: filepath.Join(w.all.cpu, shimsName), memory: filepath.Join(w.all.memory, shimsName)}
	w.root = strings.TrimSuffix(w.idle.memory, r.groupPath(idleName))
	return w
}

// Look puts reins on the best-effort tasks and takes a reading, with weigh also of each of
// these tasks. An error is about the reins only.
func (w *Watch) Look(reins guard.Reins, weigh bool) (guard.Reading, error) {
	out := guard.Reading{Measured: w.meter != nil}
	if !out.Measured {
		out.Machine = w.machine()
		return out, nil
	}
	err := w.r.Rein(reins)
	w.rates(w.meter.now())
	// Best-effort tasks are read before and after the whole, so that their growth or end
	// in between does not look like that of guaranteed tasks.
	idle := w.held(w.idle.memory)
	all := w.held(w.all.memory)
	if idle > 0 {
		idle = max(idle, w.held(w.idle.memory))
	}
	out.Guaranteed = guard.Amount{CPU: w.guaranteed, Mem: max(0, all-idle-w.held(w.shims.memory)) + w.r.packed(w.all.memory)}
	out.BestEffort = guard.Amount{CPU: w.bestEffort, Mem: idle}
	out.Working, out.Machine = w.meter.working.Load(), w.machine()
	if text := w.files.Read(w.idle.pressure + "/cpu.pressure"); text != nil {
		out.Sated = pressure(text) < satedBelow
	}
	out.Outgrown = w.outgrown()
	if weigh {
		out.Tasks = w.tasks()
	}
	return out, err
}

// rates updates the CPU use of both kinds of task.
func (w *Watch) rates(now time.Time) {
	since := now.Sub(w.at)
	if since < rateOver {
		return
	}
	g := &w.r.idlers
	g.mu.Lock()
	idle, gone := w.cpuTime(w.idle.cpu), g.gone
	all := w.cpuTime(w.all.cpu) - w.cpuTime(w.shims.cpu)
	g.mu.Unlock()
	if !w.at.IsZero() && gone == w.gone { // the whole keeps the time of a removed group
		w.bestEffort = max(0, (idle-w.idleCPU)*1000/int64(since))
		w.guaranteed = max(0, (all-w.allCPU)*1000/int64(since)-w.bestEffort)
	}
	w.at, w.gone, w.allCPU, w.idleCPU = now, gone, all, idle
}

func (w *Watch) cpuTime(dir string) int64 {
	if w.r.caps.CgroupVersion == 2 {
		return field(w.files.Read(dir+"/cpu.stat"), "usage_usec ") * 1000
	}
	return number(w.files.Read(dir + "/cpuacct.usage"))
}

// held returns the memory of a group that the kernel cannot drop, or 0 if there is no such group.
func (w *Watch) held(dir string) int64 {
	return w.heldIn(w.files.Read(dir + "/memory.stat"))
}

func (w *Watch) heldIn(stat []byte) int64 {
	names := w.r.memoryNames()
	return field(stat, names.anonymous) + field(stat, names.shared)
}

// machine reads the machine's memory, or that of the container that the agent runs in if
// that is scarcer.
func (w *Watch) machine() guard.Machine {
	text := w.files.Read("/proc/meminfo")
	kib := func(name string) int64 {
		_, rest, _ := bytes.Cut(text, []byte(name))
		value, _, _ := bytes.Cut(rest, []byte("kB"))
		return number(value) << 10
	}
	m := guard.Machine{Total: kib("MemTotal:"), Available: kib("MemAvailable:"), Free: kib("MemFree:")}
	m.Stall = int64(average(w.files.Read(memoryPressure), "full") / 100)
	if w.root == "" {
		return m
	}
	names := w.r.memoryNames()
	if limit := number(w.files.Read(w.root + "/" + names.limit)); limit > 0 && limit < m.Total {
		m.Total = limit
		m.Available = max(0, min(m.Available, limit-w.held(w.root)))
		m.Free = max(0, min(m.Free, limit-number(w.files.Read(w.root+"/"+names.usage))))
	}
	return m
}

// tasks reads every best-effort task.
func (w *Watch) tasks() map[dcos.TaskID]guard.Held {
	entries, _ := os.ReadDir(w.idle.memory) // there may be none
	out, ownKills := make(map[dcos.TaskID]guard.Held), make(map[dcos.TaskID]int64)
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		rec, err := w.r.record(filepath.Join(w.r.dir, e.Name()))
		if err != nil {
			continue // it was just removed
		}
		dir := filepath.Join(w.idle.memory, e.Name())
		held := guard.Held{Mem: w.heldIn(w.read(dir + "/memory.stat"))}
		if kills, groups := w.r.oomKills(dir, rec.Kind == dcos.KindPod); kills > 0 {
			if held.Crowded = kills != w.ownKills[rec.Task] && !w.r.blamed(groups); !held.Crowded {
				ownKills[rec.Task] = kills
			}
		}
		out[rec.Task] = held
	}
	w.ownKills = ownKills
	return out
}
