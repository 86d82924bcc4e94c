package group

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// failed reports whether going back to a definition would give its app another configuration, which
// never came up. a may be nil.
func failed(v state.View, a *dcos.App) bool {
	if a == nil {
		return false
	}
	row, ok := v.App(a.ID)
	return ok && row.App.LastConfigChange != a.LastConfigChange && v.NeverCameUp(a)
}

// madeFailed reports whether undoing later changes leads to a failed version, with which the actions
// made of a deployment have replaced another one.
func madeFailed(v state.View, d *state.GroupDeployment, made, later []*state.GroupAction) bool {
	bad := map[state.Target]bool{}
	for _, a := range later {
		bad[a.Target] = failed(v, a.Before.App) && a.Before.App.LastConfigChange == d.Version
	}
	return slices.ContainsFunc(made, func(a *state.GroupAction) bool { return bad[a.Target] && a.Before.App != nil })
}

// withoutFailed takes the apps whose way back leads to a failed version further back, or leaves them
// as they are. It fails if nothing remains to do.
func withoutFailed(v state.View, w Wanted) (Wanted, error) {
	all := w.Put
	w.Put = nil
	for _, d := range all {
		if bad := d.App; failed(v, bad) {
			// The options of a package belong to its definition, and only the history of groups has them.
			if d.App = cameUpBefore(v, bad); d.App == nil || d.Package != nil {
				w.Warnings = append(w.Warnings, fmt.Sprintf("%s stays as it is, because its version %s never came up", bad.ID, bad.Version))
				continue
			}
			w.Warnings = append(w.Warnings, fmt.Sprintf("%s goes back to version %s, because %s never came up", bad.ID, d.App.Version, bad.Version))
		}
		w.Put, w.Warnings = append(w.Put, d), append(w.Warnings, ImageWarnings(d.App)...)
	}
	if len(all) > 0 && len(w.Put)+len(w.Remove) == 0 {
		return Wanted{}, fmt.Errorf("%w: group %s has no earlier version that came up: name one of `dcos rollback %[2]s --list`", dcos.ErrNotFound, w.Group)
	}
	return w, nil
}

// cameUpBefore returns the newest version before bad that came up, at the scale of bad, or nil.
func cameUpBefore(v state.View, bad *dcos.App) *dcos.App {
	for a := range v.AppVersions(bad.ID) {
		if a.Version < bad.Version && !v.NeverCameUp(a) {
			good := *a
			good.Instances, good.Autoscale, good.Rightsize = bad.Instances, bad.Autoscale, bad.Rightsize
			return &good
		}
	}
	return nil
}

// CanGoBack reports whether a rollback of a group would change something. After an automatic one it may not.
func CanGoBack(v state.View, group dcos.AppID) bool {
	w, err := Previous(v, group)
	if err != nil {
		return false
	}
	plan, err := Make(v, w)
	return err == nil && !plan.Idle()
}

// ImageWarnings says if going back to a definition may not bring its image back. a may be nil.
func ImageWarnings(a *dcos.App) []string {
	if a == nil || a.Container == nil || !a.Container.ForcePull || strings.Contains(a.Container.Image, "@") {
		return nil
	}
	return []string{fmt.Sprintf("%s has forcePullImage, so it gets the image that %s is now: if that tag has moved, name the earlier digest", a.ID, a.Container.Image)}
}
