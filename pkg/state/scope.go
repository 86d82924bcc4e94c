package state

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Within returns the view of a user who may see only a scope. It lacks the apps, services, jobs
// and groups outside it, with their tasks, runs, deployments, packages, routes, volumes and
// backups, and all frameworks. The rest is whole, and so is what is reached through a node or
// through the id of a row that the caller has found, such as TasksOn and TasksOf.
func (v View) Within(scope dcos.Scope) View {
	if scope.All() && v.t.viewer == nil {
		return v
	}
	head := *v.t
	if head.viewer, head.cut = &scope, true; scope.All() {
		head.viewer, head.cut = nil, false
	}
	return View{&head}
}

// Whole returns the view with all rows, for a decision that depends on other users' work. Sees
// and Name still answer for the same user.
func (v View) Whole() View {
	if !v.t.cut {
		return v
	}
	head := *v.t
	head.cut = false
	return View{&head}
}

// Sees reports whether the view's user may see an app, service, job or group.
func (v View) Sees(id dcos.AppID) bool {
	return v.t.viewer == nil || v.t.viewer.Has(id) && !id.OfFramework()
}

func (v View) lacks(id dcos.AppID) bool { return v.t.cut && !v.Sees(id) }

// Name returns an id for a sentence, or other words if the view's user may not see it.
func (v View) Name(id dcos.AppID) string {
	if v.Sees(id) {
		return string(id)
	}
	return unnamedApp
}

// NameTo is Name for a sentence that is stored with another app, whose whole team can read it.
func (v View) NameTo(reader, id dcos.AppID) string {
	if team := v.TeamOf(reader); team != nil && team != v.TeamOf(id) {
		return unnamedApp
	}
	return string(id)
}

const (
	unnamedApp = "another team's work"
	// Unnamed stands for an id or a name that a user may not see.
	Unnamed = "(another team's)"
)

// SeesChange reports whether the view's user may know of a change. Rows that belong to no
// group are only for those who see everything.
func (v View) SeesChange(ch *Change) bool {
	return v.t.viewer == nil || v.seesRow(cmp.Or(ch.New, ch.Old))
}

// seesRow knows where in the tree of groups each type of row lies. It hides all other types.
func (v View) seesRow(row any) bool {
	switch row := row.(type) {
	case *AppRow:
		return v.Sees(row.App.ID)
	case *dcos.Task:
		return v.Sees(row.App)
	case *dcos.Deployment:
		return v.Sees(row.App)
	case *dcos.Service:
		return v.Sees(row.ID)
	case *dcos.Package:
		return v.Sees(row.App)
	case *dcos.Job:
		return v.Sees(row.ID.Path())
	case *dcos.JobStatus:
		return v.Sees(row.Job.Path())
	case *dcos.Run:
		return v.Sees(row.App)
	case *Group:
		return v.Sees(row.ID)
	case *GroupRightsize:
		return v.t.viewer.Reaches(row.Group)
	case *GroupDeployment:
		return v.seesDeployment(row)
	case *Made:
		return v.Sees(row.Target.ID)
	case *Claim:
		return v.Sees(row.App)
	case *dcos.Volume:
		return v.Sees(v.appAt(row.Reservation))
	case *VolumeMove:
		return v.Sees(row.App)
	case *dcos.BackupSeries:
		return v.Sees(row.Of)
	case *dcos.StoredImage:
		return v.Sees(row.Name().Path()) || row.Name().Path().Within(dcos.PublicImages)
	case *dcos.Refill:
		return v.Sees(row.App)
	case *dcos.VolumeRestore:
		return v.Sees(row.App.ID)
	}
	return false
}

// appAt returns the app that a reservation is for, or "".
func (v View) appAt(id dcos.ReservationID) dcos.AppID {
	if r, ok := v.Reservation(id); ok {
		return r.App
	}
	return ""
}

// seesDeployment reports whether the user sees all that a deployment changes. The group around
// that is larger than the scope if the user has several grants, or one on a single app.
func (v View) seesDeployment(d *GroupDeployment) bool {
	if v.Sees(d.Group) {
		return true
	}
	if !v.t.viewer.Reaches(d.Group) {
		return false
	}
	seen := false
	for a := range v.GroupActions(d.ID, 0) {
		if seen = v.Sees(a.Target.ID); !seen {
			break
		}
	}
	return seen
}

// lookUp returns the row with a key, unless the view lacks it.
func lookUp[T any](v View, t *table[T], key string) (*T, bool) {
	row, ok := t.Get(key)
	if ok && v.t.cut && !v.seesRow(row) {
		return nil, false
	}
	return row, ok
}

// visible yields the rows that the view has.
func visible[T any](v View, rows iter.Seq[*T]) iter.Seq[*T] {
	if !v.t.cut {
		return rows
	}
	return func(yield func(*T) bool) {
		rows(func(row *T) bool { return !v.seesRow(row) || yield(row) })
	}
}

// keyRange holds the keys from one up to, but without, another.
type keyRange struct{ from, to string }

// keyRanges returns where a table has the rows of an id, and those below it.
type keyRanges func(dcos.AppID) (own, below keyRange)

func onlyKey(key string) keyRange      { return keyRange{key, key + "\x00"} }
func keysAfter(prefix string) keyRange { return keyRange{prefix, prefix + "\xff"} }

func byPath(id dcos.AppID) (own, below keyRange) {
	return onlyKey(string(id)), keysAfter(string(id) + "/")
}

func byJobID(id dcos.AppID) (own, below keyRange) {
	job := strings.ReplaceAll(string(id[1:]), "/", ".")
	return onlyKey(job), keysAfter(job + ".")
}

func byTaskID(id dcos.AppID) (own, below keyRange) {
	app := strings.ReplaceAll(string(id[1:]), "/", "_")
	return keysAfter(app + "."), keysAfter(app + "_")
}

// sortedRows is a table whose keys begin with the ids of apps, in some spelling.
type sortedRows[T any] interface {
	All() iter.Seq[*T]
	Ascend(from string, yield func(string, *T) bool)
}

// visibleBy is visible for a table of which it need not read the other rows.
func visibleBy[T any](v View, t sortedRows[T], keys keyRanges) iter.Seq[*T] {
	if !v.t.cut {
		return t.All()
	}
	var ranges []keyRange
	for _, id := range *v.t.viewer {
		own, below := keys(id)
		ranges = append(ranges, own, below)
	}
	slices.SortFunc(ranges, func(a, b keyRange) int { return strings.Compare(a.from, b.from) })
	return visible(v, func(yield func(*T) bool) {
		more, done := true, "" // ranges overlap if ids have dots
		for _, r := range ranges {
			t.Ascend(max(r.from, done), func(key string, row *T) bool {
				if key >= r.to {
					return false
				}
				more = yield(row)
				return more
			})
			if done = max(done, r.to); !more {
				return
			}
		}
	})
}
