package replay

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// judge compares what apps use with what the state has allocated for them, and with their machines.
type judge struct {
	apps      []*app
	number    map[dcos.AppID]int // in apps
	allocated []dcos.Size        // for each app
	hosts     []host
	// use returns what a task of no app uses, and whether its machine counts because of it.
	use func(*dcos.Task) (dcos.Size, bool)

	cpus, mem           tally
	intervals           int
	samples, overloaded int
}

// host is a machine with apps whose use is known, or with right-sized runs.
type host struct {
	id     dcos.NodeID
	size   dcos.Size
	others dcos.Size // what its other tasks use
	apps   []int
}

// tally sums up one resource over all intervals.
type tally struct {
	counts, above         []bool // for each app
	asked, reserved, used float64
}

func newJudge(apps []*app, ids []dcos.AppID) *judge {
	j := &judge{apps: apps, number: make(map[dcos.AppID]int), allocated: make([]dcos.Size, len(apps))}
	j.use = func(k *dcos.Task) (dcos.Size, bool) { return dcos.SizeOf(k.Need), false }
	j.cpus.above, j.mem.above = make([]bool, len(apps)), make([]bool, len(apps))
	for i, a := range apps {
		j.number[ids[i]] = i
		j.cpus.counts, j.mem.counts = append(j.cpus.counts, a.cpu.whole()), append(j.mem.counts, a.mem.whole())
	}
	return j
}

// look reads from the state where tasks run, and what is allocated for them.
func (j *judge) look(v state.View) {
	j.hosts = nil
	for n := range v.Nodes() {
		h, guessed := host{id: n.ID, size: dcos.SizeOf(n.Total)}, false
		for k := range v.TasksOn(n.ID) {
			if i, ok := j.number[k.App]; ok {
				h.apps, j.allocated[i] = append(h.apps, i), dcos.SizeOf(k.Need)
			} else {
				used, counts := j.use(k)
				h.others, guessed = h.others.Plus(used), guessed || counts
			}
		}
		if len(h.apps) > 0 || guessed {
			j.hosts = append(j.hosts, h)
		}
	}
}

// sample judges one interval.
func (j *judge) sample(interval int) {
	j.intervals++
	for _, h := range j.hosts {
		sum := h.others
		for _, i := range h.apps {
			a := j.apps[i]
			used, _ := a.use(interval)
			sum = sum.Plus(used)
			j.cpus.add(i, a.asked.CPUs, j.allocated[i].CPUs, used.CPUs)
			j.mem.add(i, a.asked.Mem, j.allocated[i].Mem, used.Mem)
		}
		if j.samples++; sum.CPUs > h.size.CPUs || sum.Mem > h.size.Mem {
			j.overloaded++
		}
	}
}

func (t *tally) add(app int, asked, reserved, used resource.Scalar) {
	if t.counts[app] {
		t.asked, t.reserved, t.used = t.asked+asked.Float(), t.reserved+reserved.Float(), t.used+used.Float()
		t.above[app] = t.above[app] || used > reserved
	}
}

// verdict writes the figures into an outcome.
func (j *judge) verdict(o *Outcome) {
	o.Samples, o.Overloaded = j.samples, j.overloaded
	o.CPUs, o.Mem = j.cpus.amounts(j.intervals), j.mem.amounts(j.intervals)
}

func (t *tally) amounts(intervals int) *Amounts {
	if t.asked == 0 {
		return nil
	}
	n := float64(intervals)
	return &Amounts{Apps: countOf(t.counts), Asked: t.asked / n, Reserved: t.reserved / n, Used: t.used / n, Above: countOf(t.above)}
}

func countOf(flags []bool) (n int) {
	for _, set := range flags {
		if set {
			n++
		}
	}
	return n
}
