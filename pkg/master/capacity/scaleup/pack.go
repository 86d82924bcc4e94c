package scaleup

import (
	"cmp"
	"math"
	"slices"
)

// The effort of packing.
const (
	// maxSteps bounds the looks at a shape, after which no further pass begins.
	maxSteps = 10_000_000
	// choiceSteps is what a choice costs besides its looks.
	choiceSteps = 12
	// Passes end after patience of them for each machine have found nothing better.
	patience = 20
	// refills is how often the load of a machine is varied.
	refills = 20
	// window is how many shapes are considered at a time, the first in line.
	window = 400
	// largeFirst is how much a task that takes all of the room is preferred to a tiny one.
	largeFirst = 1.0
)

// How values change from pass to pass. The results hardly depend on these shares.
const (
	learning   = 0.5  // of the difference to what was paid, at most
	forgetting = 0.02 // of what was learnt
	jitter     = 0.01
	maxFading  = 0.5
	blend      = 0.2 // of a worth that comes from even prices
)

// bin is a kind of machine.
type bin struct {
	room   vector
	hourly int64
	pool   int // in allowance.pools
}

// cost is the price, and a trifle by which smaller and fewer machines win where prices are equal.
func (b *bin) cost() float64 {
	return float64(b.hourly) + 0.01 + (b.room[0]+b.room[memory]/4096)/1e5
}

// limit is a number of machines, and what they may cost in an hour.
type limit struct {
	machines int
	hourly   int64
}

// allowance is what may still be bought.
type allowance struct {
	all   limit
	pools []limit
}

func (a allowance) clone() allowance { return allowance{a.all, slices.Clone(a.pools)} }

func (a *allowance) has(pool int, hourly int64) bool {
	return min(a.all.machines, a.pools[pool].machines) > 0 && min(a.all.hourly, a.pools[pool].hourly) >= hourly
}

func (a *allowance) take(pool int, hourly int64) {
	for _, l := range []*limit{&a.all, &a.pools[pool]} {
		l.machines, l.hourly = l.machines-1, l.hourly-hourly
	}
}

// packing is a set of machines with their loads.
type packing struct {
	machines []pattern
	cost     float64
	unserved float64 // the worth of the tasks that are left
}

func (p *packing) better(o *packing) bool {
	if math.Abs(p.unserved-o.unserved) > 1e-9*o.unserved {
		return p.unserved < o.unserved
	}
	return p.cost < o.cost*(1-1e-12)
}

// packer chooses machines by sequential value correction. Every shape has a value, an estimate of
// what its task adds to the bill. A pass buys the machine with the most value for its price, again
// and again. Tasks that it left for wasteful machines are worth more in the next, and so go earlier.
// Within a pass a shape loses value as its tasks go, so that shapes that suit each other end together.
type packer struct {
	shapes  []shape
	bins    []bin
	allowed allowance

	worth     []float64 // by shape: the value by its size alone
	learnt    []float64 // by shape: the value at the start of a pass
	value     []float64 // by shape
	fading    float64   // the share of its value that a shape loses as its tasks go, in this pass
	surcharge []float64 // by pool: on each machine, so that fewer are bought

	left    []int // by shape: tasks without a machine in this pass
	open    []int // the shapes in the window
	spare   []int // by shape: how many more the machine that is being filled may get
	fitting []int // buffer of topUp
	steps   int
	dice    uint64
}

// pack returns cheap machines for as many of the tasks as the allowance permits, and the steps
// that it took. Every shape must fit into some bin. It makes one pass even if steps is 0.
func pack(shapes []shape, bins []bin, allowed allowance, steps int) ([]pattern, int) {
	k := packer{
		shapes: shapes, bins: bins, allowed: allowed, worth: appraise(shapes, bins),
		surcharge: make([]float64, len(allowed.pools)), left: make([]int, len(shapes)), spare: make([]int, len(shapes)),
	}
	k.learnt, k.value = slices.Clone(k.worth), make([]float64, len(shapes))
	best := k.pass()
	for vain := 0; k.steps < steps && vain < patience*len(best.machines); vain++ {
		if p := k.pass(); p.better(&best) {
			best, vain = p, 0
		}
	}
	return best.machines, k.steps
}

// pass returns a packing, and learns from it.
func (k *packer) pass() packing {
	for i := range k.shapes {
		k.left[i], k.value[i] = k.shapes[i].count, k.learnt[i]
	}
	k.fading = maxFading * float64(k.draw(1000)) / 1000
	var p packing
	short := packing{unserved: math.MaxFloat64} // the best that ends early, with one machine for the rest
	allowed, yields := k.allowed.clone(), make([]float64, len(k.bins))
	k.open = k.open[:0]
	for next := 0; ; {
		if k.open = slices.DeleteFunc(k.open, func(i int) bool { return k.left[i] == 0 }); len(k.open) <= window/2 && next < len(k.shapes) {
			for ; next < len(k.shapes) && len(k.open) < window; next++ {
				k.open = append(k.open, next)
			}
			for b := range yields {
				yields[b] = math.Inf(1)
			}
		}
		if last, ok := k.lastMachine(&allowed); ok && next == len(k.shapes) {
			if all := (packing{append(slices.Clip(p.machines), last), p.cost + k.bins[last.bin].cost(), 0}); all.better(&short) {
				short = all
			}
		}
		m, ok := k.bestMachine(yields, &allowed)
		if !ok && next == len(k.shapes) {
			break
		} else if !ok {
			k.open = k.open[:0]
			continue
		}
		k.repeat(&p, m, &allowed)
	}
	for i, n := range k.left {
		p.unserved += float64(n) * k.worth[i]
	}
	if k.learn(&p, &allowed); short.better(&p) {
		return short
	}
	return p
}

// bestMachine returns the machine with the most value for its price. yields has that figure from
// the last look at each bin. It falls as tasks go, so most bins need no new look.
func (k *packer) bestMachine(yields []float64, allowed *allowance) (best pattern, ok bool) {
	order := make([]int, 0, len(k.bins))
	for b := range k.bins {
		if allowed.has(k.bins[b].pool, k.bins[b].hourly) {
			order = append(order, b)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(yields[b], yields[a]) })
	most := 0.0
	for _, b := range order {
		if yields[b] <= most {
			break
		}
		m := k.fill(b)
		if yields[b] = m.value / k.charge(b); yields[b] > most && len(m.parts) > 0 {
			best, most = m, yields[b]
		}
	}
	return best, most > 0
}

func (k *packer) charge(b int) float64 { return k.bins[b].cost() + k.surcharge[k.bins[b].pool] }

// repeat adds a machine to a packing, and more like it if there are tasks for many.
func (k *packer) repeat(p *packing, m pattern, allowed *allowance) {
	times, b := math.MaxInt, &k.bins[m.bin]
	for _, q := range m.parts {
		times = min(times, k.left[q.shape]/q.count)
	}
	for times = max(1, times/4); times > 0 && allowed.has(b.pool, b.hourly); times-- {
		allowed.take(b.pool, b.hourly)
		p.machines, p.cost = append(p.machines, m), p.cost+b.cost()
		for _, q := range m.parts {
			i := q.shape
			k.left[i] -= q.count
			k.value[i] = k.learnt[i] * (1 - k.fading + k.fading*float64(k.left[i])/float64(k.shapes[i].count))
		}
	}
}

// lastMachine returns the cheapest machine that holds all open tasks, if there is one.
func (k *packer) lastMachine(allowed *allowance) (last pattern, ok bool) {
	var all shape
	for _, i := range k.open {
		for d, need := range k.shapes[i].need {
			all.need[d] += float64(k.left[i]) * need
		}
		all.gap = max(all.gap, k.shapes[i].gap)
	}
	for b := range k.bins {
		bin, m := &k.bins[b], pattern{bin: b, room: k.bins[b].room}
		if allowed.has(bin.pool, bin.hourly) && m.fit(&all) > 0 && (!ok || bin.cost() < k.bins[last.bin].cost()) &&
			!slices.ContainsFunc(k.open, func(i int) bool { return k.left[i] > k.shapes[i].most[b] }) {
			last, ok = m, true
		}
	}
	if !ok || len(k.open) == 0 {
		return last, false
	}
	for _, i := range k.open {
		last.parts = append(last.parts, part{i, k.left[i]})
	}
	return last, true
}

// learn moves the value of each shape towards what its tasks have cost in a packing.
func (k *packer) learn(p *packing, allowed *allowance) {
	paid := make([]float64, len(k.shapes))
	for _, m := range p.machines {
		value := 0.0
		for _, q := range m.parts {
			value += float64(q.count) * k.learnt[q.shape]
		}
		rate := min(k.charge(m.bin)/value, 2)
		for _, q := range m.parts {
			paid[q.shape] += float64(q.count) * rate
		}
	}
	for i := range k.shapes {
		rate := (paid[i] + 2*float64(k.left[i])) / float64(k.shapes[i].count)
		step := learning * float64(k.draw(1000)) / 1000
		k.learnt[i] = (1-forgetting)*k.learnt[i]*(1+step*(rate-1))*(1+jitter*float64(k.draw(2001)-1000)/1000) + forgetting*k.worth[i]
	}
	for pool, l := range allowed.pools {
		if p.unserved > 0 && min(l.machines, allowed.all.machines) <= 0 && len(p.machines) > 0 {
			each := p.cost / float64(len(p.machines))
			k.surcharge[pool] = min(max(2*k.surcharge[pool], each/20), 100*each)
		} else {
			k.surcharge[pool] *= 0.9
		}
	}
}

// appraise returns what a task of each shape is worth by its size. Resources get the prices at
// which the tasks are worth most while no machine is worth more than it costs. A part of the price
// is spread evenly, so that what is plentiful is not left over for the last machines.
func appraise(shapes []shape, bins []bin) []float64 {
	var total, even vector
	for i := range shapes {
		for d, need := range shapes[i].need {
			total[d] += need * float64(shapes[i].count)
		}
	}
	scaled := func(prices vector) vector {
		dearest := 1e-300
		for b := range bins {
			dearest = max(dearest, dot(prices, bins[b].room)/bins[b].cost())
		}
		for d := range prices {
			prices[d] /= dearest
		}
		return prices
	}
	for d := range even {
		if total[d] > 0 {
			var one vector
			one[d] = 1
			even[d] = scaled(one)[d]
		}
	}
	even = scaled(even)
	prices := even
	for factor := 4.0; factor > 1.005; factor = math.Pow(factor, 0.9) {
		for i := range 2 * len(prices) {
			other := prices
			other[i/2] *= []float64{factor, 1 / factor}[i%2]
			if other = scaled(other); dot(other, total) > dot(prices, total) {
				prices = other
			}
		}
	}
	worth := make([]float64, len(shapes))
	for i := range shapes {
		worth[i] = (1-blend)*dot(prices, shapes[i].need) + blend*dot(even, shapes[i].need) + 1e-6
	}
	return worth
}

func dot(a, b vector) float64 { return a[0]*b[0] + a[1]*b[1] + a[2]*b[2] + a[3]*b[3] }
