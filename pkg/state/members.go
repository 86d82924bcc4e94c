package state

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// ErrMember reports that a pod is changed only by its service. It wraps
// dcos.ErrConflict.
type ErrMember struct {
	Pod     dcos.AppID
	Service dcos.AppID
}

// Error names the commands to use instead.
func (e ErrMember) Error() string {
	service, pod := strings.TrimPrefix(string(e.Service), "/"), path.Base(string(e.Pod))
	return fmt.Sprintf("%v: %s is part of service %s, which alone changes it: use dcos service pod restart %s %s, dcos service pod replace %s %s or dcos package update %s",
		dcos.ErrConflict, e.Pod, e.Service, service, pod, service, pod, service)
}

// Unwrap returns dcos.ErrConflict.
func (e ErrMember) Unwrap() error { return dcos.ErrConflict }

// CheckUser returns an error if an app has an owner, so that users must not change it. For
// a pod of a service it is ErrMember.
func (v View) CheckUser(id dcos.AppID) error {
	switch row, ok := v.App(id); {
	case !ok || !row.App.Managed():
		return nil
	case row.App.Transient():
		return errOwnedApp(row.App)
	default:
		return ErrMember{Pod: id, Service: row.App.Owner()}
	}
}

// checkUser is View.CheckUser for the present command. The system may change the pods of
// services, and so may users together with the service.
func (x *txn) checkUser(id dcos.AppID) error {
	if row, ok := x.t.apps.Get(string(id)); !ok || !row.App.Transient() && (x.principal == "" || x.withService) {
		return nil
	}
	return View{x.t}.CheckUser(id)
}

// changesService reports whether a command of a list changes the row of a service.
func changesService(cmds []Command) bool {
	return slices.ContainsFunc(cmds, func(c Command) bool {
		switch c.(type) {
		case PutService, RemoveService:
			return true
		}
		return false
	})
}

// Home returns the reservation with the volumes of an instance of a service, which is
// the latest one that its service has not given up. It returns false if there is none.
func (v View) Home(id dcos.AppID) (*dcos.Reservation, bool) {
	row, ok := v.App(id)
	if !ok || !row.App.OwnerKeepsVolumes() {
		return nil, false
	}
	return v.homeAfter(id, row.App.Member.Fresh)
}

// KeptHome returns the reservation to which an uninstalled instance of a service would return.
func (v View) KeptHome(id dcos.AppID) (*dcos.Reservation, bool) { return v.homeAfter(id, 0) }

// homeAfter is Home for an instance whose volumes up to an epoch are given up.
func (v View) homeAfter(id dcos.AppID, latest dcos.Epoch) (home *dcos.Reservation, ok bool) {
	for r := range v.ReservationsOf(id) {
		for vol := range v.VolumesOf(r.ID) {
			if !vol.Dropped && vol.Epoch > latest {
				home, latest = r, vol.Epoch
			}
		}
	}
	return home, home != nil
}

// DrainedHost returns the node of a service's command if that node is being drained or is
// deactivated, and takes the command all the same, and otherwise "". From level 4 on it does,
// because the drain waits for the command that says whether the instance may stop.
func (v View) DrainedHost(def *dcos.App) dcos.NodeID {
	if !def.IsCommand() || v.t.level() < 4 {
		return ""
	}
	for _, c := range def.Constraints {
		if n, ok := v.Node(dcos.NodeID(c.Value)); ok && c.Field == dcos.FieldNode && n.State == dcos.NodeActive && !n.Schedulable() {
			return n.ID
		}
	}
	return ""
}
