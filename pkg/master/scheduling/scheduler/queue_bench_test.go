package scheduler_test

import (
	"cmp"
	"encoding/csv"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// BenchmarkQueueDecision measures what the scheduler takes to answer the end of a task while 100,000
// runs of 48 shapes and 10 roles wait on 5,000 full nodes. "first" is for a new leader's first batch.
func BenchmarkQueueDecision(b *testing.B) {
	w, random := newWorld(b), rand.New(rand.NewPCG(1, 1))
	w.addNodes(5000, 16)
	for i := range 10 {
		w.must(state.PutRole{Role: dcos.RoleID(fmt.Sprint("role-", i))})
	}
	submit := func(n int, work func() dcos.Work) {
		for range n / 500 {
			cmds := make([]state.Command, 500)
			for i := range cmds {
				cmds[i] = state.StartRun{ID: dcos.NewRunID(w.now, fmt.Sprint(i)), Work: new(inRole(timed(work(), time.Duration(1+random.IntN(600))*time.Minute), dcos.RoleID(fmt.Sprint("role-", i%10))))}
			}
			w.apply(cmds...)
			w.now += 1000
		}
	}
	var decided []time.Duration
	settle := func() {
		for {
			used := cpuTime()
			cmds, wake := w.core.Turn(w.now, w.store.View(), w.changes)
			decided, w.changes = append(decided, cpuTime()-used), nil
			if len(cmds) > 0 {
				w.core.Done(w.now, w.apply(cmds...), nil)
			} else if wake == 0 || wake > w.now {
				return
			}
		}
	}
	for range 20 { // arrays fill the nodes, and count as few runs
		work := timed(chore("/filler", 4), 12*time.Hour)
		work.Array = &dcos.Array{Last: 999}
		w.startWork(work)
	}
	submit(state.MaxActiveRuns-500, func() dcos.Work {
		if nodes := uint32(1) << random.IntN(12); nodes <= 64 {
			return gang(nodes, 2<<random.IntN(4))
		}
		return chore("/single", 1+random.Int64N(16))
	})
	w.core, w.changes, decided = scheduler.New(), nil, nil
	settle()
	first, tasks := decided[0], slices.DeleteFunc(slices.Collect(w.store.View().Tasks()), func(k *dcos.Task) bool { return !k.Live() })
	random.Shuffle(len(tasks), func(i, j int) { tasks[i], tasks[j] = tasks[j], tasks[i] })
	var answers []time.Duration
	for b.Loop() {
		w.report(tasks[len(answers)%len(tasks)], dcos.TaskFinished)
		decided = nil
		settle()
		var sum time.Duration
		for _, d := range decided {
			sum += d
		}
		answers = append(answers, sum)
	}
	slices.Sort(answers)
	b.ReportMetric(float64(first.Milliseconds()), "first-ms")
	b.ReportMetric(answers[len(answers)/2].Seconds()*1000, "median-ms")
	b.ReportMetric(answers[len(answers)-1].Seconds()*1000, "longest-ms")
}

var hpcTrace = flag.String("hpc", "", "a trace with the columns arrive_s, dur_s and cpus for BenchmarkQueueBesideEASY")

// hpcJob is a job of a trace. Its timeout is twice what it takes.
type hpcJob struct{ arrives, takes, nodes, starts int }

// BenchmarkQueueBesideEASY plays a trace of jobs for whole nodes with the scheduler, and with the EASY
// backfill of Lifka (1995) on a count of nodes. Rows that begin and end together are one job.
func BenchmarkQueueBesideEASY(b *testing.B) {
	if *hpcTrace == "" {
		b.Fatal("name a trace: -args -hpc FILE")
	}
	jobs := readHPC(b, *hpcTrace)
	for _, nodes := range []int{100, 120, 150, 200} {
		for name, play := range map[string]func([]hpcJob, int){"dcos": func(jobs []hpcJob, n int) { playScheduler(b, jobs, n) }, "easy": playEASY} {
			b.Run(fmt.Sprintf("%d nodes/%s", nodes, name), func(b *testing.B) {
				played := slices.Clone(jobs)
				for b.Loop() {
					play(played, nodes)
				}
				last, used, waited, longest := played[len(played)-1].arrives, 0, 0, 0
				for _, j := range played { // use counts while jobs arrive
					used += j.nodes * max(0, min(last, j.starts+j.takes)-j.starts)
					waited, longest = waited+j.starts-j.arrives, max(longest, j.starts-j.arrives)
				}
				b.ReportMetric(100*float64(used)/float64(nodes*last), "%used")
				b.ReportMetric(float64(waited)/float64(len(played)), "mean-wait-s")
				b.ReportMetric(float64(longest), "longest-wait-s")
			})
		}
	}
}

func readHPC(b *testing.B, name string) (jobs []hpcJob) {
	f, err := os.Open(name)
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	rows, err := csv.NewReader(f).ReadAll()
	if err != nil {
		b.Fatal(err)
	}
	index := map[hpcJob]int{}
	for _, row := range rows[1:] {
		arrives, err1 := strconv.Atoi(row[0])
		takes, err2 := strconv.Atoi(row[1])
		if err := cmp.Or(err1, err2); err != nil {
			b.Fatal(err)
		}
		j := hpcJob{arrives: arrives, takes: takes}
		if _, ok := index[j]; !ok {
			index[j], jobs = len(jobs), append(jobs, j)
		}
		jobs[index[j]].nodes++
	}
	return jobs
}

// playEvents calls step at each second at which jobs arrive or end, with their numbers. It returns
// those that start.
func playEvents(jobs []hpcJob, step func(now int, arrived, ended []int) (started []int)) {
	ends := map[int][]int{}
	for now, next := 0, 0; next < len(jobs) || len(ends) > 0; now++ {
		var arrived []int
		for ; next < len(jobs) && jobs[next].arrives <= now; next++ {
			arrived = append(arrived, next)
		}
		if len(arrived)+len(ends[now]) == 0 {
			continue
		}
		for _, i := range step(now, arrived, ends[now]) {
			jobs[i].starts, ends[now+jobs[i].takes] = now, append(ends[now+jobs[i].takes], i)
		}
		delete(ends, now)
	}
}

func playEASY(jobs []hpcJob, free int) {
	var queue, running []int
	limit := map[int]int{}
	playEvents(jobs, func(now int, arrived, ended []int) (started []int) {
		for _, i := range ended {
			free, running = free+jobs[i].nodes, slices.DeleteFunc(running, func(r int) bool { return r == i })
		}
		shadow, extra := -1, 0
		queue = slices.DeleteFunc(append(queue, arrived...), func(i int) bool {
			j := jobs[i]
			switch inTime := shadow < 0 || now+2*j.takes <= shadow; {
			case j.nodes > free && shadow < 0:
				slices.SortFunc(running, func(x, y int) int { return limit[x] - limit[y] })
				extra = free - j.nodes
				for _, r := range running {
					if extra < 0 || limit[r] == shadow {
						shadow, extra = limit[r], extra+jobs[r].nodes
					}
				}
				return false
			case j.nodes > free || !inTime && j.nodes > extra:
				return false
			case !inTime:
				extra -= j.nodes
			}
			free, limit[i], running, started = free-j.nodes, now+2*j.takes, append(running, i), append(started, i)
			return true
		})
		return started
	})
}

func playScheduler(b *testing.B, jobs []hpcJob, nodes int) {
	w := newWorld(b)
	w.addNodes(nodes, 16)
	began, ids := w.now, make([]dcos.RunID, len(jobs))
	var queue []int
	playEvents(jobs, func(now int, arrived, ended []int) (started []int) {
		w.now = began + dcos.Time(now*1000)
		for _, i := range ended {
			for _, k := range w.members(ids[i]) {
				w.report(k, dcos.TaskFinished)
			}
		}
		for _, i := range arrived {
			work := timed(gang(uint32(jobs[i].nodes), 16), time.Duration(2*jobs[i].takes)*time.Second)
			work.Task.KillGraceMillis, ids[i] = new(int64), dcos.NewRunID(w.now, fmt.Sprint(i))
			w.must(state.StartRun{ID: ids[i], Work: &work})
		}
		w.rest()
		queue = slices.DeleteFunc(append(queue, arrived...), func(i int) bool {
			if w.runOf(ids[i]).Queued() {
				return false
			}
			started = append(started, i)
			return true
		})
		return started
	})
}
