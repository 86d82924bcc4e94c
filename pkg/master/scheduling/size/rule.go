package size

import (
	"fmt"
	"hash/fnv"
	"math"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// Settles is the length from which a history is trusted.
	Settles = 10 * time.Hour
	// CPUMargin is the percentage that is added to the CPU use of a busy hour while the size of
	// the nodes is not known.
	CPUMargin = 20
	// MemMargin is the percentage that is added to the peak of memory.
	MemMargin = 3
	// leastCPUs is the smallest size, as in Mesos.
	leastCPUs resource.Scalar = 10
)

// caution says which share of the gap between use and request stays reserved after a history
// of some length. Between two rows it falls evenly. Memory keeps a share for ever: a task that
// is short of CPUs is slow, but one that is short of memory dies.
var caution = [...]struct {
	after    time.Duration
	cpu, mem float64
}{
	{0, 0.94, 0.97},
	{time.Minute, 0.9, 0.95},
	{10 * time.Minute, 0.7, 0.85},
	{time.Hour, 0.4, 0.6},
	{3 * time.Hour, 0.15, 0.4},
	{Settles, 0, 0.19},
	{7 * day, 0, 0.1},
}

func cautionAfter(d time.Duration) (cpu, mem float64) {
	from := caution[0]
	for _, to := range caution[1:] {
		if d < to.after {
			part := float64(d-from.after) / float64(to.after-from.after)
			return from.cpu + part*(to.cpu-from.cpu), from.mem + part*(to.mem-from.mem)
		}
		from = to
	}
	return from.cpu, from.mem
}

// advise returns what an instance should reserve, with the caution that is due to a history of
// the given length.
func (a *app) advise(asked dcos.Size, length time.Duration) dcos.Size {
	if a.measured == 0 {
		return asked
	}
	cpuKept, memKept := cautionAfter(length)
	// A size may lag behind its advice by cpuBand, and must still cover recent use.
	cpu := max(a.busyCPU()*(1+a.room.cpuMargin(a.busyCPU(), asked.CPUs)), a.recent*(100+cpuBand)/100, float64(leastCPUs))
	out := dcos.Size{CPUs: between(cpu, asked.CPUs, cpuKept, 1), Mem: asked.Mem}
	if peak := a.peakMem(); peak > 0 {
		out.Mem = memFor(peak, asked.Mem, a.room.memKept(memKept, peak, asked.Mem))
	}
	return out
}

// memFor returns the memory to reserve for a peak in bytes, with a share of the way to asked.
func memFor(peak int64, asked resource.Scalar, share float64) resource.Scalar {
	return between(float64(mebibytes(peak))*(100+MemMargin)/100, asked, share, resource.Whole(1))
}

// between returns used and a share of the way from there to asked, rounded up to a unit, but
// no more than asked.
func between(used float64, asked resource.Scalar, share float64, unit resource.Scalar) resource.Scalar {
	if used >= float64(asked) {
		return asked
	}
	return min(asked, resource.Scalar(math.Ceil((used+share*(float64(asked)-used))/float64(unit)))*unit)
}

func mebibytes(bytes int64) resource.Scalar { return resource.Scalar((bytes*1000 + 1<<20 - 1) >> 20) }

// move returns the amount to book next. It rises to least at once. It falls to advised if
// that is due, or the first fall. It ignores differences of up to band percent.
func move(allocated, least, advised, asked, band resource.Scalar, due bool) resource.Scalar {
	switch {
	case least == asked || least*100 > allocated*(100+band):
		return least
	case (due || allocated == asked) && advised*100 < allocated*(100-band):
		return advised
	}
	return allocated
}

// programOf identifies what an app runs and asks for. A restart, another label or a new health
// check does not change it.
func programOf(row *state.AppRow) uint64 {
	h, a := fnv.New64a(), row.App
	fmt.Fprintf(h, "%d %d %d %q %q %q", row.Incarnation, a.Need.CPUs, a.Need.Mem, a.Cmd, a.Args, a.Env)
	fetched := func(files []dcos.Artifact) {
		for i := range files {
			fmt.Fprintf(h, " %q", files[i].URI)
		}
	}
	fetched(a.Fetch)
	if a.Container != nil {
		fmt.Fprintf(h, " %q", a.Container.Image)
	}
	if a.Pod != nil {
		for i := range a.Pod.Containers {
			c := &a.Pod.Containers[i]
			fmt.Fprintf(h, " %q %q %q %q", c.Image, c.Cmd, c.Args, c.Env)
			fetched(c.Fetch)
		}
	}
	return h.Sum64()
}
