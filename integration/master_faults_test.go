//go:build proof

package integration

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// fault is a fault injected into masters.
type fault struct {
	name  string
	begin func(ctx context.Context, c *cluster, victim *hosts.Host) (end func() error, err error)
	// leader is set if the victim must be the leader; otherwise it is any master.
	leader bool
}

// noEnd is the end of faults that need none: systemd restarts a killed process.
func noEnd() error { return nil }

// processFaults affect the processes and disks of masters.
var processFaults = []fault{
	{name: "leader killed", leader: true, begin: killed},
	{name: "master killed", begin: killed},
	{name: "all killed", begin: func(_ context.Context, c *cluster, _ *hosts.Host) (func() error, error) {
		var errs []error
		for _, h := range c.masters {
			errs = append(errs, killUnit(h))
		}
		return noEnd, errors.Join(errs...)
	}},
	{name: "leader paused", leader: true, begin: paused},
	{name: "master paused", begin: paused},
	replacedLeader,
	{name: "leader's disk slow", leader: true, begin: slowDisk("delay_enter=200ms")},
	{name: "leader's disk stalls", leader: true, begin: slowDisk("delay_enter=2500ms")},
	{name: "master's disk stalls", begin: slowDisk("delay_enter=2500ms")},
	{name: "leader's disk throttled", leader: true, begin: throttled},
	{name: "all disks slow", begin: func(ctx context.Context, c *cluster, _ *hosts.Host) (func() error, error) {
		return onAll(c.masters, func(h *hosts.Host) (func() error, error) { return slowDisk("delay_enter=100ms")(ctx, c, h) })
	}},
}

// networkFaults affect traffic between masters. Clients can reach all masters
// except an isolated one.
var networkFaults = []fault{
	{name: "leader cut off", leader: true, begin: cut(true, true)},
	{name: "leader deaf", leader: true, begin: cut(true, false)},
	{name: "leader mute", leader: true, begin: cut(false, true)},
	{name: "master cut off", begin: cut(true, true)},
	{name: "master mute", begin: cut(false, true)},
	{name: "leader isolated", leader: true, begin: func(_ context.Context, _ *cluster, h *hosts.Host) (func() error, error) {
		return h.Heal, h.Partition()
	}},
	{name: "one connects the others", begin: func(_ context.Context, c *cluster, bridge *hosts.Host) (func() error, error) {
		ends := slices.DeleteFunc(slices.Clone(c.masters), func(h *hosts.Host) bool { return h == bridge })
		return lose(c, 100, [2]*hosts.Host{ends[0], ends[1]}, [2]*hosts.Host{ends[1], ends[0]})
	}},
	{name: "a third of packets lost", begin: func(_ context.Context, c *cluster, _ *hosts.Host) (func() error, error) {
		var ways [][2]*hosts.Host
		for _, from := range c.masters {
			for _, to := range c.masters {
				if from != to {
					ways = append(ways, [2]*hosts.Host{from, to})
				}
			}
		}
		return lose(c, 33, ways...)
	}},
}

func killed(_ context.Context, _ *cluster, h *hosts.Host) (func() error, error) {
	return noEnd, killUnit(h)
}

func paused(_ context.Context, _ *cluster, h *hosts.Host) (func() error, error) {
	pid, err := mainPid(h)
	if err != nil {
		return nil, err
	}
	return func() error { return h.Kill(pid, syscall.SIGCONT) }, h.Kill(pid, syscall.SIGSTOP)
}

// replacedLeader makes a leader that does not know of its successor. It is paused until the
// others have elected one, and wakes up cut off from them.
var replacedLeader = fault{name: "leader replaced while paused", leader: true, begin: func(ctx context.Context, c *cluster, h *hosts.Host) (func() error, error) {
	resume, err := paused(ctx, c, h)
	if err != nil {
		return resume, err
	}
	heal, err := cut(true, true)(ctx, c, h)
	// Try twice: each call times out on the paused master, and another fault may block the election.
	for range 2 {
		if next := c.leadsNow(ctx); next != nil && next != h {
			break
		}
	}
	return heal, errors.Join(err, resume())
}}

// diskSyncs are the system calls that wait for the disk.
const diskSyncs = "fdatasync,fsync"

func slowDisk(how string) func(context.Context, *cluster, *hosts.Host) (func() error, error) {
	return func(ctx context.Context, _ *cluster, h *hosts.Host) (func() error, error) {
		pid, err := mainPid(h)
		if err != nil {
			return nil, err
		}
		return h.Inject(ctx, pid, diskSyncs, how)
	}
}

func throttled(_ context.Context, _ *cluster, h *hosts.Host) (func() error, error) {
	pid, err := mainPid(h)
	if err != nil {
		return nil, err
	}
	return h.Throttle(pid, 10)
}

// onAll begins a fault on several hosts concurrently. If that fails for one of
// them, it ends the fault on the others.
func onAll(all []*hosts.Host, begin func(*hosts.Host) (func() error, error)) (func() error, error) {
	ends := make([]func() error, len(all))
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i, h := range all {
		wg.Go(func() { ends[i], errs[i] = begin(h) })
	}
	wg.Wait()
	end := func() error {
		var errs []error
		for _, e := range ends {
			if e != nil {
				errs = append(errs, e())
			}
		}
		return errors.Join(errs...)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, errors.Join(err, end())
	}
	return end, nil
}

// cut separates a master from the others, in one direction or both.
func cut(in, out bool) func(context.Context, *cluster, *hosts.Host) (func() error, error) {
	return func(_ context.Context, c *cluster, h *hosts.Host) (func() error, error) {
		var ways [][2]*hosts.Host
		for _, other := range c.masters {
			if other == h {
				continue
			}
			if in {
				ways = append(ways, [2]*hosts.Host{other, h})
			}
			if out {
				ways = append(ways, [2]*hosts.Host{h, other})
			}
		}
		return lose(c, 100, ways...)
	}
}

// lose drops a percentage of the packets in the given directions.
func lose(c *cluster, percent int, ways ...[2]*hosts.Host) (func() error, error) {
	set := func(percent int) error {
		var errs []error
		for _, w := range ways {
			errs = append(errs, c.net.Loss(w[0], w[1], percent))
		}
		return errors.Join(errs...)
	}
	return func() error { return set(0) }, set(percent)
}

// plan is a fault with random times and a random victim.
type plan struct {
	fault
	after, lasts time.Duration
	victim       int
}

// draw returns a random plan. If first is not negative it is the index of the
// fault.
func draw(random *rand.Rand, of []fault, first int) plan {
	if first < 0 {
		first = random.IntN(len(of))
	}
	return plan{
		fault: of[first%len(of)], victim: random.IntN(1 << 16),
		after: time.Duration(random.Int64N(int64(1200 * time.Millisecond))), lasts: 300*time.Millisecond + time.Duration(random.Int64N(int64(3*time.Second))),
	}
}

// faultCounts counts the injected faults by name.
type faultCounts struct {
	mu    sync.Mutex
	times map[string]int
}

func (f *faultCounts) add(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.times[name]++
}

// injectFaults injects random faults one after the other until ctx is done. It
// skips faults that cannot begin because of another one.
func (c *cluster) injectFaults(ctx context.Context, t *testing.T, random *rand.Rand, of []fault, first int, seen *faultCounts) {
	for {
		p := draw(random, of, first)
		first = -1
		if pause(ctx, p.after) != nil {
			return
		}
		victim := c.masters[p.victim%len(c.masters)]
		if p.leader {
			if h := c.leadsNow(ctx); h != nil {
				victim = h
			}
		}
		end, err := p.begin(ctx, c, victim)
		if err != nil {
			if ctx.Err() == nil {
				t.Logf("%s on %s: %v", p.name, victim.Name(), err)
			}
			if end != nil {
				_ = end() // it may have begun partly
			}
			continue
		}
		seen.add(p.name)
		_ = pause(ctx, p.lasts) // the fault must be ended even if ctx is done
		if err := end(); err != nil {
			t.Errorf("end %s on %s: %v", p.name, victim.Name(), err)
		}
	}
}

// leadsNow asks all masters for the leader and returns the one with the highest
// term, or nil if they know none.
func (c *cluster) leadsNow(ctx context.Context) *hosts.Host {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	term, address := uint64(0), ""
	for _, h := range c.masters {
		wg.Go(func() {
			api, err := c.on(h)
			if err != nil {
				return
			}
			s, err := api.Cluster(ctx)
			mu.Lock()
			defer mu.Unlock()
			if err == nil && s.Leader != "" && s.Term > term {
				term, address = s.Term, s.Leader
			}
		})
	}
	wg.Wait()
	for _, h := range c.masters {
		if address == fmt.Sprintf("%s:8443", h.IP()) {
			return h
		}
	}
	return nil
}
