package consensus

import (
	"time"

	"github.com/dcos-go/dcos/pkg/machine/coarse"
)

// restTicks is how many ticks an idle Core gets at a time.
const restTicks = 10

// pacer decides when the Core gets its ticks: one by one, or several at a time
// while it is idle, so that the machine of a sole master can sleep.
type pacer struct {
	tick    time.Duration
	ticker  *time.Ticker
	resting bool
	last    time.Time     // when ticks were last given while resting
	part    time.Duration // of a tick that has passed since then
}

func newPacer(tick time.Duration) *pacer {
	return &pacer{tick: tick, ticker: time.NewTicker(tick)}
}

// passed returns how many ticks to give when the ticker has fired. Ticks that a
// paused process has missed are not made up for.
func (p *pacer) passed() int {
	if !p.resting {
		return 1
	}
	now := time.Now()
	p.part += min(now.Sub(p.last), restTicks*p.tick*3/2) // package coarse may lengthen a rest by half
	p.last = now
	n := p.part / p.tick
	p.part %= p.tick
	return int(n)
}

// rest starts, continues or ends a rest.
func (p *pacer) rest(idle bool) {
	switch {
	case idle:
		p.ticker.Reset(coarse.Round(restTicks * p.tick))
	case p.resting:
		p.ticker.Reset(p.tick)
	}
	if idle != p.resting {
		p.resting, p.last = idle, time.Now()
	}
}

// wake ends a rest because of an event, and returns how many ticks come before
// the event.
func (p *pacer) wake() int {
	if !p.resting {
		return 0
	}
	n := p.passed()
	p.rest(false)
	return n
}
