package agent

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Limits of reading the numbers of tasks.
const (
	numberTimeout = 2 * time.Second
	numbersAtOnce = 16
)

// NumberReader is a Prober that can read the numbers that tasks serve; see health.Prober.Number.
type NumberReader interface {
	Number(ctx context.Context, id dcos.TaskID, c dcos.Check, sample string) (milli int64, err error)
}

// ListReader is a Prober that can read the lists that tasks serve; see health.Prober.Text.
type ListReader interface {
	Text(ctx context.Context, id dcos.TaskID, c dcos.Check) (string, error)
}

// readGauges reads gauges in the background. Volumes are measured one after the other.
func (a *Agent) readGauges(ctx context.Context, e ReadGauges) {
	read, room := a.number, make(chan struct{}, numbersAtOnce)
	if e.Disk {
		read, room = a.fullest, make(chan struct{}, 1)
	}
	a.work.Go(func() { // until each has had its time, or ctx ends
		all := make([]wire.Reading, len(e.Gauges))
		var reading sync.WaitGroup
		for i, g := range e.Gauges {
			room <- struct{}{}
			reading.Go(func() {
				defer func() { <-room }()
				var err error
				if all[i] = (wire.Reading{App: g.App, Task: g.Task, Disk: g.Disk, List: g.List}); g.List {
					all[i].Text, err = a.readList(ctx, g)
				} else {
					all[i].Milli, err = read(ctx, g)
				}
				if err != nil {
					all[i].Why = cut(err.Error())
				}
			})
		}
		if reading.Wait(); ctx.Err() == nil {
			a.put(GaugesRead{Disk: e.Disk, Readings: all})
		}
	})
}

func (a *Agent) number(ctx context.Context, g Gauge) (int64, error) {
	r, ok := a.p.Prober.(NumberReader)
	if !ok {
		return 0, errors.New("this node reads no numbers")
	}
	ctx, cancel := context.WithTimeout(ctx, numberTimeout)
	defer cancel()
	return r.Number(ctx, g.At, dcos.Check{Probe: dcos.ProbeHTTP, Local: g.Local, Port: g.Port, Path: g.Path}, g.Sample)
}

func (a *Agent) readList(ctx context.Context, g Gauge) (string, error) {
	r, ok := a.p.Prober.(ListReader)
	if !ok {
		return "", errors.New("this node reads no lists")
	}
	ctx, cancel := context.WithTimeout(ctx, numberTimeout)
	defer cancel()
	text, err := r.Text(ctx, g.At, dcos.Check{Probe: dcos.ProbeHTTP, Local: g.Local, Port: g.Port, Path: g.Path})
	if len(text) > wire.MaxList || !utf8.ValidString(text) {
		return "", fmt.Errorf("the answer is not a text of at most %d KiB", wire.MaxList>>10)
	}
	return text, err
}

// fullest returns the thousandths in use of a task's fullest volume.
func (a *Agent) fullest(ctx context.Context, g Gauge) (milli int64, err error) {
	if a.p.Volumes == nil || len(g.Mounts) == 0 {
		return 0, errors.New("the task has no volume")
	}
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	for _, m := range g.Mounts {
		size := max(mebibytes(m.Size), 1)
		used, err := a.p.Volumes.Measure(ctx, m.Volume, size)
		if err != nil {
			return 0, err
		}
		milli = max(milli, int64(1000*float64(min(used, size))/float64(size)))
	}
	return milli, nil
}
