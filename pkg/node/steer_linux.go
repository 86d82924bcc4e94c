package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// steering is a decision that the leader makes again and again, from the state and from figures
// that are not in it. Each runs in a goroutine of its own, so a slow one delays no other.
type steering struct {
	name  string // continues "cannot"
	every time.Duration
	// begin and end, if set, are called when this master starts and stops leading.
	begin, end func()
	// decide returns what to propose. Its next call sees the effect. The state may refuse any of
	// the commands, because it has changed meanwhile.
	decide func(v state.View, now dcos.Time) []state.Command
	// urgent, if set, is called like decide as soon as kick receives.
	urgent func(v state.View, now dcos.Time) []state.Command
	kick   <-chan struct{}
}

// steerings returns all that the leader decides from figures.
func (m *master) steerings() []steering {
	return []steering{m.sizes.sizing(), m.sizes.lending(), m.scaling.steering(), m.growth.steering(), m.moves.steering(), metering()}
}

// metering divides what rented machines cost among the work on them.
func metering() steering {
	var meter cost.Meter
	return steering{name: "record the rent", every: cost.MeterEvery, begin: func() { meter = cost.Meter{} }, decide: meter.Step}
}

// used passes on what an agent reports.
func (m *master) used(e dispatch.Used) {
	m.trend.used(e)
	m.sizes.used(e)
	m.growth.used(m.raft.View(), e)
	m.scaling.used(e)
	m.moves.used(m.raft.View(), e)
}

// read passes on the figures that an agent was asked for.
func (m *master) read(node dcos.NodeID, all []wire.Reading) {
	m.growth.read(all)
	m.scaling.readings(node, all)
}

// steerBatch bounds the commands of one proposal, so that other writes get their turn.
const steerBatch = 256

// steer runs the steerings whenever this master leads, until ctx ends.
func (m *master) steer(ctx context.Context, l leadership) error {
	for {
		term, err := l.Lead(ctx)
		if err != nil {
			return unlessDone(ctx, err)
		}
		var running sync.WaitGroup
		for _, s := range append(m.steerings(), m.movingVolumes(term), m.surveying(term), m.rebooting(term), m.savingSnapshots(term)) {
			running.Go(func() { m.runSteering(term, s) }) // ends with the term
		}
		<-term.Done()
		running.Wait()
	}
}

func (m *master) runSteering(term context.Context, s steering) {
	if s.begin != nil {
		s.begin()
	}
	if s.end != nil {
		defer s.end()
	}
	tick := time.NewTicker(s.every)
	defer tick.Stop()
	for logged := ""; ; {
		decide := s.decide
		select {
		case <-term.Done():
			return
		case <-tick.C:
			tick.Reset(coarse.Round(s.every))
		case <-s.kick:
			decide = s.urgent
		}
		for part := range slices.Chunk(decide(m.raft.View(), dcos.TimeOf(time.Now())), steerBatch) {
			err := m.propose(term, part...)
			if err == nil || term.Err() != nil || errors.Is(err, dcos.ErrConflict) || errors.Is(err, dcos.ErrNotFound) || err.Error() == logged {
				continue
			}
			logged = err.Error() // log a lasting error, such as a full disk, once
			m.log.Warn("cannot "+s.name, "err", err)
		}
	}
}
