package agent

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// kept holds the tasks that are cleaned up except for their sandboxes. Only collect
// decides which sandboxes are removed.
type kept struct {
	apps  map[dcos.AppID][]*task // by shelfOf, in the order of their ends
	ids   map[dcos.TaskID]bool
	bytes map[dcos.TaskID]int64 // sizes of the sandboxes, where measured
	total int64                 // sum of bytes
	dueAt time.Time             // when the next sandbox expires; zero if none is kept
}

func newKept() kept {
	return kept{apps: make(map[dcos.AppID][]*task), ids: make(map[dcos.TaskID]bool), bytes: make(map[dcos.TaskID]int64)}
}

func (k *kept) holds(id dcos.TaskID) bool { return k.ids[id] }

// keepPerJob is how many times as many sandboxes a job keeps as an app: an array has many
// tasks, and each has a log of its own to be read.
const keepPerJob = 100

// shelfOf returns the key under which the sandbox of a task is counted: the id of its app.
// Each run has an app of its own, and so has each container of a framework: those of one job
// or framework share the part up to the last slash.
func shelfOf(t *task) dcos.AppID {
	app := t.rec.Launch.App
	if job, _ := path.Split(string(app)); app.OfFramework() || ofRun(t) {
		return dcos.AppID(job)
	}
	return app
}

func ofRun(t *task) bool {
	run := t.id().Run()
	return path.Base(string(t.rec.Launch.App)) == string(run) && run.Check() == nil
}

// room returns how many sandboxes are kept under a key of shelfOf.
func (c *Core) room(shelf dcos.AppID) int {
	if strings.HasSuffix(string(shelf), "/") {
		return min(c.cfg.KeepPerApp, maxKept) * keepPerJob
	}
	return c.cfg.KeepPerApp
}

func (k *kept) add(t *task) {
	app := shelfOf(t)
	list := k.apps[app]
	i, _ := slices.BinarySearchFunc(list, t, func(a, b *task) int {
		if a.rec.EndedAt <= b.rec.EndedAt {
			return -1
		}
		return 1
	})
	k.apps[app] = slices.Insert(list, i, t)
	k.ids[t.id()] = true
}

// remove forgets a task whose sandbox was removed.
func (k *kept) remove(t *task) {
	app := shelfOf(t)
	list := slices.DeleteFunc(k.apps[app], func(o *task) bool { return o == t })
	if len(list) == 0 {
		delete(k.apps, app)
	} else {
		k.apps[app] = list
	}
	delete(k.ids, t.id())
	k.measure(t.id(), 0)
}

// expire has the sandboxes looked at again by a time.
func (k *kept) expire(at time.Time) {
	if k.dueAt.IsZero() || at.Before(k.dueAt) {
		k.dueAt = at
	}
}

// measure records the size of a sandbox.
func (k *kept) measure(id dcos.TaskID, bytes int64) {
	k.total += bytes - k.bytes[id]
	if k.bytes[id] = bytes; bytes == 0 {
		delete(k.bytes, id)
	}
}

// keep keeps the sandbox of an ended task for a while.
func (c *Core) keep(t *task) {
	c.kept.add(t)
	if c.cfg.KeepBytes > 0 {
		c.do(MeasureSandbox{Task: t.id()})
	}
}

func (c *Core) onSandboxMeasured(now time.Time, ev SandboxMeasured) {
	if c.kept.holds(ev.Task) && ev.Bytes >= 0 {
		c.kept.measure(ev.Task, ev.Bytes)
		c.collect(now)
	}
}

// collectDue removes expired sandboxes.
func (c *Core) collectDue(now time.Time) {
	if !c.kept.dueAt.IsZero() && !c.kept.dueAt.After(now) {
		c.collect(now)
	}
}

// collect removes sandboxes that are too many, too old or too large.
func (c *Core) collect(now time.Time) {
	k := &c.kept
	k.dueAt = time.Time{}
	for _, app := range sortedKeys(k.apps) {
		list := k.apps[app]
		for i, t := range list {
			due := t.rec.EndedAt.Std().Add(c.cfg.KeepFor)
			if len(list)-i > c.room(app) || !due.After(now) {
				c.removeSandbox(t)
				continue
			}
			k.expire(due)
			break // the others ended later
		}
	}
	if len(k.ids) > maxKept {
		c.collectOldest(maxKept * 9 / 10)
	}
	c.collectLarge(now)
}

// resultsStay is for how long the sandbox of a run does not count toward KeepBytes, so that its
// files can be fetched.
const resultsStay = time.Hour

// collectLarge removes sandboxes until the rest is within KeepBytes: those that are too large by
// themselves, and then the oldest.
func (c *Core) collectLarge(now time.Time) {
	k, limit := &c.kept, c.cfg.KeepBytes
	if limit <= 0 || k.total <= limit {
		return
	}
	var counted []*task
	var total int64
	for _, t := range c.oldestKept() {
		switch bytes, due := k.bytes[t.id()], t.rec.EndedAt.Std().Add(resultsStay); {
		case bytes == 0 || t.step == stepRemove:
		case ofRun(t) && due.After(now):
			k.expire(due)
		case bytes > limit:
			c.removeSandbox(t)
		default:
			counted, total = append(counted, t), total+bytes
		}
	}
	for _, t := range counted {
		if total > limit && t.step == stepNone {
			total -= k.bytes[t.id()]
			c.removeSandbox(t)
		}
	}
}

// collectOldest removes sandboxes of all apps, oldest first, until n remain.
func (c *Core) collectOldest(n int) {
	all := c.oldestKept()
	for _, t := range all[:max(0, len(all)-n)] {
		c.removeSandbox(t)
	}
}

// makeRoom removes all kept sandboxes if the disk is almost full, because running tasks
// need the space more. It reports whether any removal is under way.
func (c *Core) makeRoom(u wire.Usage) (removing bool) {
	if u.DiskTotal-u.DiskBytes >= u.DiskTotal/16 {
		return false
	}
	for _, t := range c.oldestKept() {
		if t.step == stepNone {
			c.do(Note{Text: "the disk is almost full: removing the sandbox of an ended task", Task: t.id(), Why: fmt.Sprintf("%d of %d MiB are in use", u.DiskBytes>>20, u.DiskTotal>>20)})
			c.removeSandbox(t)
		}
		removing = removing || t.tries == 0 // a removal that fails frees nothing
	}
	return removing
}

// oldestKept returns the tasks whose sandboxes are kept, in the order of their ends.
func (c *Core) oldestKept() []*task {
	var all []*task
	for _, app := range sortedKeys(c.kept.apps) {
		all = append(all, c.kept.apps[app]...)
	}
	slices.SortStableFunc(all, func(a, b *task) int { return cmp.Compare(a.rec.EndedAt, b.rec.EndedAt) })
	return all
}

func (c *Core) removeSandbox(t *task) {
	if t.step == stepNone {
		t.tries = 0
		c.await(t, &t.own, stepRemove, RemoveSandbox{Task: t.id()})
	}
}

func (c *Core) onSandboxRemoved(now time.Time, ev SandboxRemoved) {
	t, _ := c.waiting(ev.Task, stepRemove)
	if t == nil {
		return
	}
	if ev.Err != nil {
		c.do(Note{Text: "a sandbox could not be removed; will retry", Task: t.id(), Why: ev.Err.Error()})
		c.wake(t, now.Add(t.retryIn()))
		return
	}
	t.step = stepNone
	c.kept.remove(t)
	c.dropIfDone(t)
}
