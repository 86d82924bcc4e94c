package v1

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/group"
	"github.com/dcos-go/dcos/pkg/master/size"
	"github.com/dcos-go/dcos/pkg/state"
)

// Sizes knows what apps have used; see size.Sizer.
type Sizes interface {
	Advise(v state.View, row *state.AppRow) size.Advice
	Resize(v state.View, rows []*state.AppRow) []state.Command
}

func (s *server) addRightsizing(add func(api.Route, api.Handler)) {
	add(api.Route{
		Method: http.MethodGet, Pattern: "/dcos/v1/rightsize", Access: api.Permitted, Need: need("/apps", auth.ActionRead), AnsweredBy: api.LeaderOnly,
		Doc: shows[client.Rightsizing]("Show what apps should reserve, by their use",
			textParam("id", "Only this app, or those of this group or service."), textParam("role", "Only the apps of this role and of the roles below it.")),
	}, s.rightsizing)
	write := func(pattern, path, summary string, h api.Handler) {
		doc := shows[client.Rightsizing](summary)
		doc.Body = (*client.SizeMode)(nil)
		add(api.Route{
			Method: http.MethodPut, Pattern: "/dcos/v1/rightsize/" + pattern, Access: api.Permitted, Need: need(path, auth.ActionWrite),
			AnsweredBy: api.LeaderOnly, DryRun: true, Doc: doc,
		}, h)
	}
	write("apps", "/apps", "Set whether the reservations of all apps follow use", s.setAppsSizeMode)
	write("apps/{id...}", "/apps", "Set whether the reservations of an app or a group follow use", s.setAppsSizeMode)
	write("roles/{role...}", "/roles", "Set whether the reservations of a role's apps follow use", s.setRoleSizeMode)
}

func (s *server) setAppsSizeMode(w http.ResponseWriter, r *http.Request) error {
	scope, err := sizeScopeOf("/"+r.PathValue("id"), "")
	if err != nil {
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

// sizeScope selects the apps at or below an id and, unless role is "", of a role or below it.
type sizeScope struct {
	id   dcos.AppID
	role dcos.RoleID
}

func sizeScopeOf(id, role string) (scope sizeScope, err error) {
	scope.id = state.RootGroup
	if strings.Trim(id, "/") != "" {
		scope.id, err = dcos.ParseAppID(id)
	}
	if err == nil && role != "" {
		scope.role, err = dcos.ParseRoleID(role)
	}
	return scope, err
}

// name is as in size.Advice.SetBy.
func (c sizeScope) name() string {
	if c.role != "" {
		return "role " + string(c.role)
	}
	return string(c.id)
}

func (c sizeScope) apps(v state.View) (rows []*state.AppRow) {
	for row := range v.Apps() {
		a := row.App
		if !row.Deleting && !a.IsCommand() && (state.Within(a.ID, c.id) || a.Owner() == c.id) && (c.role == "" || c.role.Covers(a.EffectiveRole())) {
			rows = append(rows, row)
		}
	}
	return rows
}

// settings returns those of groups and roles that lie in the scope or hold for one of its apps.
func (c sizeScope) settings(v state.View, rows []*state.AppRow) []client.SizeSetting {
	out, roles := []client.SizeSetting{}, map[dcos.RoleID]bool{}
	for g := range v.GroupRightsizes() {
		if state.Within(g.Group, c.id) || state.Within(c.id, g.Group) {
			out = append(out, client.SizeSetting{ID: string(g.Group), Mode: string(g.Rightsize)})
		}
	}
	for _, row := range rows {
		for role := row.App.EffectiveRole(); role != ""; role = role.Parent() {
			roles[role] = true
		}
	}
	for r := range v.Roles() {
		if r.Rightsize != dcos.RightsizeUnset && (roles[r.ID] || c.id == state.RootGroup && (c.role == "" || c.role.Covers(r.ID))) {
			out = append(out, client.SizeSetting{Role: string(r.ID), Mode: string(r.Rightsize)})
		}
	}
	return out
}

// check returns an error if the scope names nothing that exists or has a setting.
func (c sizeScope) check(v state.View) error {
	if _, exists := v.Role(c.role); c.role != "" && c.role != dcos.DefaultRole && !exists && len(sizeScope{state.RootGroup, c.role}.apps(v)) == 0 {
		return fmt.Errorf("%w: role %s: `dcos role list` shows those that exist", dcos.ErrNotFound, c.role)
	}
	if c.id == state.RootGroup || group.Exists(v, c.id) || len(sizeScope{id: c.id}.apps(v)) > 0 {
		return nil
	}
	for g := range v.GroupRightsizes() {
		if g.Group == c.id {
			return nil
		}
	}
	return fmt.Errorf("%w: no app, pod or group is called %s: `dcos rightsize` lists them all", dcos.ErrNotFound, c.id)
}

func (s *server) rightsizing(w http.ResponseWriter, r *http.Request) error {
	if api.AsksForPast(r) {
		return fmt.Errorf("%w: t: advice is always that of now", dcos.ErrInvalid)
	}
	scope, err := sizeScopeOf(r.URL.Query().Get("id"), r.URL.Query().Get("role"))
	if err != nil {
		return err
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	if err := scope.check(v); err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, s.adviceFor(v, scope))
	return nil
}

func (s *server) adviceFor(v state.View, scope sizeScope) client.Rightsizing {
	rows := scope.apps(v)
	out := client.Rightsizing{Apps: make([]client.SizeAdvice, len(rows)), Settings: scope.settings(v, rows)}
	for i, row := range rows {
		a := s.Sizes.Advise(v, row)
		out.Apps[i] = client.SizeAdvice{
			App: string(row.App.ID), Role: string(row.App.EffectiveRole()), Instances: int(row.App.Instances),
			Asked: clientSize(a.Asked), Reserved: clientSize(a.Booked), Advised: clientSize(a.Advised), Settled: clientSize(a.Settled),
			HistorySeconds: int64(a.History.Seconds()), Young: a.Young(), Mode: string(a.Mode), SetBy: a.SetBy, Fixed: a.Fixed,
			Warnings: a.Warnings(), Words: a.Words(row.App.ID),
		}
		if a.History > 0 {
			out.Apps[i].Used = new(clientSize(a.Used))
		}
	}
	return out
}

func clientSize(s dcos.Size) client.Size {
	return client.Size{CPUs: s.CPUs.Float(), Mem: s.Mem.Float()}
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
	var cmds []state.Command
	var after state.View
	before, err := s.State.Checked(r, func(v state.View) error {
		cmd, err := scope.command(v, mode)
		if err != nil {
			return err
		}
		set, res, _ := v.Try(s.State.Time(), cmd)
		sizes := s.Sizes.Resize(set, scope.apps(set))
		after, _, _ = set.Try(s.State.Time(), sizes...)
		cmds = slices.Insert(sizes, 0, cmd)
		return res.Err()
	})
	if err != nil {
		return err
	}
	notes := s.sizeNotes(before, after, scope, mode)
	if !mayReadApps(r) {
		notes = notes[:1]
	}
	if dry {
		return dryRun(w, notes...)
	}
	if _, err := s.State.Propose(r, cmds...); err != nil {
		return err
	}
	out := client.Rightsizing{Apps: []client.SizeAdvice{}, Settings: []client.SizeSetting{}}
	if mayReadApps(r) {
		out = s.adviceFor(after, scope)
	}
	out.Notes = notes
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func mayReadApps(r *http.Request) bool {
	return auth.Allow(api.PrincipalOf(r.Context()), need("/apps", auth.ActionRead)) == nil
}

// sizeNotes describes the change of a setting. Only the first note names no app.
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
		old, _ := reserved(before, row.App.ID)
		next, _ := reserved(after, row.App.ID)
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
		notes = append(notes, fmt.Sprintf("reservations fall step by step until %s of use are known: %s", size.Span(size.Settles), firstFew(young)))
	}
	if len(others) > 0 {
		notes = append(notes, "a nearer setting still holds, which `dcos rightsize ID --inherit` removes: "+firstFew(others))
	}
	var full []string
	for id := range after.OvercommittedNodes() {
		if n, ok := after.Node(id); ok && !before.Overcommitted(id) {
			full = append(full, cmp.Or(n.Hostname, string(id)))
		}
	}
	if len(full) > 0 {
		notes = append(notes, "tasks run on, but more is reserved than these nodes have, until instances move to others: "+firstFew(full))
	}
	return notes
}

// firstFew lists names, and only counts those after the fifth.
func firstFew(names []string) string {
	const most = 5
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

// whySize explains the reservation of an app that has a setting, and warns any app that asks
// for too little.
func (s *server) whySize(v state.View, id dcos.AppID) []string {
	row, ok := v.App(id)
	if !ok {
		return nil
	}
	a := s.Sizes.Advise(v, row)
	if a.SetBy == "" {
		return a.Warnings()
	}
	return append(a.Words(id), a.Warnings()...)
}

// sizeMetrics adds the advice for an app.
func (s *server) sizeMetrics(x *exposition, v state.View, row *state.AppRow, who string) {
	a := s.Sizes.Advise(v, row)
	if a.History == 0 {
		return
	}
	x.add("dcos_app_advised_cpus", "CPU cores that one instance of the app should reserve.", a.Advised.CPUs.Float(), who)
	x.add("dcos_app_advised_memory_bytes", "Memory that one instance of the app should reserve.", useTotal(a.Advised.Set()).Mem, who)
	x.flag("dcos_app_rightsized", "Whether the app's reservations follow its use.", a.Mode != dcos.RightsizeOff, who)
}
