package group

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxVersions is how many versions of a group are offered.
const maxVersions = 50

// Exists reports whether a group has settings, or something lies below it.
func Exists(v state.View, group dcos.AppID) bool {
	for range v.AppsBelow(group) {
		return true
	}
	return group == state.RootGroup || len(Contents(v, group)) > 0
}

// Contents returns the apps, pods, services, jobs and groups with settings below a group, and the
// group itself if it has settings.
func Contents(v state.View, group dcos.AppID) (out []state.Target) {
	add := func(t state.Target) {
		if state.Within(t.ID, group) && (t.ID != group || t.Kind == state.KindGroup) {
			out = append(out, t)
		}
	}
	for row := range v.AppsBelow(group) {
		add(appTarget(row.App.ID))
	}
	for s := range v.Services() {
		add(state.Target{Kind: state.KindService, ID: s.ID})
	}
	for job := range v.Jobs() {
		add(jobTarget(job.ID))
	}
	for g := range v.Groups() {
		add(groupTarget(g.ID))
	}
	return out
}

// ErrNoGroup returns the error for a group that does not exist.
func ErrNoGroup(group dcos.AppID) error {
	return fmt.Errorf("%w: group %s; `dcos marathon group list` shows the groups", dcos.ErrNotFound, group)
}

// Scale returns a group with the instances of all its apps multiplied and rounded up. As in
// Marathon, pods stay as they are.
func Scale(v state.View, group dcos.AppID, factor float64) (Wanted, error) {
	if !(factor >= 0 && factor <= dcos.MaxInstances) {
		return Wanted{}, fmt.Errorf("%w: got the factor %v, expected between 0 and %d", dcos.ErrInvalid, factor, dcos.MaxInstances)
	}
	if !Exists(v, group) {
		return Wanted{}, ErrNoGroup(group)
	}
	w := Wanted{Group: group, scaling: true}
	for row := range v.AppsBelow(group) {
		if row.App.Pod != nil {
			w.Warnings = append(w.Warnings, fmt.Sprintf("pod %s keeps its instances: a group scales only its apps", row.App.ID))
			continue
		}
		app := *row.App
		n := math.Ceil(float64(app.Instances)*factor - 1e-9) // 10 times 1.1 is 11
		if n > dcos.MaxInstances {
			return Wanted{}, fmt.Errorf("%w: %s would have %.0f instances, expected at most %d", dcos.ErrInvalid, app.ID, n, dcos.MaxInstances)
		}
		if factor == 0 || !app.Asleep() {
			app.SetInstances(uint32(max(n, 0)))
		}
		if app.KeepScale(row.App); app.Scaled() && app.Instances != uint32(max(n, 0)) {
			w.Warnings = append(w.Warnings, fmt.Sprintf("app %s gets %d instances, not %.0f: its autoscale keeps %d to %d", app.ID, app.Instances, n, app.Autoscale.Min, app.Autoscale.Max))
		}
		w.Put = append(w.Put, state.Definition{App: &app})
	}
	return w, nil
}

func overlaps(d *state.GroupDeployment, group dcos.AppID) bool {
	return state.Within(d.Group, group) || state.Within(group, d.Group)
}

// changesIn returns the changes that a deployment has begun within a group.
func changesIn(v state.View, d *state.GroupDeployment, group dcos.AppID) (out []*state.GroupAction) {
	if !overlaps(d, group) {
		return nil
	}
	for a := range v.GroupActions(d.ID, 0) {
		if a.State != state.ActionPending && a.Changes() && state.Within(a.Target.ID, group) {
			out = append(out, a)
		}
	}
	return out
}

// Undo returns the way back from one deployment, which it supersedes if that still runs.
func Undo(v state.View, d *state.GroupDeployment) Wanted {
	w := undo(v, d.Group, changesIn(v, d, d.Group))
	w.Force, w.Rivals = true, []state.Rival{{ID: d.ID, Begun: d.Begun}}
	return w
}

// Cancel is Undo, but an app whose earlier version never came up gets the last one that did, if any.
func Cancel(v state.View, d *state.GroupDeployment) Wanted {
	w := Undo(v, d)
	for i := range w.Put {
		if one, err := withoutFailed(v, Wanted{Put: w.Put[i : i+1]}); err == nil {
			w.Put[i], w.Warnings = one.Put[0], append(w.Warnings, one.Warnings...)
		}
	}
	return w
}

// Previous returns the way back to the definitions before the last deployment that has changed
// something in a group, and before those that this one has superseded. If it still runs, it is
// superseded. After one that was given up before it changed anything, there is nothing to do.
// Releases that never came up are passed over.
func Previous(v state.View, group dcos.AppID) (Wanted, error) {
	v = withHistory(v, group)
	if d := Last(v, group); d != nil && d.State != state.GroupRunning && d.State != state.GroupSucceeded && len(changesIn(v, d, group)) == 0 {
		text := fmt.Sprintf("the last deployment of %s ended before it changed anything; to go further back, name one of `dcos marathon group versions %[1]s`", group)
		return Wanted{Group: group, Back: true, Warnings: []string{text}}, nil
	}
	var last *state.GroupDeployment
	var changes []*state.GroupAction
	var passed []string
	for _, d := range v.GroupDeployments() {
		made := changesIn(v, d, group)
		if last == nil && len(made) == 0 && d.State == state.GroupRunning && state.Within(d.Group, group) {
			return Undo(v, d), nil // it has changed nothing yet
		}
		if len(made) == 0 {
			continue
		}
		if last != nil && (d.State != state.GroupSuperseded || last.Back) {
			if !madeFailed(v, d, made, changes) {
				break
			}
			passed = append(passed, fmt.Sprintf("version %s of %s is passed over, because it never came up", d.Version, group))
		}
		if changes = append(changes, made...); last == nil {
			last = d
		}
	}
	if last == nil {
		if !Exists(v, group) {
			return Wanted{}, ErrNoGroup(group)
		}
		return Wanted{}, fmt.Errorf("%w: no deployment of group %s as a whole is known: name a version, or roll back single apps", dcos.ErrNotFound, group)
	}
	w := undo(v, group, changes)
	if last.State == state.GroupRunning {
		w.Force, w.Rivals = true, []state.Rival{{ID: last.ID, Begun: last.Begun}}
	} else if len(w.Put) == 0 && len(w.Remove) > 0 && len(w.Remove)+len(w.Warnings) >= len(Contents(v, group)) {
		return Wanted{}, fmt.Errorf("%w: the last deployment has made group %s, so there is nothing to go back to: `dcos marathon group remove %[2]s` removes it", dcos.ErrInvalid, group)
	}
	w.Warnings = append(w.Warnings, passed...)
	return withoutFailed(v, w)
}

// undo returns the way back over changes, the newest first. Instance counts that none of them has
// set stay as they are now.
func undo(v state.View, group dcos.AppID, changes []*state.GroupAction) Wanted {
	before, scaled := map[state.Target]state.Definition{}, map[state.Target]bool{}
	for _, a := range changes {
		before[a.Target], scaled[a.Target] = a.Before, scaled[a.Target] || a.Scaled
	}
	for t, d := range before {
		if now := v.Definition(t).App; d.App != nil && now != nil && !scaled[t] {
			app := *d.App
			if app.Instances, d.App = now.Instances, &app; now.Asleep() && app.Autoscale == nil {
				app.Instances = 1 // nothing would wake it
			}
			before[t] = d
		} else if d.App != nil && d.App.Autoscale != nil {
			app, rule := *d.App, *d.App.Autoscale
			rule.ByHand, app.Autoscale, d.App = true, &rule, &app
			before[t] = d
		}
	}
	return backTo(v, group, before)
}

// backTo returns the way to earlier definitions. An empty one means that the target did not exist.
func backTo(v state.View, group dcos.AppID, earlier map[state.Target]state.Definition) Wanted {
	w := Wanted{Group: group, Back: true}
	for _, t := range sorted(earlier) {
		switch d := earlier[t]; {
		case t.Kind == state.KindService:
			w.Warnings = append(w.Warnings, t.String()+" stays as it is, because its data may not suit another version: use `dcos package update` or `uninstall`")
		case d.Target() == t:
			if now := v.Definition(t).App; d.App != nil && now != nil { // right-sizing may have been turned off since
				d.App = new(*d.App)
				d.App.Rightsize = now.Rightsize
			}
			w.Put = append(w.Put, d)
		default:
			w.Remove = append(w.Remove, t)
		}
	}
	for _, d := range w.Put {
		if d.App == nil {
			continue
		}
		for _, r := range v.NewRoutes(d.App) {
			if others := v.Claimants(r.Group, r.Address()); len(others) > 0 {
				if _, goesBack := earlier[appTarget(others[0].App)]; !goesBack {
					w.Warnings = append(w.Warnings, fmt.Sprintf("%s goes back without its route %s, which another app has taken since", d.App.ID, r.Address()))
				}
			}
		}
	}
	return w
}

// Versions returns the versions of a group, newest first: those of the deployments that have changed
// something in it, and those of its apps and pods.
func Versions(v state.View, group dcos.AppID) []dcos.Version {
	v = withHistory(v, group)
	all, n := map[dcos.Version]bool{}, 0
	for _, d := range v.GroupDeployments() {
		if n < maxVersions && len(changesIn(v, d, group)) > 0 {
			all[d.Version] = true
			n++
		}
	}
	for row := range v.AppsBelow(group) {
		for a := range v.AppVersions(row.App.ID) {
			all[a.Version] = true
		}
	}
	out := slices.Sorted(maps.Keys(all))
	slices.Reverse(out)
	return out[:min(len(out), maxVersions)]
}

// Latest returns the first of Versions, or the time of the state if there is none.
func Latest(v state.View, group dcos.AppID) (at dcos.Version) {
	v = withHistory(v, group)
	for _, d := range v.GroupDeployments() {
		if len(changesIn(v, d, group)) > 0 {
			at = d.Version
			break
		}
	}
	for row := range v.AppsBelow(group) {
		at = max(at, row.App.Version)
	}
	return cmp.Or(at, v.Time())
}

// Last returns the newest deployment with an action within a group, or nil.
func Last(v state.View, group dcos.AppID) *state.GroupDeployment {
	for _, d := range v.GroupDeployments() {
		if !overlaps(d, group) {
			continue
		}
		for a := range v.GroupActions(d.ID, 0) {
			if a.Verb != state.VerbAwait && state.Within(a.Target.ID, group) {
				return d
			}
		}
	}
	return nil
}

// Coming returns the apps and pods that running deployments are yet to create in a group.
func Coming(v state.View, group dcos.AppID) (out []state.Target) {
	for _, d := range v.GroupDeployments() {
		if d.State != state.GroupRunning {
			continue
		}
		for a := range v.GroupActions(d.ID, d.First) {
			if a.Put.App != nil && a.Change == dcos.ActionStart && state.Within(a.Target.ID, group) {
				out = append(out, a.Target)
			}
		}
	}
	return out
}

// Sorted returns definitions in the order of their ids.
func Sorted(all map[state.Target]state.Definition) (out []state.Definition) {
	for _, t := range sorted(all) {
		out = append(out, all[t])
	}
	return out
}

// At returns the definitions in a group as they were at one of its Versions. Those of things that
// did not exist yet are empty. It knows nothing of an app that was deleted on its own, nor of the
// changes that were made to a job on its own.
func At(v state.View, group dcos.AppID, at dcos.Version) (map[state.Target]state.Definition, error) {
	v = withHistory(v, group)
	if known := Versions(v, group); !slices.Contains(known, at) {
		return nil, fmt.Errorf("%w: group %s has no version %s; `dcos marathon group versions %[2]s` lists them", dcos.ErrNotFound, group, at)
	}
	then := map[state.Target]state.Definition{}
	for _, t := range Contents(v, group) {
		if t.Kind != state.KindService {
			then[t] = v.Definition(t)
		}
	}
	for _, d := range v.GroupDeployments() {
		if d.Version <= at {
			break
		}
		for _, a := range changesIn(v, d, group) {
			then[a.Target] = a.Before
		}
	}
	for t, d := range then {
		if d.App != nil && d.App.Version > at { // it was changed on its own
			then[t] = appAt(v, d, at)
		}
	}
	return then, nil
}

// appAt returns a definition with its app as it was at a time, or nothing if it is younger. Apps keep
// at least as many versions as groups offer.
func appAt(v state.View, d state.Definition, at dcos.Version) state.Definition {
	for a := range v.AppVersions(d.App.ID) {
		if a.Version <= at {
			return state.Definition{App: a, Package: d.Package}
		}
	}
	return state.Definition{}
}

// To returns the way back to a version of a group, with the instance counts of that time.
func To(v state.View, group dcos.AppID, at dcos.Version) (Wanted, error) {
	then, err := At(v, group, at)
	if err != nil {
		return Wanted{}, err
	}
	return backTo(v, group, then), nil
}

// ParseID normalises the path of a group, which may be the root.
func ParseID(path string) (dcos.AppID, error) {
	if strings.Trim(path, "/") == "" {
		return state.RootGroup, nil
	}
	return dcos.ParseAppID(path)
}

// withHistory returns a view with all deployments that have changed a group, if the user sees that
// group. Going back past one that also changed other groups would undo the wrong changes.
func withHistory(v state.View, group dcos.AppID) state.View {
	if v.Sees(group) {
		return v.Whole()
	}
	return v
}
