package container

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Use is what a task used since an earlier moment.
type Use struct {
	CPUMilli int64 // thousandths of a core, on average
	MemBytes int64 // now
	// The highest samples in that time.
	PeakCPUMilli, PeakMemBytes int64
	// Bytes per second, on average. Traffic is known only for tasks that have a network
	// of their own and were there before.
	NetIn, NetOut int64
	NetKnown      bool
}

// mark holds a task's counters at the last call of Meter.Use, or at its first sample.
type mark struct {
	at, netAt        time.Time
	cpu              int64  // as in meter
	in, out          int64  // bytes; the time is netAt
	rate             int64  // the last average, in thousandths of a core
	rated            bool   // there is one
	peakCPU, peakKiB uint32 // of the samples since
}

// sampled takes note of a sample.
func (k *mark) sampled(now time.Time, cpu int64, p point) {
	if k.at.IsZero() {
		k.at, k.cpu = now, cpu
	}
	if time.Duration(p.ago)*time.Millisecond >= rateOver {
		k.peakCPU = max(k.peakCPU, p.cpu)
	}
	k.peakKiB = max(k.peakKiB, p.memKiB)
}

// Use returns what every task has used since the last call. It leaves out tasks that it
// has not yet watched long enough to know, and returns nil if that is so for all that an
// earlier agent has started. It has one caller.
func (m *Meter) Use() map[dcos.TaskID]Use {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := make(map[dcos.TaskID]Use, len(m.tasks))
	err := m.each(func(name string, t *meter) {
		if use, ok := m.use(t); ok {
			m.traffic(name, t, &use)
			out[t.task] = use
		}
	})
	if err != nil || len(m.tasks) > 0 && m.now().Sub(m.began) < rateOver {
		return nil
	}
	return out
}

// use reads a task's counters, and moves its mark.
func (m *Meter) use(t *meter) (Use, bool) {
	k, now := &t.mark, m.now()
	cpu, ok := m.cpuTime(t)
	switch since := now.Sub(k.at); {
	case !ok:
		return Use{}, false
	case k.at.IsZero():
		k.at, k.cpu = now, cpu
	case since >= rateOver:
		k.rate, k.rated = max(0, (cpu-k.cpu)*1000/int64(since)), true
		k.at, k.cpu = now, cpu
	}
	if !k.rated {
		return Use{}, false
	}
	use := Use{CPUMilli: k.rate, MemBytes: m.memory(t, false)}
	use.PeakCPUMilli, use.PeakMemBytes = max(use.CPUMilli, int64(k.peakCPU)), max(use.MemBytes, int64(k.peakKiB)<<10)
	k.peakCPU, k.peakKiB = 0, 0
	return use, true
}

// traffic reads the counters of a task's interface.
func (m *Meter) traffic(name string, t *meter, use *Use) {
	if m.r.net == nil {
		return
	}
	if _, ok := m.r.net.Lookup(name); !ok {
		return
	}
	dir := "/sys/class/net/" + m.r.net.Link(name) + "/statistics/"
	text := m.read(dir + "tx_bytes") // the machine's end sends what the task receives
	if text == nil {
		return
	}
	in := number(text)
	sent, now := number(m.read(dir+"rx_bytes")), m.now()
	if since := now.Sub(t.mark.netAt); !t.mark.netAt.IsZero() && since > 0 && in >= t.mark.in && sent >= t.mark.out {
		use.NetKnown = true
		use.NetIn = int64(float64(in-t.mark.in) / since.Seconds())
		use.NetOut = int64(float64(sent-t.mark.out) / since.Seconds())
	}
	t.mark.in, t.mark.out, t.mark.netAt = in, sent, now
}
