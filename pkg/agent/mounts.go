package agent

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Masters give a network volume to the next task when they hear of the last one's end. Two rules
// here make that safe:
//
//   - The end is reported only once the volume is unmounted, and so has all that was written.
//   - Restored masters may not know who has a volume. So they extend the lease of no task that they
//     do not want, and nothing is mounted for them until all earlier leases have ended.

// MountVolumes mounts network volumes for a task until its Cleanup. It is idempotent, and
// VolumesAttached answers it.
type MountVolumes struct {
	Task   dcos.TaskID
	Mounts []dcos.Mount
}

func (MountVolumes) isEffect() {}

const waitsForLeases = dcos.VolumeWait + "is mounted in about a minute, when the leases from before the restore of the masters have ended"

func (t *task) networkVolumes() (out []dcos.Mount) {
	for _, m := range t.rec.Launch.Mounts {
		if m.Network != nil {
			out = append(out, m)
		}
	}
	return out
}

func (t *task) lacksMounts() bool {
	return slices.ContainsFunc(t.networkVolumes(), func(m dcos.Mount) bool { return t.dirs[m.Key()] == "" })
}

// unmounting reports whether the report of a task's end waits for its cleanup.
func (t *task) unmounting() bool {
	return t.rec.Phase == phaseEnded && slices.ContainsFunc(t.networkVolumes(), func(m dcos.Mount) bool { return !m.Network.Shared })
}

// explainUnmounting tells the masters, once, why a task that has run does not end.
func (c *Core) explainUnmounting(now time.Time, t *task, err error) {
	if t.unmounting() && t.tries == 0 && t.rec.Exit != nil {
		c.reportOf(now, dcos.Status{
			Task: t.id(), Epoch: t.rec.Launch.Epoch, State: dcos.TaskRunning,
			Message: dcos.VolumeWait + "is still mounted, though it has ended; mend this, or reboot its machine: " + err.Error(),
		})
	}
}

// distrustHolders follows the first assignment of restored masters.
func (c *Core) distrustHolders(now time.Time) {
	for _, t := range c.sorted() {
		if t.rec.Stop != "" && !t.ended() && len(t.networkVolumes()) > 0 {
			t.rec.Disowned = true
			c.putTask(t)
		}
	}
	if len(c.cfg.Node.Drivers) > 0 {
		c.volumes.wary = true
		c.record(record{Wary: new(true)})
		c.awaitOldLeases(now)
	}
}

func (c *Core) awaitOldLeases(now time.Time) {
	if c.volumes.wary {
		c.volumes.mountAt = now.Add(dcos.LeaseFor + dcos.LeaseMargin)
	}
}

func (c *Core) mountsDue(now time.Time) {
	if v := &c.volumes; v.wary && !v.mountAt.After(now) {
		v.wary, v.mountAt = false, time.Time{}
		c.record(record{Wary: new(false)})
		for _, t := range c.sorted() {
			c.advance(now, t)
		}
	}
}

// disowned reports whether the masters of this session may not know that a task has network volumes.
func (c *Core) disowned(t *task) bool {
	return t.rec.Disowned || c.link.term >= c.seen.Term+dcos.RestoreStep && len(t.networkVolumes()) > 0
}
