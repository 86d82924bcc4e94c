package size

import (
	"math"
	"slices"
	"time"
)

const (
	// Days is how many days of use a history remembers.
	Days = 8
	// BusyPercentile picks the hour whose average counts as an app's busy hour.
	BusyPercentile = 90

	day = 24 * time.Hour
	// recentOver is the time constant of the average that follows a rise of CPU use. It is
	// shorter during the first two hours. A shorter one would book every spike.
	recentOver = 20 * time.Minute
	// mostCPU and mostMem cut wild figures down to what arithmetic can bear.
	mostCPU = 1 << 30 // thousandths of a core
	mostMem = 1 << 50 // bytes
)

// history is what one instance of an app has used. Its hours and days are those during
// which the app was measured, not those of a clock. So an app that sleeps forgets nothing,
// and a clock that jumps changes nothing.
type history struct {
	measured time.Duration
	// hours holds the average CPU use of each full hour, in thousandths of a core, oldest first.
	hours []uint32
	// sum is the CPU use of the current hour, in thousandths of a core times seconds.
	sum    float64
	recent float64
	// peaks holds the highest memory use of any instance in bytes, for today and each day before.
	peaks [Days + 1]int64

	busy uint32 // derived from hours
}

// add notes that an instance has used cpu on average for a time, and at most mem.
func (h *history) add(d time.Duration, cpu float64, mem int64) {
	if over := min(recentOver, h.measured/6); over > 0 {
		h.recent += (cpu - h.recent) * -math.Expm1(-d.Seconds()/over.Seconds())
	} else {
		h.recent = cpu
	}
	h.peaks[0] = max(h.peaks[0], mem)
	for d > 0 {
		part := min(d, time.Hour-h.measured%time.Hour)
		h.sum += cpu * part.Seconds()
		h.measured, d = h.measured+part, d-part
		if h.measured%time.Hour == 0 {
			h.endHour()
		}
	}
}

func (h *history) endHour() {
	if len(h.hours) == Days*24 {
		h.hours = slices.Delete(h.hours, 0, 1)
	}
	h.hours, h.sum = append(h.hours, uint32(math.Round(h.sum/time.Hour.Seconds()))), 0
	h.findBusy()
	if h.measured%day == 0 {
		copy(h.peaks[1:], h.peaks[:])
		h.peaks[0] = 0
	}
}

func (h *history) findBusy() {
	if len(h.hours) == 0 {
		return
	}
	var room [Days * 24]uint32
	sorted := append(room[:0], h.hours...)
	slices.Sort(sorted)
	h.busy = sorted[(len(sorted)*BusyPercentile+99)/100-1]
}

// busyCPU returns the average CPU use of a busy hour. Within the first hour that is the
// average so far.
func (h *history) busyCPU() float64 {
	if len(h.hours) == 0 && h.measured > 0 {
		return h.sum / h.measured.Seconds()
	}
	return float64(h.busy)
}

// peakMem returns the highest memory use in bytes, or 0 if none was measured.
func (h *history) peakMem() int64 { return slices.Max(h.peaks[:]) }
