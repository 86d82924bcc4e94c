package sim

import (
	"fmt"
	"math"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Contest is a run without faults in which two frameworks and a queue of runs all want the whole
// cluster. It fails unless each has its weighted share of it on average, within 5 %.
type Contest struct {
	// Weights are those of the first framework, the second and the runs. They begin in this order.
	Weights [3]uint32
	// Idle is the number of further frameworks, each with a role of its own. They launch nothing,
	// so they are always furthest below their shares. Some sit on offers, and the others decline.
	Idle int
}

const (
	contestMachines = 6
	contestCPUs     = 10  // of a machine
	contestTask     = 500 // thousandths of a CPU
	contestLife     = 24 * time.Second
	// contestFrom is when shares begin to count: the tasks with which the first framework has
	// filled the cluster have ended by then.
	contestFrom = 50 * time.Second
	// contestQueue is how many runs wait.
	contestQueue = 30
	tolerance    = 0.05
)

var contestRoles = [3]dcos.RoleID{"first", "second", "runs"}

func (c *client) startContest() {
	w := c.w
	var roles []state.Command
	for i, role := range contestRoles {
		roles = append(roles, state.PutRole{Role: role, Weight: 1000 * w.rules.contest.Weights[i]})
	}
	c.insist(state.All{Commands: roles}, func() {
		for i, role := range contestRoles[:2] {
			o := newOutsider(w, role)
			o.most, o.cpus, o.longest, o.modern = math.MaxInt, contestTask/1000.0, contestLife, i == 0
			o.start(time.Duration(1+i) * 5 * time.Second)
		}
		for i := range w.rules.contest.Idle {
			o := newOutsider(w, dcos.RoleID(fmt.Sprint("idle-", i)))
			o.sits, o.refuse = i%3 == 0, []float64{5, 5, 0}[i%3]
			o.start(w.rng.between(0, 40*time.Second))
		}
		w.after(15*time.Second, "user with a job", 0, c.fillQueue)
		w.at(contestFrom, "look", 0, func() { w.check.tally([3]float64{}, 0) })
	}, nil)
}

// fillQueue keeps runs waiting until the contest is over.
func (c *client) fillQueue() {
	w := c.w
	if w.calm {
		return
	}
	w.after(500*time.Millisecond, "user with a job", 0, c.fillQueue)
	l := w.aLeader()
	if l == nil {
		return
	}
	missing := contestQueue
	for range l.store.View().WaitingApps() {
		missing--
	}
	for range missing {
		work := workOf("/queue")
		work.Task.Role, work.Task.Need.CPUs, work.Task.Cmd = contestRoles[2], contestTask, lasting(w.rng.between(contestLife/3, contestLife), 0)
		c.send(state.StartRun{ID: dcos.NewRunID(dcos.TimeOf(w.time()), fmt.Sprint(w.rng.next())), Work: &work}, func(state.Item, error) {})
	}
}

// tally adds up the shares ten times a second, and judges them when the contest is over.
func (c *checker) tally(sums [3]float64, samples int) {
	w := c.w
	if !w.calm {
		for i, role := range contestRoles {
			sums[i] += c.roles.cpus[role].Float() / resource.Whole(contestMachines*contestCPUs).Float()
		}
		w.after(100*time.Millisecond, "look", 0, func() { c.tally(sums, samples+1) })
		return
	}
	weights := w.rules.contest.Weights
	for i := range sums {
		sums[i] /= float64(samples)
		w.counts["framework contest, thousandths of "+string(contestRoles[i])] = int(math.Round(1000 * sums[i]))
	}
	for i, got := range sums {
		if want := float64(weights[i]) / float64(weights[0]+weights[1]+weights[2]); !(math.Abs(got-want) <= tolerance*want) {
			w.fail("the roles %v with the weights %v have had %.3f of the cluster, but %s should have %.3f", contestRoles, weights, sums, contestRoles[i], want)
		}
	}
}
