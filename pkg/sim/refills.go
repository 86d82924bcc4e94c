package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/state"
)

// refillEvents are the names of what must happen in runs with refills.
var refillEvents = []string{"instance goes on from a backup", "backup tried"}

// losesHomes makes the rules of a run in which the store loses its machines and goes on from its
// backups, which are tried too.
func (r *rules) losesHomes() {
	r.onlyApps(2 * time.Minute) // a volume that could not be filled waits for one
	r.refills, r.store, r.backups = true, true, true
}

// beginRefills starts the faults and the trials of such a run, and changes no other.
func (c *client) beginRefills() {
	w := c.w
	if !w.rules.refills {
		return
	}
	w.repeat(10*time.Second, 40*time.Second, "machine of the store fails", func() {
		l := w.aLeader()
		if l == nil || w.calm {
			return
		}
		v := l.store.View()
		homes, old := v.Homes(storeID), v.ActiveSeries(storeID)
		if old == nil || len(old.Backups) == 0 || len(homes) == 0 {
			return
		}
		if s := *old; w.rng.one(2) && backups.Try(&s, v.Time()) == nil {
			c.order(state.PutBackups{Series: s})
		} else if m := w.machineOf(homes[w.rng.below(len(homes))].Node); m.power {
			m.restartPower(w.rng.between(20*time.Second, 100*time.Second))
		}
	})
}

// withResidency has the store go on from its backups, in such a run.
func (w *world) withResidency(a *dcos.App) {
	if w.rules.refills && a.ID == storeID {
		a.Residency, a.Unreachable = &dcos.Residency{Relaunch: true, Restore: true, TimeoutSeconds: 1}, dcos.Unreachable{InactiveSeconds: 1, ExpungeSeconds: 1}
	}
}

// runStore begins what `dcos store` does to the volume of a process, and returns what its success
// does, or nil.
func (r *containers) runStore(s dcos.Spec) func() {
	w, at := r.m.w, slices.Index(s.Argv, "store")
	if !w.rules.refills || at < 0 || len(s.Argv) < at+3 {
		return nil
	}
	l, vol, part := w.data, r.disk.all[r.disk.of[s.Task.Row()][0]], s.Argv[at+2]
	for _, variable := range s.Env {
		if name, value, _ := strings.Cut(variable, "="); name == "DCOS_BACKUP_NAME" || name == "DCOS_RESTORE_NAME" {
			part += " of " + value
		}
	}
	switch s.Argv[at+1] {
	case "try":
		return func() { w.count("backup tried") }
	case "put":
		if vol.torn {
			w.fail("half of the data is backed up: %v", vol)
		}
		instance := vol.Instance
		if instance == "" && vol.data != nil { // it was filled, and its task has not yet reached the node
			instance = l.parts[vol.data.part]
		}
		return func() { l.parts[part] = instance }
	case "fill":
		d := &dataset{of: l.of(storeID), part: part}
		l.replace(vol, content{data: d, torn: true}, "filled")
		return func() { l.replace(vol, content{data: d}, "filled") }
	}
	return nil
}

// resumes checks the first write to data from a backup. The data that it replaces must still not be deleted.
func (l *ledger) resumes(v *volume) {
	d := v.data
	if v.torn {
		l.w.fail("a task starts on half of the data: %v", v)
	}
	if of, ok := l.parts[d.part]; !ok || of != v.Instance {
		l.w.fail("instance %s has got part %s, which is that of %q", v.Instance, d.part, of)
	}
	d.of.all, d.of.extra = append(d.of.all, d), d.of.extra+1
	l.w.count("instance goes on from a backup")
}

// trialsUnrest names a trial that is due or under way.
func trialsUnrest(v state.View) string {
	for s := range v.AllSeries() {
		if all := backups.Trials(s); all.Present.Backup != "" || all.Due != 0 && !s.Stopped {
			return "a backup is being tried"
		}
	}
	return ""
}
