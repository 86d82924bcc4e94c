package state

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// SetSizes sets what is allocated for each task of some apps, and applies that to their live tasks.
// It makes neither a version nor a deployment, and no limit changes. Item.Errs has the
// outcomes.
//
// A size rises even if that overcommits a node or takes a role over its limit: the tasks use
// it already. Tasks of an earlier configuration only ever rise.
type SetSizes struct {
	Items []AppSize `cbor:"1,keyasint"`
}

// AppSize is the size of one app.
type AppSize struct {
	App dcos.AppID `cbor:"1,keyasint"`
	// Config must be the app's LastConfigChange: a size is for what was measured.
	Config dcos.Version `cbor:"2,keyasint"`
	// An amount of Size that is zero, or no less than the app asks for, means as asked.
	// So does one that the app's setting does not allow, see View.RightsizeOf.
	Size dcos.Size `cbor:"3,keyasint"`
}

// SetAppRightsize changes App.Rightsize without a version or a deployment. What the new
// setting does not allow is allocated as asked at once.
type SetAppRightsize struct {
	App       dcos.AppID     `cbor:"1,keyasint"`
	Rightsize dcos.Rightsize `cbor:"2,keyasint,omitempty"`
}

// SetRoleRightsize changes the setting for the apps of a role, and of the roles below it, that
// have none of their own. It creates the role as PutRole does.
type SetRoleRightsize struct {
	Role      dcos.RoleID    `cbor:"1,keyasint"`
	Rightsize dcos.Rightsize `cbor:"2,keyasint,omitempty"`
}

func (SetSizes) isCommand()         {}
func (SetAppRightsize) isCommand()  {}
func (SetRoleRightsize) isCommand() {}

// Allocation returns what a new task of one of the app's definitions takes of its node. Size
// applies only to the current configuration.
func (r *AppRow) Allocation(def *dcos.App) dcos.Allocation {
	if def.LastConfigChange != r.App.LastConfigChange {
		return def.Allocation(dcos.Size{})
	}
	return def.Allocation(r.Size)
}

// RightsizeOf returns the setting that holds for an app: off, cpu or all. That is its own, or
// that of the nearest group, or of the nearest role. setBy is the id of that app or group,
// "role NAME", or "" if there is none. It is off for apps that are not Sizable.
func (v View) RightsizeOf(a *dcos.App) (mode dcos.Rightsize, setBy string) {
	if !a.Sizable() {
		return dcos.RightsizeOff, ""
	}
	if a.Rightsize != dcos.RightsizeUnset {
		return a.Rightsize, string(a.ID)
	}
	if g, ok := v.t.groupRightsize(a.ID); ok {
		return g.Rightsize, string(g.Group)
	}
	for r := range withAncestors(a.EffectiveRole()) {
		if info, ok := v.Role(r); ok && info.Rightsize != dcos.RightsizeUnset {
			return info.Rightsize, "role " + string(r)
		}
	}
	return dcos.RightsizeOff, ""
}

// PriorityOf returns the priority of a task. It is that of its app's current definition,
// except that only a new task can become best-effort or cease to be.
func (v View) PriorityOf(k *dcos.Task) dcos.Priority {
	row, ok := v.App(k.App)
	if !ok {
		return dcos.PriorityNormal
	}
	if def, ok := v.t.definition(row, k.Version); ok && def.BestEffort() != row.App.BestEffort() {
		return def.Priority
	}
	return row.App.Priority
}

// keepRightsize gives a definition that names no setting that of its app. row may be nil.
func keepRightsize(def *dcos.App, row *AppRow) {
	var stored dcos.Rightsize
	if row != nil && !row.Deleting {
		stored = row.App.Rightsize
	}
	def.Rightsize = def.Rightsize.Over(stored)
}

func (x *txn) setSizes(c SetSizes) Item {
	return Item{Errs: each(c.Items, func(s AppSize) error {
		row, err := x.visibleApp(s.App)
		switch {
		case err != nil:
			return err
		case row.App.LastConfigChange != s.Config:
			return fmt.Errorf("%w: app %s has changed since its size was worked out", dcos.ErrConflict, s.App)
		}
		if err := dcos.CheckSet(s.Size.Set()); err != nil {
			return fmt.Errorf("size of app %s: %w", s.App, err)
		}
		x.setSize(row, s.Size)
		return nil
	})}
}

// setSize stores as much of a size as an app's setting allows, and books its live tasks anew.
func (x *txn) setSize(row *AppRow, size dcos.Size) {
	mode, _ := View{x.t}.RightsizeOf(row.App)
	if size = lessThan(mode.Allowed(size), row.App.Need); size != row.Size {
		next := *row
		next.Size = size
		x.setAppRow(row, &next)
		row = &next
	}
	var shared *dcos.TaskHold // by the tasks that had none
	rose := false
	for _, old := range slices.Collect(x.t.tasksOf(row.App.ID)) {
		b, ok := x.t.reallocation(row, old)
		if !ok {
			continue
		}
		k := *old
		if old.Hold == nil {
			k.Hold = shared
		}
		if k.Allocate(b); old.Hold == nil {
			shared = k.Hold
		}
		x.putTask(old, &k)
		rose = rose || k.Need.CPUs > old.Need.CPUs || k.Need.Mem > old.Need.Mem
	}
	if rose {
		x.forceLimits(row.App.EffectiveRole())
	}
}

// lessThan returns the amounts of a size that are less than need. The others are zero.
func lessThan(size dcos.Size, need resource.Set) dcos.Size {
	if size.CPUs >= need.CPUs {
		size.CPUs = 0
	}
	if size.Mem >= need.Mem {
		size.Mem = 0
	}
	return size
}

// reallocation returns what to book for a task at its app's size, and whether that is a change.
func (t *tables) reallocation(row *AppRow, k *dcos.Task) (dcos.Allocation, bool) {
	def, ok := t.definition(row, k.Version)
	if !ok || !k.Live() || k.Hold != nil && k.Hold.Reservation != "" {
		return dcos.Allocation{}, false
	}
	b := def.Allocation(row.Size)
	if def.LastConfigChange != row.App.LastConfigChange {
		b = def.Allocation(dcos.Size{CPUs: max(b.Need.CPUs, k.Need.CPUs), Mem: max(b.Need.Mem, k.Need.Mem)})
	}
	return b, dcos.SizeOf(b.Need) != dcos.SizeOf(k.Need)
}

// forceLimits marks a role and those above it that are over their limits now.
func (x *txn) forceLimits(role dcos.RoleID) {
	for r := range withAncestors(role) {
		if old, ok := roleRows.in(x.t).Get(string(r)); ok && !old.Forced && x.t.checkLimit(r, resource.Set{}) != nil {
			next := *old
			next.Forced = true
			roleRows.put(x, &next)
		}
	}
}

// redefine writes the row of an app with a new definition, and keeps its allocations right. A
// new configuration starts from inheritedSize, and the tasks that it replaces keep their
// allocations. An earlier one that returns gets the size of the tasks that still run it.
func (x *txn) redefine(before, row *AppRow) {
	config := row.App.LastConfigChange
	if config != before.App.LastConfigChange {
		row.Size = x.t.inheritedSize(before, row.App)
	}
	x.setAppRow(before, row)
	if config != before.App.LastConfigChange && config != row.App.Version && x.t.level() >= 4 {
		for k := range x.t.tasksOf(row.App.ID) {
			if k.Live() && !k.BestEffort() && k.Allocation().Asked != (dcos.Size{}) && !(View{x.t}).Outdated(row, k) {
				x.setSize(row, dcos.SizeOf(k.Need))
				return
			}
		}
	}
	x.followSetting(row, x.t.rightsize(before.App))
}

// inheritedSize returns the size with which a new configuration starts: the earlier one, except for
// what it asks more of. Other work may have the room that was saved, so that tasks which allocated
// all that they ask for could not replace the old ones.
func (t *tables) inheritedSize(before *AppRow, def *dcos.App) dcos.Size {
	size := before.Size
	if size == (dcos.Size{}) || t.level() < 5 || before.Deleting {
		return dcos.Size{}
	}
	for k := range t.tasksOf(def.ID) {
		if runs, ok := t.definition(before, k.Version); ok && k.Live() && runs.LastConfigChange == def.LastConfigChange {
			return dcos.Size{} // it returns, and its own tasks tell its size
		}
	}
	if def.Need.CPUs > before.App.Need.CPUs {
		size.CPUs = 0
	}
	if def.Need.Mem > before.App.Need.Mem {
		size.Mem = 0
	}
	return lessThan(t.rightsize(def).Allowed(size), def.Need)
}

func (t *tables) rightsize(a *dcos.App) dcos.Rightsize {
	mode, _ := View{t}.RightsizeOf(a)
	return mode
}

// followSetting books as asked what an app's setting no longer allows to be sized.
func (x *txn) followSetting(row *AppRow, was dcos.Rightsize) {
	if is := x.t.rightsize(row.App); is != was && is != dcos.RightsizeAll && was != dcos.RightsizeOff && row.App.Sizable() {
		x.setSize(row, row.Size)
	}
}

func (x *txn) setAppRightsize(c SetAppRightsize) error {
	row, err := x.visibleApp(c.App)
	if err != nil {
		return err
	}
	if err := cmp.Or(c.Rightsize.Check(), x.checkUser(c.App)); err != nil {
		return err
	}
	if row.App.Rightsize == c.Rightsize.Stored() {
		return nil
	}
	app, next := *row.App, *row
	app.Rightsize, next.App = c.Rightsize.Stored(), &app
	x.t.versions.Set(&app)
	x.recordChange(TableVersions, versionKey(&app), row.App, &app)
	x.setAppRow(row, &next)
	x.followSetting(&next, x.t.rightsize(row.App))
	return nil
}

func (x *txn) setRoleRightsize(c SetRoleRightsize) error {
	if err := c.Rightsize.Check(); err != nil {
		return fmt.Errorf("role %s: %w", c.Role, err)
	}
	if _, ok := roleRows.in(x.t).Get(string(c.Role)); !ok {
		if err := x.putRole(PutRole{Role: c.Role}); err != nil {
			return err
		}
	}
	x.changeRoleRightsize(c.Role, c.Rightsize.Stored())
	return nil
}

// changeRoleRightsize changes the setting of a role that exists.
func (x *txn) changeRoleRightsize(role dcos.RoleID, to dcos.Rightsize) {
	old, _ := roleRows.in(x.t).Get(string(role))
	if old.Rightsize == to {
		return
	}
	var rows []*AppRow
	for row := range x.t.apps.All() {
		if role.Covers(row.App.EffectiveRole()) {
			rows = append(rows, row)
		}
	}
	next := *old
	next.Rightsize = to
	x.changeSetting(rows, func() { roleRows.put(x, &next) })
}
