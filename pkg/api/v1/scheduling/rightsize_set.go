package scheduling

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) setAppsSizeMode(w http.ResponseWriter, r *http.Request) error {
	scope, err := sizeScopeOf("/"+r.PathValue("id"), "")
	if err := cmp.Or(err, api.MayReach(r, scope.id)); err != nil {
		return err
	}
	return s.setSizeMode(w, r, scope)
}

func (s *server) setRoleSizeMode(w http.ResponseWriter, r *http.Request) error {
	role, err := dcos.ParseRoleID(r.PathValue("role"))
	if err != nil {
		return err
	}
	return s.setSizeMode(w, r, sizeScope{id: state.RootGroup, role: role})
}

func readSizeMode(r *http.Request) (dcos.Rightsize, error) {
	var in client.SizeMode
	if err := api.ReadJSON(r, &in); err != nil {
		return "", err
	}
	switch in.Mode {
	case client.RightsizeInherit:
		return dcos.RightsizeUnset, nil
	case client.RightsizeOff, client.RightsizeCPU, client.RightsizeAll:
		return dcos.Rightsize(in.Mode), nil
	}
	return "", fmt.Errorf("%w: mode %.40q: expected all, cpu, off or inherit", dcos.ErrInvalid, in.Mode)
}

// command returns the command that gives the scope a mode.
func (c sizeScope) command(v state.View, mode dcos.Rightsize) (state.Command, error) {
	if err := c.check(v); err != nil {
		return nil, err
	}
	if c.role != "" {
		return state.SetRoleRightsize{Role: c.role, Rightsize: mode}, nil
	}
	if _, ok := v.Service(c.id); ok {
		return nil, fmt.Errorf("%w: %s is a service, which gets advice only: change its size with `dcos package update`", dcos.ErrInvalid, c.id)
	}
	if j := c.job(v); j != nil {
		return state.SetJobRightsize{Job: j.ID, Rightsize: mode}, nil
	}
	row, ok := v.App(c.id)
	if !ok || row.Deleting {
		return state.SetGroupRightsize{Group: c.id, Rightsize: mode}, nil
	}
	if why := size.Fixed(row.App); why != "" && (mode == dcos.RightsizeAll || mode == dcos.RightsizeCPU) {
		return nil, fmt.Errorf("%w: %s gets advice only, because %s: to follow the advice, change the cpus and mem that it asks for", dcos.ErrInvalid, c.id, why)
	}
	return state.SetAppRightsize{App: c.id, Rightsize: mode}, nil
}

// setSizeMode changes a setting and, in the same proposal, the sizes that follow from it.
func (s *server) setSizeMode(w http.ResponseWriter, r *http.Request, scope sizeScope) error {
	mode, err := readSizeMode(r)
	if err != nil {
		return err
	}
	dry, err := api.DryRun(r)
	if err != nil {
		return err
	}
	var change sizeChange
	if _, err := s.State.Checked(r, func(v state.View) (err error) {
		change, err = s.planSizeMode(v, scope, mode)
		return err
	}); err != nil {
		return err
	}
	notes := change.notes
	if !endpoint.ReadableApps(r).Has(scope.id) {
		notes = notes[:1]
	}
	if dry {
		return endpoint.DryRun(w, notes...)
	}
	if _, err := s.State.Propose(r, change.cmds...); err != nil {
		return err
	}
	out := client.Rightsizing{Apps: []client.SizeAdvice{}, Settings: []client.SizeSetting{}}
	if endpoint.ReadableApps(r).Has(scope.id) {
		out = s.adviceFor(change.after, scope)
	}
	out.Notes = notes
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// sizeChange is what a new setting takes, and what it leads to.
type sizeChange struct {
	cmds  []state.Command
	after state.View
	notes []string // only the first names no app
}

func (s *server) planSizeMode(v state.View, scope sizeScope, mode dcos.Rightsize) (sizeChange, error) {
	cmd, err := scope.command(v, mode)
	if err != nil {
		return sizeChange{}, err
	}
	cmds, removed := []state.Command{cmd}, []string(nil)
	if g, ok := cmd.(state.SetGroupRightsize); ok && mode == dcos.RightsizeOff {
		cmds, removed = turnOffBelow(v, g)
	}
	set, res, _ := v.Try(s.State.Time(), cmds...)
	sizes := s.Sizes.Resize(set, scope.apps(set))
	after, _, _ := set.Try(s.State.Time(), sizes...)
	notes := append(s.sizeNotes(v, after, scope, mode), jobSizeNotes(after, scope, mode)...)
	if scope.job(v) != nil {
		notes[0] = scope.name() + ": the setting holds from the job's next run on"
	}
	if len(removed) > 0 {
		notes = append(notes, "this removes the settings of "+english.First(5, removed))
	}
	return sizeChange{append(cmds, sizes...), after, notes}, res.Err()
}

// turnOffBelow returns a command that turns a group off, and those that remove the settings below
// it that would keep apps sized. It describes these.
func turnOffBelow(v state.View, off state.SetGroupRightsize) (cmds []state.Command, removed []string) {
	cmds = []state.Command{off}
	remove := func(id dcos.AppID, mode dcos.Rightsize, cmd state.Command) {
		if id != off.Group && (mode == dcos.RightsizeAll || mode == dcos.RightsizeCPU) {
			cmds, removed = append(cmds, cmd), append(removed, fmt.Sprintf("%s (%s)", id, mode))
		}
	}
	for g := range v.GroupRightsizes() {
		if state.Within(g.Group, off.Group) {
			remove(g.Group, g.Rightsize, state.SetGroupRightsize{Group: g.Group})
		}
	}
	for row := range v.AppsBelow(off.Group) {
		remove(row.App.ID, row.App.Rightsize, state.SetAppRightsize{App: row.App.ID})
	}
	for _, j := range (sizeScope{id: off.Group}).jobs(v) {
		remove(j.ID.Path(), j.Work.Task.Rightsize, state.SetJobRightsize{Job: j.ID})
	}
	return cmds, removed
}

// sizeNotes describes the change of a setting.
func (s *server) sizeNotes(before, after state.View, scope sizeScope, mode dcos.Rightsize) []string {
	notes := []string{scope.name() + ": " + map[dcos.Rightsize]string{
		dcos.RightsizeAll:   "reserved CPUs and memory follow use; limits stay, and no task restarts",
		dcos.RightsizeCPU:   "reserved CPUs follow use, and memory is reserved as asked; limits stay, and no task restarts",
		dcos.RightsizeOff:   "tasks reserve what they ask for; no task restarts",
		dcos.RightsizeUnset: "no setting of its own, so the group or the role above decides",
	}[mode]}
	var was, is dcos.Size
	var young, others []string
	for _, row := range scope.apps(after) {
		old, _ := present.Reserved(before, row.App.ID)
		next, _ := present.Reserved(after, row.App.ID)
		was, is = was.Plus(dcos.SizeOf(old)), is.Plus(dcos.SizeOf(next))
		switch a := s.Sizes.Advise(after, row); {
		case a.Fixed != "":
		case mode != dcos.RightsizeUnset && a.Mode != mode:
			others = append(others, fmt.Sprintf("%s (%s for %s)", row.App.ID, a.Mode, a.SetBy))
		case a.Mode != dcos.RightsizeOff && a.Young():
			young = append(young, string(row.App.ID))
		}
	}
	if is != was {
		notes = append(notes, fmt.Sprintf("reserved together: %s in place of %s", size.Amounts(is), size.Amounts(was)))
	}
	if len(young) > 0 {
		notes = append(notes, fmt.Sprintf("reservations fall step by step until %s of use are known: %s", size.Span(size.Settles), english.First(5, young)))
	}
	if len(others) > 0 {
		notes = append(notes, "these apps keep a nearer setting, until --inherit removes it: "+english.First(5, others))
	}
	var full []string
	for id := range after.OvercommittedNodes() {
		if n, ok := after.Node(id); ok && !before.Overcommitted(id) {
			full = append(full, cmp.Or(n.Hostname, string(id)))
		}
	}
	if len(full) > 0 {
		notes = append(notes, "tasks run on, but more is reserved than these nodes have, until instances move to others: "+english.First(5, full))
	}
	return notes
}
