package scaleup

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/sim/seedtest"
)

var testBins = []bin{
	{room: vector{1900, 7500}, hourly: 96},
	{room: vector{7900, 15_500}, hourly: 340},
	{room: vector{7900, 31_500}, hourly: 384},
	{room: vector{15_900, 127_000}, hourly: 1008},
}

func anywhere(cpus, mem float64, count int) shape {
	return shape{need: vector{cpus, mem}, count: count, most: slices.Repeat([]int{unbounded}, len(testBins))}
}

func within(l limit) allowance { return allowance{l, []limit{l}} }

// check returns the price of machines and the tasks on them. It fails if one is overloaded.
func check(t *testing.T, shapes []shape, machines []pattern) (hourly int64, tasks int) {
	t.Helper()
	taken := make([]int, len(shapes))
	for _, m := range machines {
		var used vector
		burst := 0.0
		for _, q := range m.parts {
			s := &shapes[q.shape]
			for d := range used {
				used[d] += float64(q.count) * s.need[d]
			}
			burst, tasks = max(burst, s.gap), tasks+q.count
			if taken[q.shape] += q.count; q.count <= 0 || q.count > s.most[m.bin] || taken[q.shape] > s.count {
				t.Fatalf("%+v has too many of %+v", m, s)
			}
		}
		if used[memory] += burst; !used.within(testBins[m.bin].room) {
			t.Fatalf("%+v is overloaded: %v", m, used)
		}
		hourly += testBins[m.bin].hourly
	}
	return hourly, tasks
}

// optimum returns the least price of machines for two shapes, by trying every load for each of them.
func optimum(a, b shape) int64 {
	least := make([][]int64, a.count+1)
	for i := range least {
		least[i] = make([]int64, b.count+1)
		for j := range least[i] {
			if i+j > 0 {
				least[i][j] = math.MaxInt64
			}
			for _, m := range testBins {
				for x := 0; x <= i; x++ {
					cpus, mem := m.room[0]-float64(x)*a.need[0], m.room[1]-float64(x)*a.need[1]
					if cpus < 0 || mem < 0 {
						break
					}
					if y := min(j, int(cpus/b.need[0]), int(mem/b.need[1])); x+y > 0 {
						least[i][j] = min(least[i][j], m.hourly+least[i-x][j-y])
					}
				}
			}
		}
	}
	return least[a.count][b.count]
}

func TestCloudMachinesForTwoShapesCostNearlyTheOptimum(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 1))
	for range 12 {
		draw := func(count int) shape {
			cpus := []float64{250, 500, 1000, 1500, 2000, 3000, 5000}[r.IntN(7)]
			return anywhere(cpus, cpus*[]float64{1, 2, 4, 8, 16}[r.IntN(5)], count)
		}
		n := 1 + r.IntN(339)
		shapes := []shape{draw(n), draw(340 - n)}
		machines, _ := pack(shapes, testBins, within(limit{1000, math.MaxInt64}), maxSteps/10)
		got, tasks := check(t, shapes, machines)
		if best := optimum(shapes[0], shapes[1]); tasks != 340 || got < best || float64(got) > 1.02*float64(best) {
			t.Errorf("%v: %d tasks for %d, and the optimum is %d", shapes, tasks, got, best)
		}
	}
}

func TestPackingKeepsEveryBound(t *testing.T) {
	t.Parallel()
	for seed := range seedtest.Seeds(t, 60) {
		r := rand.New(rand.NewPCG(seed, 2))
		shapes, all := make([]shape, 1+r.IntN([]int{5, 40, 2 * window}[seed%3])), 0
		for i := range shapes {
			s := anywhere(float64(r.IntN(1900)), float64(r.IntN(6000)), 1+r.IntN(4))
			s.gap = float64(r.IntN(2) * r.IntN(1500))
			for b := range s.most {
				s.most[b] = []int{0, 1, 2, unbounded}[r.IntN(4)]
			}
			s.most[r.IntN(len(s.most))] = 1
			shapes[i], all = s, all+s.count
		}
		l, scarce := limit{all, math.MaxInt64}, seed%2 == 0
		if scarce {
			l = limit{1 + r.IntN(10), int64(r.IntN(5000))}
		}
		machines, _ := pack(shapes, testBins, within(l), 20_000)
		if hourly, tasks := check(t, shapes, machines); hourly > l.hourly || len(machines) > l.machines || !scarce && tasks != all {
			t.Errorf("seed %d: %d of %d tasks on %d machines for %d, within %+v", seed, tasks, all, len(machines), hourly, l)
		}
	}
}
