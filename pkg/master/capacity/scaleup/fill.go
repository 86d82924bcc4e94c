package scaleup

import (
	"math"
	"slices"
)

// vector holds CPUs, memory, disk and GPUs. Its numbers are whole, so sums are exact.
type vector [4]float64

const memory = 1 // in a vector

// shape is a number of tasks that the packer need not tell apart.
type shape struct {
	need  vector
	gap   float64 // see dcos.Allocation.Gap
	count int
	most  []int // by bin: how many of them the rules allow on one machine
}

// part is so many tasks of a shape.
type part struct{ shape, count int }

// pattern is the load of one machine.
type pattern struct {
	bin   int
	parts []part
	room  vector  // that is left, without regard to burst
	burst float64 // the largest gap
	value float64
}

// fit returns how many more tasks of a shape there is room for.
func (p *pattern) fit(s *shape) int {
	n := float64(math.MaxInt32)
	for d, room := range p.room {
		if d == memory {
			room -= max(p.burst, s.gap)
		}
		if need := s.need[d]; room < need {
			return 0
		} else if need > 0 {
			n = min(n, room/need)
		}
	}
	return int(n)
}

// add puts n tasks of a shape into a pattern, or takes them out if n is negative.
func (k *packer) add(p *pattern, i, n int) {
	s := &k.shapes[i]
	for d := range p.room {
		p.room[d] -= float64(n) * s.need[d]
	}
	p.value += float64(n) * k.value[i]
	at := slices.IndexFunc(p.parts, func(q part) bool { return q.shape == i })
	if at < 0 {
		at, p.parts = len(p.parts), append(p.parts, part{shape: i})
	}
	p.parts[at].count += n
	if p.burst = max(p.burst, s.gap); p.parts[at].count > 0 {
		return
	}
	p.parts, p.burst = slices.Delete(p.parts, at, at+1), 0
	for _, q := range p.parts {
		p.burst = max(p.burst, k.shapes[q.shape].gap)
	}
}

// fill returns a valuable load for one machine, from the open shapes. It fills the machine, and
// then again and again takes a few tasks out and refills it.
func (k *packer) fill(bin int) pattern {
	for _, i := range k.open {
		k.spare[i] = min(k.left[i], k.shapes[i].most[bin])
	}
	best := pattern{bin: bin, room: k.bins[bin].room}
	k.topUp(&best, -1)
	var next pattern
	for try := 0; try < refills && len(best.parts) > 0 && len(k.open) > 1; try++ {
		parts := append(next.parts[:0], best.parts...)
		next = best
		next.parts = parts
		k.vary(&next)
		if next.value >= best.value {
			best, next = next, best
			continue
		}
		for _, q := range next.parts {
			k.spare[q.shape] += q.count
		}
		for _, q := range best.parts {
			k.spare[q.shape] -= q.count
		}
	}
	return best
}

// vary takes some tasks out of a pattern, and puts others in.
func (k *packer) vary(p *pattern) {
	out := -1
	for n := 1 + k.draw(3); n > 0 && len(p.parts) > 0; n-- {
		q := p.parts[k.draw(len(p.parts))]
		count := 1 + k.draw(1+k.draw(q.count))
		k.add(p, q.shape, -count)
		k.spare[q.shape] += count
		out = q.shape
	}
	if i := k.open[k.draw(len(k.open))]; i != out && k.spare[i] > 0 && p.fit(&k.shapes[i]) > 0 {
		k.add(p, i, 1)
		k.spare[i]--
	}
	k.topUp(p, out)
}

// topUp adds tasks until none fits. The first is not of the shape avoid, if any other fits.
func (k *packer) topUp(p *pattern, avoid int) {
	fitting := append(k.fitting[:0], k.open...)
	for k.fitting = fitting; len(fitting) > 0; avoid = -1 {
		var i int
		if i, fitting = k.choose(p, fitting, avoid); i < 0 {
			return
		}
		n := max(1, min(p.fit(&k.shapes[i])/4, k.spare[i]))
		k.add(p, i, n)
		k.spare[i] -= n
	}
}

// choose returns the shape to add next, or -1, and those among the given that still fit. It prefers
// tasks whose proportions are those of the room that is left, and large ones, since the small ones
// are needed for the gaps.
func (k *packer) choose(p *pattern, among []int, avoid int) (best int, fitting []int) {
	k.steps += len(among) + choiceSteps
	var per vector
	for d, room := range p.room {
		per[d] = 1 / max(room, 1)
	}
	best, fitting = -1, among[:0]
	most, room := -1.0, &p.room
	for _, i := range among {
		s := &k.shapes[i]
		need := &s.need
		if need[0] > room[0] || need[1]+greater(p.burst, s.gap) > room[1] || need[2] > room[2] || need[3] > room[3] || k.spare[i] == 0 {
			continue
		}
		fitting = append(fitting, i)
		share := greater(greater(need[0]*per[0], need[1]*per[1]), greater(need[2]*per[2], need[3]*per[3]))
		score := k.value[i] / (share + 1e-9) * (1 + largeFirst*share)
		if i == avoid {
			score = 0
		}
		if score > most {
			best, most = i, score
		}
	}
	return best, fitting
}

// greater is max without the care for NaN, which takes much of choose's time.
func greater(a, b float64) float64 {
	if a > b {
		return a
	}
	return b
}

// draw returns the next number below n of a fixed sequence.
func (k *packer) draw(n int) int {
	k.dice = k.dice*6364136223846793005 + 1442695040888963407
	return int((k.dice >> 32) * uint64(n) >> 32)
}
