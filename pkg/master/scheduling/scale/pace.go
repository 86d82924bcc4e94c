package scale

import (
	"math"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// tolerancePercent is how far the load may be from the target before anything changes.
	tolerancePercent = 10
	tolerance        = tolerancePercent / 100.0
	// downSteps is how often the number may go down in one calm period.
	downSteps = 5
	// peaksPerCalm bounds what a Pace remembers.
	peaksPerCalm = 32
	// longestGap is the longest time between two looks that counts as observed.
	longestGap = 2 * time.Minute
)

// Pace decides when a number of instances follows the need: up at once, and down to the most
// that was needed during a calm period. It begins with a whole calm period, and so does every
// increase, whoever has made it. The zero value is ready for use.
type Pace struct {
	at      dcos.Time // of the last look
	current uint32    // at that look
	lowered dcos.Time // when the number last went down
	peaks   []peak    // falling, and the newest last
}

// peak is the most that was needed from one time to another.
type peak struct {
	from, to dcos.Time
	need     uint32
}

// Next returns the number of instances that there should be, whatever the bounds. The load needs
// at least low and at most high instances, in fractions. Where figures are missing, low is 0 and
// high is infinite. Next must be called regularly.
func (p *Pace) Next(now dcos.Time, calm time.Duration, current uint32, low, high float64) uint32 {
	if gap := now.Sub(p.at); p.peaks == nil || gap < -time.Second || gap > longestGap || current > p.current {
		p.Hold(now, current)
	} else if current < p.current {
		p.lowered = now
	}
	p.at, p.current = now, current
	p.note(now, calm, min(whole(max(low, high)), current))
	switch most := p.peaks[0].need; {
	case exceeds(low, current):
		return whole(low)
	case spares(most, current) && now.Sub(p.lowered) >= calm/downSteps:
		return most
	}
	return current
}

// Hold begins a calm period, in which the number stays at least current.
func (p *Pace) Hold(now dcos.Time, current uint32) {
	p.peaks, p.lowered = append(p.peaks[:0], peak{now, now, current}), 0
}

// DownAt returns when the number goes down if the need stays as it was at the last look, or 0 if
// it does not.
func (p *Pace) DownAt(calm time.Duration) dcos.Time {
	at := p.lowered.Add(calm / downSteps)
	for _, k := range p.peaks {
		if spares(k.need, p.current) {
			return max(at, p.at)
		}
		at = max(at, k.to.Add(calm))
	}
	return 0
}

func (p *Pace) note(now dcos.Time, calm time.Duration, need uint32) {
	n := len(p.peaks)
	for n > 0 && p.peaks[n-1].need <= need {
		n--
	}
	if p.peaks = p.peaks[:n]; n > 1 && now.Sub(p.peaks[n-2].from) < calm/peaksPerCalm { // too close to keep apart
		p.peaks[n-2].to, p.peaks = p.peaks[n-1].to, p.peaks[:n-1]
	}
	p.peaks = append(p.peaks, peak{now, now, need})
	p.peaks = slices.DeleteFunc(p.peaks, func(k peak) bool { return k.to != now && now.Sub(k.to) >= calm })
}

// exceeds reports whether a need is too much for a number of instances.
func exceeds(need float64, instances uint32) bool { return need > float64(instances)*(1+tolerance) }

// spares reports whether a need is low enough to give up some of a number of instances.
func spares(need, instances uint32) bool {
	return need < instances && uint64(need)*100 <= uint64(instances)*(100-tolerancePercent)
}

// whole rounds a need up to instances. A hundredth of one is noise.
func whole(need float64) uint32 {
	if need <= 0 {
		return 0
	}
	return uint32(min(max(math.Ceil(need-0.01), 1), dcos.MaxInstances))
}

const (
	// A scaling down is regretted if one up follows within regretWithin calm periods. The regret
	// lasts for regretFor of them.
	regretWithin = 2
	regretFor    = 48
	// mostPatience is the most by which regrets multiply the calm period.
	mostPatience = 4
)

// patience returns the calm period of an app with these last scalings, newest first. Load that
// keeps coming back just after the calm period would make the app flap, so each regret but the
// first doubles the period.
func patience(calm time.Duration, last []dcos.Scaling, now dcos.Time) time.Duration {
	regrets := 0
	for i := 1; i < len(last) && now.Sub(last[i-1].At)/regretFor < calm; i++ {
		up, down := last[i-1], last[i]
		if up.To > up.From && down.To < down.From && up.At.Sub(down.At) < regretWithin*calm &&
			up.Cause != dcos.ScaleSchedule && down.Cause != dcos.ScaleSchedule {
			regrets++
		}
	}
	return calm * time.Duration(min(1<<max(regrets-1, 0), mostPatience))
}
