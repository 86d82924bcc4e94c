package scheduler

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/data/relocate"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// home is a reservation of an app, with its volumes, that no task uses.
type home struct {
	state.Home
	node *dcos.Node // nil if it was removed
	// refill is set if the data is in a backup, and the instance gets new volumes for it. Home is then
	// the lost one, or zero.
	refill *dcos.Refill
}

// homesOf returns the homes that instances of a definition get, in the order in which
// they get them. Whether a home suits the definition does not matter: an instance never
// starts with empty volumes because its data is in the wrong place. The exceptions
// are a builder's cache, and a home on a node that has been lost for longer than the app waits for it
// (dcos.Residency). wake is when the next of these waits ends, 0 if there is none.
func homesOf(v state.View, def *dcos.App, now dcos.Time) (homes []home, wake dcos.Time) {
	if def.OwnerKeepsVolumes() { // it has only one, and gets another when its service gives that up
		if r, ok := v.Home(def.ID); ok {
			n, _ := v.Node(r.Node)
			homes = append(homes, home{Home: v.HomeIn(r), node: n})
		}
		return withOwed(v, def, homes), 0
	}
	for _, h := range v.Homes(def.ID) {
		if h.InUse {
			continue
		}
		n, _ := v.Node(h.Node)
		if n != nil && v.BarredBuilder(def.ID, n) {
			continue
		}
		at := home{Home: h, node: n}
		if res := def.Residency; res != nil && res.Relaunch && n != nil && n.State == dcos.NodeLost && v.Unfilled(h.ID) == nil {
			until := n.Since + dcos.Time(res.TimeoutSeconds*1000)
			if v.Rebooting(state.Member{Node: n.ID}) { // its data is expected back
				until = max(until, now.Add(time.Minute))
			}
			if until <= now && !res.Restore {
				continue
			}
			if until <= now {
				at.refill, _ = backups.Replacement(v, &h, n.Since)
				until = now.Add(backupEvery)
			}
			if wake == 0 || until < wake {
				wake = until
			}
		}
		homes = append(homes, at)
	}
	return withOwed(v, def, homes), wake
}

// backupEvery is the pace at which an instance that has waited long enough looks for a backup.
const backupEvery = 10 * time.Second

// withOwed adds the data that waits in backups to the homes of an app.
func withOwed(v state.View, def *dcos.App, homes []home) []home {
	for _, r := range backups.Owed(v, def.ID) {
		homes = append(homes, home{refill: r})
	}
	return homes
}

// open reports whether the home is free and its node takes tasks.
func (h *home) open() bool { return h.node != nil && h.node.Schedulable() && !h.InUse }

// placement returns the placement of a task in the home, which must suit its definition.
func (h *home) placement(task dcos.TaskID, def *dcos.App, ports []uint16) state.Placement {
	p := state.Placement{Task: task, Node: h.Node, Ports: ports, Reservation: h.ID}
	volumes, _ := h.VolumesFor(def) // it suits
	for _, v := range volumes {
		p.Volumes = append(p.Volumes, v.ID)
	}
	return p
}

// housing says which waiting task gets which home.
type housing struct {
	homes    map[dcos.TaskID]*home
	homeless []dcos.TaskID                // get new volumes
	refills  map[dcos.TaskID]*dcos.Refill // of some of those, which come first
}

// house assigns homes to waiting tasks. An instance gets the home that it had, and the
// others get the rest in order. A task gets new volumes only if there are more tasks than
// homes: an instance waits for the node that has its data.
func house(tasks []dcos.TaskID, homes []home) housing {
	h := housing{homes: make(map[dcos.TaskID]*home), refills: make(map[dcos.TaskID]*dcos.Refill)}
	own := make(map[string]int, len(homes))
	for i := range slices.Backward(homes) {
		own[homes[i].User] = i
	}
	used := make([]bool, len(homes))
	for _, id := range tasks {
		if i, ok := own[dcos.InstanceOf(id)]; ok && !used[i] {
			h.homes[id], used[i] = &homes[i], true
		} else {
			h.homeless = append(h.homeless, id)
		}
	}
	for i := range homes {
		if !used[i] && len(h.homeless) > 0 {
			h.homes[h.homeless[0]], h.homeless = &homes[i], h.homeless[1:]
		}
	}
	for i := range slices.Backward(homes) {
		if homes[i].refill == nil {
			continue
		}
		if at := slices.IndexFunc(tasks, func(id dcos.TaskID) bool { return h.homes[id] == &homes[i] }); at >= 0 {
			delete(h.homes, tasks[at])
			h.homeless, h.refills[tasks[at]] = slices.Insert(h.homeless, 0, tasks[at]), homes[i].refill
		}
	}
	return h
}

// homeBytes is what the commands for a new home take in the log, with the
// longest ids.
const homeBytes = 4 << 10

// placeResident places up to limit waiting tasks of an app with persistent
// volumes: where their volumes are, or on any node with new volumes. unplaced is
// as in placeApp.
func (b *batch) placeResident(row *state.AppRow, def *dcos.App, rules *placement.Rules, w *waiting, g *waitingGroup, limit int) (placed int, unplaced *resource.Set) {
	s := appSubject(row.App.ID)
	homes, wake := homesOf(b.view, def, b.now)
	if wake > b.now {
		b.c.wakeAt(s, wake)
	}
	all := g.tasks
	g.tasks = nil
	if was, is := def.Member, row.App.Member; was != nil && is != nil && was.Fresh != is.Fresh {
		return 0, nil // they expect the data that was given up, and are about to be stopped
	}
	h := house(all, homes)
	r := w.request(row, def, rules, waitingGroup{version: g.version, tasks: all})
	for _, id := range all {
		at := h.homes[id]
		if at == nil || placed >= limit || b.bytes >= maxBatch {
			continue
		}
		switch cmd := b.moveIn(id, at, def, &r); cmd.(type) {
		case nil:
			unplaced = &resource.Set{} // try again whatever becomes free
		case state.Place:
			b.emit(s, cmd)
			b.picked(w, at.Node)
			placed++
		default:
			b.emit(s, cmd)
		}
	}
	need := def.ReservedResources()
	role := b.shares.Role(row.App.EffectiveRole())
	n := min(len(h.homeless), limit-placed, max(0, maxBatch-b.bytes)/homeBytes)
	if n > 0 && b.view.MayHaveNewer(def.ID, nil) != nil {
		n, unplaced = 0, &resource.Set{}
	}
	if asked := n; n > 0 {
		if n = allowed(role, need, n); n < asked {
			unplaced = &resource.Set{}
		}
	}
	if r.Disks != nil {
		n = min(n, 1)
	}
	r.Need = need
	var got []placement.Placement
	for _, avoided := range betterAvoided(b.view, def) {
		r.Placed = slices.Concat(w.placed, avoided)
		if got = b.findHome(def, &r, n); len(got) > 0 {
			break
		}
	}
	role.TakeEach(need, len(got))
	lent := lentHomes(b.view, def)
	for i, p := range got {
		b.emit(s, newHome(b.view, row, def, h.homeless[i], p, lent, h.refills[h.homeless[i]]))
		b.picked(w, p.Node)
	}
	if len(got) < n {
		unplaced = least(unplaced, need)
	}
	placed += len(got)
	// Only the next view shows what is left of further disks.
	full := b.bytes+homeBytes >= maxBatch || r.Disks != nil && len(got) > 0
	if full {
		b.bytes = max(b.bytes, maxBatch) // closes the batch
	}
	if (full || placed >= limit) && len(all) > placed {
		b.c.ready.push(s) // the next batch places the others
	}
	return placed, unplaced
}

// findHome is find for new volumes. It prefers a node that suits their sharers too.
func (b *batch) findHome(def *dcos.App, r *placement.Request, n int) []placement.Placement {
	if n != 1 {
		return b.find(r, n)
	}
	if with, shared := relocate.WithCompany(b.view, def, *r); shared {
		if got := b.find(&with, n); len(got) > 0 {
			return got
		}
	}
	return b.find(r, n)
}

// moveIn returns the next command that brings a task to its home: the home grows, or the
// task is placed. It returns nil if the task has to wait.
func (b *batch) moveIn(task dcos.TaskID, at *home, def *dcos.App, r *placement.Request) state.Command {
	if !at.open() || b.view.Frozen(at.ID) || at.Has(dcos.VolumeMissing) || b.view.MayHaveNewer(def.ID, &at.Home) != nil {
		return nil
	}
	if grow, err := b.view.GrowthOf(&at.Home, def); grow != nil || err != nil {
		return grow
	}
	p, ok := b.c.index.PlaceOn(at.Node, r)
	if !ok {
		return nil
	}
	return state.Place{Items: []state.Placement{at.placement(task, def, p.Ports)}}
}

// lentHomes returns the instances whose home, made for them or used by them, another instance has had last.
func lentHomes(v state.View, def *dcos.App) map[string]bool {
	if def.OwnerKeepsVolumes() {
		return nil
	}
	lent, users := map[string]bool{}, map[string]string{}
	for _, h := range v.Homes(def.ID) {
		users[h.Instance] = h.User
		if first := h.MadeFor(); first != h.User {
			lent[first] = true
		}
	}
	for k := range v.EndedTasksOf(def.ID) {
		if k.Hold == nil {
			continue
		}
		if r, ok := v.Reservation(k.Hold.Reservation); ok && users[r.Instance] != "" && users[r.Instance] != dcos.InstanceOf(k.ID) {
			lent[dcos.InstanceOf(k.ID)] = true
		}
	}
	maps.DeleteFunc(lent, func(instance string, _ bool) bool { return users[instance] == instance }) // it has its own again
	return lent
}

// newHome returns a command that reserves what an instance needs, creates its
// volumes and places its task, or does nothing at all. refill is nil for empty volumes.
func newHome(view state.View, row *state.AppRow, def *dcos.App, task dcos.TaskID, p placement.Placement, lent map[string]bool, refill *dcos.Refill) state.Command {
	seed := task
	if at := view.Restored(); at != 0 { // the ids of tasks come again, and those of volumes must not
		seed = dcos.TaskID(fmt.Sprintf("%s %d", task, at))
	}
	res := dcos.Reservation{
		ID: dcos.NewReservationID(def.ID, seed), Node: p.Node, Role: row.App.EffectiveRole(), Resources: def.ReservedResources(),
		App: def.ID, Instance: dcos.InstanceOf(task),
	}
	// A new home takes the place of those that were made for the same instance. It must not
	// do so with one that has passed to another instance.
	if lent[res.Instance] {
		res.Instance = string(res.ID)
	}
	if refill != nil {
		res.Instance = cmp.Or(refill.Instance, string(res.ID))
	}
	cmds := []state.Command{state.Reserve{Reservation: res}}
	place := state.Placement{Task: task, Node: p.Node, Ports: p.Ports, Reservation: res.ID}
	var disks map[string]string
	if n, ok := view.Node(p.Node); ok {
		disks, _ = placement.DisksFor(def.VolumeMounts()).Within(view.FreeDisks).On(n) // the node was chosen for them
	}
	for _, m := range def.Persistent() {
		v := dcos.Volume{ID: dcos.NewVolumeID(def.ID, m.ContainerPath, seed), Reservation: res.ID, Size: m.Persistent.Size, Path: m.ContainerPath, Disk: disks[m.ContainerPath]}
		cmds = append(cmds, state.CreateVolume{Volume: v})
		place.Volumes = append(place.Volumes, v.ID)
	}
	if refill != nil {
		r := *refill
		r.Home, r.Instance, r.Step = res.ID, res.Instance, 0
		cmds = append(cmds, state.PutRefill{Refill: r})
	}
	return state.All{Commands: append(cmds, state.Place{Items: []state.Placement{place}})}
}
