package container

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/opencontainers/cgroups"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Sample is a task's resource usage at one time.
type Sample struct {
	At       time.Time
	CPUMilli int64 // thousandths of a core, averaged since the previous sample
	MemBytes int64 // without cache that can be dropped
	Pids     int64
	// Share of the last ten seconds, in hundredths of a percent, during which at
	// least one process of the task waited for CPU, memory or disk.
	WaitCPU, WaitMem, WaitIO int64
}

// Usage is what is known about a task's resource usage.
type Usage struct {
	Task   dcos.TaskID
	Window []Sample // oldest first; the last is the newest
	// Counters since the task started, and its limits; 0 means none.
	CPUTime, Throttled   time.Duration
	MemPeak, MemCache    int64
	MemLimit, CPULimit   int64 // bytes; thousandths of a core
	OOMKills, PidsLimit  int64
	CPUShare, MemReserve int64 // guaranteed: thousandths of a core; bytes
}

const (
	// All tasks are sampled every sampleEvery; the last window samples of each,
	// ten minutes' worth, are kept.
	sampleEvery = 5 * time.Second
	window      = 120
	// Pressure and droppable cache are read in every fullEvery-th sample only:
	// reading them costs more than everything else, and they change slowly.
	fullEvery = 4
)

// Meter samples the resource usage of a Runtime's tasks. It takes about 5 kB per
// task.
type Meter struct {
	r      *Runtime
	now    func() time.Time
	mu     sync.Mutex
	tasks  map[string]*meter // by run directory; guarded by mu
	reader                   // guarded by mu
	began  time.Time         // guarded by mu; when tasks were first looked for
	// working is the memory of all guaranteed tasks at the last sample.
	working atomic.Int64
}

// reader reads small files of the kernel.
type reader struct{ buf []byte }

func newReader() reader { return reader{make([]byte, 16<<10)} }

// meter holds the samples of one task.
type meter struct {
	task       dcos.TaskID
	guaranteed bool      // it counts for Meter.working
	pod        bool      // its containers are sampled too
	files      [7]string // by the constants below
	at         time.Time // time of the newest sample
	cpu        int64     // CPU time at that moment, in nanoseconds
	ring       []point   // the newest is at next-1
	next       int
	mark       mark

	// Values that are read in every fullEvery-th sample only.
	count    int   // samples so far
	inactive int64 // bytes of inactive file cache
	usedThen int64 // all its memory when that was read
	waits    [3]uint16
}

// point is a Sample in 24 bytes.
type point struct {
	ago    uint32 // milliseconds since the previous point
	cpu    uint32
	memKiB uint32
	pids   uint32
	waits  [3]uint16
	_      uint16
}

// Indexes in meter.files.
const (
	fileCPU = iota
	fileMem
	fileMemStat
	filePids
	fileWaitCPU
	fileWaitMem
	fileWaitIO
)

// NewMeter returns a Meter; call Run to start sampling.
func (r *Runtime) NewMeter() *Meter {
	return &Meter{r: r, now: time.Now, tasks: make(map[string]*meter), reader: newReader()}
}

// Run samples all tasks until ctx is done.
func (m *Meter) Run(ctx context.Context) error {
	if m.r.caps.CgroupVersion == 0 {
		<-ctx.Done() // plain processes are not measured
		return nil
	}
	for ctx.Err() == nil {
		if err := m.sample(); err != nil {
			m.r.log.Warn("cannot read the resource usage of tasks, will retry", "why", err)
		}
		sleep.For(ctx, coarse.Round(sampleEvery))
	}
	return nil
}

func (m *Meter) names() ([]string, error) {
	dir, err := os.Open(m.r.dir)
	if err != nil {
		return nil, fmt.Errorf("list tasks: %w", err)
	}
	defer dir.Close()
	names, err := dir.Readdirnames(-1)
	if err != nil {
		return nil, fmt.Errorf("list tasks: %w", err)
	}
	return slices.DeleteFunc(names, func(n string) bool { return strings.HasPrefix(n, ".") }), nil
}

// sample samples every task once.
func (m *Meter) sample() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	working := int64(0)
	err := m.each(func(_ string, t *meter) {
		if used := m.sampleTask(t, false); t.guaranteed {
			working += used
		}
	})
	m.working.Store(working)
	return err
}

// each visits every task and container, and forgets those that are gone. The caller holds mu.
func (m *Meter) each(visit func(name string, t *meter)) error {
	names, err := m.names()
	if err != nil {
		return err
	}
	if m.began.IsZero() {
		m.began = m.now()
	}
	here := make(map[string]bool, len(names))
	for i := 0; i < len(names); i++ { // the loop appends the containers of pods
		name := names[i]
		here[name] = true
		t := m.tasks[name]
		if t == nil {
			if t = m.newTask(name); t == nil {
				continue
			}
			m.tasks[name] = t
		}
		visit(name, t)
		if t.pod {
			dirs, _ := sandbox.Containers(filepath.Join(m.r.dir, name)) // the pod may be gone
			for _, dir := range dirs {
				names = append(names, m.r.groupName(dir))
			}
		}
	}
	for name := range m.tasks {
		if !here[name] {
			delete(m.tasks, name)
		}
	}
	return nil
}

// newTask finds the kernel's counters of a task. It returns nil if there are
// none, or none yet.
func (m *Meter) newTask(name string) *meter {
	rec, err := m.r.record(filepath.Join(m.r.dir, name))
	if err != nil || rec.Kind == dcos.KindProcess {
		return nil
	}
	g, err := m.r.group(name, &cgroups.Resources{SkipDevices: true})
	if err != nil {
		return nil
	}
	t := &meter{task: rec.Task, pod: rec.Kind == dcos.KindPod, guaranteed: rec.Task == rec.Task.Row() && !m.r.bestEffort(name)}
	unified := g.Path("")
	if m.r.caps.CgroupVersion == 2 {
		t.files = [...]string{
			unified + "/cpu.stat", unified + "/memory.current", unified + "/memory.stat", unified + "/pids.current",
			unified + "/cpu.pressure", unified + "/memory.pressure", unified + "/io.pressure",
		}
		return t
	}
	if unified == "" {
		unified = filepath.Join("/sys/fs/cgroup/unified", m.r.groupPath(name))
	}
	t.files = [...]string{
		g.Path("cpuacct") + "/cpuacct.usage", g.Path("memory") + "/memory.usage_in_bytes", g.Path("memory") + "/memory.stat", g.Path("pids") + "/pids.current",
		unified + "/cpu.pressure", unified + "/memory.pressure", unified + "/io.pressure",
	}
	return t
}

// cpuTime returns a task's CPU time in nanoseconds, unless its control group is gone.
func (m *Meter) cpuTime(t *meter) (int64, bool) {
	text := m.read(t.files[fileCPU])
	if m.r.caps.CgroupVersion == 2 {
		return field(text, "usage_usec ") * 1000, text != nil
	}
	return number(text), text != nil
}

// memory returns a task's memory without the cache that can be dropped. It reads that anew
// if asked to, and after a marked change: a file that was just read is no peak.
func (m *Meter) memory(t *meter, full bool) int64 {
	used := number(m.read(t.files[fileMem]))
	if full || max(used-t.usedThen, t.usedThen-used) > t.usedThen/16 {
		t.inactive, t.usedThen = field(m.read(t.files[fileMemStat]), m.r.memoryNames().inactive), used
	}
	return max(0, used-t.inactive) + m.r.packed(strings.TrimSuffix(t.files[fileMem], "/memory.current"))
}

// sampleTask adds a sample of one task, unless its control group is gone. It returns the
// task's memory.
func (m *Meter) sampleTask(t *meter, full bool) int64 {
	now := m.now()
	cpu, ok := m.cpuTime(t)
	if !ok {
		return 0
	}
	var p point
	if since := now.Sub(t.at); !t.at.IsZero() && since > 0 {
		p.ago = uint32(min(since.Milliseconds(), 1<<31))
		p.cpu = uint32(max(0, (cpu-t.cpu)*1000/int64(since)))
	}
	t.at, t.cpu = now, cpu
	if full = full || t.count%fullEvery == 0; full {
		for i := range t.waits {
			t.waits[i] = pressure(m.read(t.files[fileWaitCPU+i]))
		}
	}
	t.count++
	used := m.memory(t, full)
	p.memKiB, p.pids, p.waits = uint32(used>>10), uint32(number(m.read(t.files[filePids]))), t.waits
	t.mark.sampled(now, cpu, p)
	t.add(p)
	return used
}

// add appends a point, in place of the oldest if the window is full.
func (t *meter) add(p point) {
	if len(t.ring) < window {
		t.ring = append(t.ring, p)
		return
	}
	t.ring[t.next] = p
	t.next = (t.next + 1) % window
}

// read reads a small kernel file with as few system calls as possible. It returns
// nil on errors. The bytes are valid until the next read.
func (m *reader) read(path string) []byte {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	n, err := unix.Read(fd, m.buf)
	unix.Close(fd)
	if err != nil || n < 0 {
		return nil
	}
	return m.buf[:n]
}

func number(text []byte) int64 {
	n, err := strconv.ParseInt(string(bytes.TrimSpace(text)), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// field returns the number in the line "name 123"; name includes the trailing
// space.
func field(text []byte, name string) int64 {
	for line := range bytes.Lines(text) {
		if rest, ok := bytes.CutPrefix(line, []byte(name)); ok {
			return number(rest)
		}
	}
	return 0
}

// pressure returns avg10 of the line "some", in hundredths of a percent.
func pressure(text []byte) uint16 { return average(text, "some") }

// average returns avg10 of a line of a pressure file, in hundredths of a percent.
func average(text []byte, line string) uint16 {
	_, rest, _ := bytes.Cut(text, []byte(line+" avg10="))
	value, _, _ := bytes.Cut(rest, []byte(" "))
	f, err := strconv.ParseFloat(string(value), 64)
	if err != nil || f < 0 || f > 100 {
		return 0
	}
	return uint16(f*100 + 0.5)
}

// samples returns a task's samples, oldest first.
func (t *meter) samples() []Sample {
	out := make([]Sample, len(t.ring))
	at := t.at
	for i := len(t.ring) - 1; i >= 0; i-- {
		p := t.ring[(t.next+i)%len(t.ring)]
		out[i] = Sample{
			At: at, CPUMilli: int64(p.cpu), MemBytes: int64(p.memKiB) << 10, Pids: int64(p.pids),
			WaitCPU: int64(p.waits[0]), WaitMem: int64(p.waits[1]), WaitIO: int64(p.waits[2]),
		}
		at = at.Add(-time.Duration(p.ago) * time.Millisecond)
	}
	return out
}

// Newest returns the newest sample of every task.
func (m *Meter) Newest() map[dcos.TaskID]Sample {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := make(map[dcos.TaskID]Sample, len(m.tasks))
	for _, t := range m.tasks {
		if s := t.samples(); len(s) > 0 {
			out[t.task] = s[len(s)-1]
		}
	}
	return out
}

// Measure samples one task, unless that happened within the last second, and
// returns what is known about it.
func (m *Meter) Measure(id dcos.TaskID) (Usage, error) {
	name := sandbox.RelPath(id)
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.tasks[name]
	if t == nil {
		if t = m.newTask(name); t == nil {
			return Usage{}, fmt.Errorf("usage of %s: %w: it does not run on this node in a container", id, dcos.ErrNotFound)
		}
		m.tasks[name] = t
	}
	if m.now().Sub(t.at) > sampleEvery/5 {
		m.sampleTask(t, true)
	}
	out := Usage{Task: id, Window: t.samples()}
	g, err := m.r.group(name, &cgroups.Resources{SkipDevices: true})
	if err != nil {
		return Usage{}, fmt.Errorf("usage of %s: %w", id, err)
	}
	if m.r.caps.CgroupVersion == 2 {
		m.counters2(g.Path(""), &out)
	} else {
		m.counters1(g, &out)
	}
	return out, nil
}

// noLimit is more than any real limit: larger values mean that there is none.
const noLimit = 1 << 60

func (m *Meter) limit(path string) int64 {
	if n := number(m.read(path)); n < noLimit {
		return max(n, 0)
	}
	return 0
}

func (m *Meter) counters1(g cgroups.Manager, out *Usage) {
	cpu, mem := g.Path("cpu"), g.Path("memory")
	out.CPUTime = time.Duration(number(m.read(g.Path("cpuacct") + "/cpuacct.usage")))
	out.Throttled = time.Duration(field(m.read(cpu+"/cpu.stat"), "throttled_time "))
	if period, quota := m.limit(cpu+"/cpu.cfs_period_us"), m.limit(cpu+"/cpu.cfs_quota_us"); period > 0 {
		out.CPULimit = quota * 1000 / period
	}
	out.CPUShare = (m.limit(cpu+"/cpu.shares")*1000 + 512) / 1024
	out.MemPeak, out.MemLimit = m.limit(mem+"/memory.max_usage_in_bytes"), m.limit(mem+"/memory.limit_in_bytes")
	out.MemReserve = m.limit(mem + "/memory.soft_limit_in_bytes")
	out.MemCache = field(m.read(mem+"/memory.stat"), "total_cache ")
	out.OOMKills = field(m.read(mem+"/memory.oom_control"), "oom_kill ")
	out.PidsLimit = m.limit(g.Path("pids") + "/pids.max")
}

func (m *Meter) counters2(dir string, out *Usage) {
	stat := m.read(dir + "/cpu.stat")
	out.CPUTime = time.Duration(field(stat, "usage_usec ")) * time.Microsecond
	out.Throttled = time.Duration(field(stat, "throttled_usec ")) * time.Microsecond
	if quota, period, ok := bytes.Cut(bytes.TrimSpace(m.read(dir+"/cpu.max")), []byte(" ")); ok {
		if q, p := number(quota), number(period); q > 0 && p > 0 {
			out.CPULimit = q * 1000 / p
		}
	}
	out.CPUShare = m.limit(dir+"/cpu.weight") * 10 // see cpuWeight
	out.MemPeak, out.MemLimit = m.limit(dir+"/memory.peak"), m.limit(dir+"/memory.max")
	out.MemReserve = m.limit(dir + "/memory.low")
	out.MemCache = field(m.read(dir+"/memory.stat"), "file ")
	out.OOMKills = field(m.read(dir+"/memory.events"), "oom_kill ")
	out.PidsLimit = m.limit(dir + "/pids.max")
}
