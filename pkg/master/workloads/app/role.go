package app

import (
	"maps"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Enforce has definitions read as if a top-level group did or did not enforce its role. It
// does not affect copies of the Reading.
func (r *Reading) Enforce(group dcos.AppID, on bool) {
	next := map[dcos.AppID]bool{}
	maps.Copy(next, r.enforces)
	next[group], r.enforces = on, next
}

// enforcedRole returns the role that the top-level group around an id enforces, or "".
func (r *Reading) enforcedRole(id dcos.AppID) dcos.RoleID {
	role := dcos.GroupRole(id)
	if on, given := r.enforces["/"+dcos.AppID(role)]; given || r.State == nil {
		if on || r.inTeam(id) {
			return role
		}
		return ""
	}
	return r.State.EnforcedRole(id)
}

// existing returns the stored definition of an app, a pod or a job, or nil.
func (r *Reading) existing(kind state.Kind, id dcos.AppID) *dcos.App {
	if r.State == nil {
		return nil
	}
	def := r.State.Definition(state.Target{Kind: kind, ID: id})
	if def.Job != nil {
		return &def.Job.Work.Task
	}
	return def.App
}

// settleRole applies the role that a group enforces. old is the definition that this
// one succeeds, or nil; its role may stay, so that enforcing a role restarts nothing.
func (d *draft) settleRole(old *dcos.App) {
	role := d.how.enforcedRole(d.app.ID)
	if role == "" || d.namesRole && role.Covers(d.app.Role) {
		return
	}
	switch {
	case !d.namesRole && old == nil:
		d.app.Role = role
	case !d.namesRole:
		d.app.Role = old.Role
	case old == nil || old.Role != d.app.Role:
		d.rule("/role", "got %s, but the group /%s enforces its role: leave the field out, or give %[2]s or a role below it", d.app.EffectiveRole(), role)
	}
}

// settleAppRole is settleRole and settleTeam for an app or a pod.
func (d *draft) settleAppRole() {
	old := d.how.existing(state.KindApp, d.app.ID)
	d.settleRole(old)
	d.settleTeam(old)
	d.countMemory(d.app.Labels)
}
