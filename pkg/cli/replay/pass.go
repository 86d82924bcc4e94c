package replay

import (
	"context"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/resource"
)

// enoughPercent is the share of the steps for which a cluster is sized.
const enoughPercent = 99

// packEvery is how often machines are emptied while sizes follow use.
const packEvery = time.Hour

// Outcome is what one way of running the workloads takes.
type Outcome struct {
	// Machines were enough at 99 % of the steps. Only machines with tasks count. With Options.Wait
	// they are those that keep every task within it.
	Machines int     `json:"machines"`
	Mean     float64 `json:"meanMachines"`
	Peak     int     `json:"peakMachines"`
	// Gain is the Machines of the result's first outcome over those of this one.
	Gain float64 `json:"gain"`
	// Waiting is the most tasks that found no room at one time, in a fixed cluster.
	Waiting int `json:"waiting"`
	// Samples counts the five minutes of each machine with an app whose use is known. Overloaded
	// counts those in which the tasks wanted more CPUs or memory than the machine has.
	Samples    int `json:"samples"`
	Overloaded int `json:"overloaded"`
	// Moves counts the planner's moves in the time that is judged.
	Moves int `json:"moves"`
	// With Options.Wait: how many instances of tasks have started, how many seconds they have waited,
	// and how many were evicted and so started again.
	Started     int     `json:"started,omitempty"`
	MeanWait    float64 `json:"meanWaitSeconds,omitempty"`
	LongestWait float64 `json:"longestWaitSeconds,omitempty"`
	Evicted     int     `json:"evicted,omitempty"`
	// CPUs and Mem are in cores and MiB. Each is nil if no app's use of it is known.
	CPUs *Amounts `json:"cpus,omitempty"`
	Mem  *Amounts `json:"mem,omitempty"`
}

// Amounts are the averages over time of the apps that were measured in both halves of their series.
type Amounts struct {
	Apps     int     `json:"apps"`
	Asked    float64 `json:"asked"`
	Reserved float64 `json:"reserved"`
	Used     float64 `json:"used"`
	// Above counts the apps that ever used more than was reserved for them.
	Above int `json:"above"`
}

// add counts the machines of a further partition.
func (o *Outcome) add(p *Outcome) {
	o.Machines, o.Mean, o.Peak = o.Machines+p.Machines, o.Mean+p.Mean, o.Peak+p.Peak
	o.Samples, o.Overloaded = o.Samples+p.Samples, o.Overloaded+p.Overloaded
	if all := o.Started + p.Started; all > 0 {
		o.MeanWait = (o.MeanWait*float64(o.Started) + p.MeanWait*float64(p.Started)) / float64(all)
		o.Started, o.LongestWait = all, max(o.LongestWait, p.LongestWait)
	}
}

// pass is one play of some workloads on one cluster.
type pass struct {
	*cluster
	apps  []*app
	ids   []dcos.AppID // of apps
	sizer *size.Sizer  // nil while sizes stay as they are
	judge *judge
}

// prepare places the apps as they ask. If sized is set, right-sizing then learns from the first half
// of their series. The planner empties what machines it can, and the time that is judged begins.
func (p *play) prepare(ctx context.Context, loads []*workload, sized bool) pass {
	s := pass{cluster: newCluster(ctx, p.Machine.Size, p.machines)}
	s.place(loads, sized)
	if sized {
		s.learn()
	}
	if s.compact(); !p.KeepSizing {
		s.sizer = nil
	}
	s.judge = newJudge(s.apps, s.ids)
	return s
}

// pass plays workloads in one way.
func (p *play) pass(ctx context.Context, loads []*workload, how way) (*Outcome, error) {
	if p.Wait > 0 && slices.ContainsFunc(loads, hasTasks) {
		return p.queue(ctx, loads, how)
	}
	s := p.prepare(ctx, loads, how == rightSized)
	o, tasks, start := &Outcome{}, newTraffic(loads), s.now
	var counts []int
	used, interval := 0, 0
	for at := time.Duration(0); at < p.For && s.err == nil; at += p.Step {
		s.now = max(s.now, start.Add(at))
		if tasks.advance(s.cluster, at.Seconds()) || at == 0 || s.sizer != nil {
			o.Waiting, used = max(o.Waiting, s.makeRoom()), s.used()
			s.judge.look(s.view)
		}
		counts = append(counts, used)
		for ; time.Duration(interval)*trace.Interval < min(at+p.Step, p.For); interval++ {
			if s.judge.sample(interval); s.sizer != nil {
				o.Moves += s.follow(interval)
			}
		}
		s.fail(ctx.Err())
	}
	if s.err != nil {
		return nil, s.err
	}
	o.count(counts)
	s.judge.verdict(o)
	return o, nil
}

func (o *Outcome) count(machines []int) {
	sum := 0
	for _, n := range machines {
		sum += n
	}
	slices.Sort(machines)
	o.Machines, o.Peak = machines[(len(machines)*enoughPercent+99)/100-1], machines[len(machines)-1]
	o.Mean = float64(sum) / float64(len(machines))
}

func (s *pass) place(loads []*workload, sized bool) {
	var needs []resource.Set
	for _, w := range loads {
		for i := range w.apps {
			s.apps, needs = append(s.apps, &w.apps[i]), append(needs, w.apps[i].asked)
		}
	}
	mode := dcos.RightsizeOff
	if sized {
		mode = dcos.RightsizeAll
	}
	s.ids = s.arrive(needs, mode)
}

// learn plays the first halves of all series, so that they end together.
func (s *pass) learn() {
	s.sizer = size.New()
	s.sizer.Begin(s.now)
	most := 0
	for _, a := range s.apps {
		most = max(most, a.learning())
	}
	for interval := -most; interval < 0 && s.err == nil; interval++ {
		s.report(interval)
	}
}

// report lets an interval pass, and tells right-sizing what the apps have used in it.
func (s *pass) report(interval int) {
	figures := make(size.Figures, len(s.apps))
	for i, a := range s.apps {
		if used, ran := a.use(interval); ran && -interval <= a.learning() {
			figures.Add(s.ids[i], size.Use{Tasks: 1, CPUMilli: int64(used.CPUs), PeakMem: int64(used.Mem.Float() * (1 << 20))})
		}
	}
	s.now = s.now.Add(trace.Interval)
	s.do(s.sizer.Step(s.view, s.now, figures)...)
	s.settle()
}

// follow does what a cluster does as use changes: sizes follow, machines that they overcommit are
// relieved, and once an hour machines are emptied. It returns the number of moves.
func (s *pass) follow(interval int) (moves int) {
	s.report(interval)
	if s.overcommitted() {
		moves += s.rebalance(rebalance.Options{Relieve: true})
	}
	if time.Duration(interval+1)*trace.Interval%packEvery == 0 {
		moves += s.rebalance(rebalance.Options{Pack: true})
	}
	s.judge.look(s.view)
	return moves
}

func (c *cluster) overcommitted() bool {
	for range c.view.OvercommittedNodes() {
		return true
	}
	return false
}
