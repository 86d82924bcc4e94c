package marathon

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

func errNoGroup(path string) error {
	return &apiError{http.StatusNotFound, fmt.Sprintf("Group '/%s' does not exist", strings.Trim(path, "/")), dcos.ErrNotFound}
}

// findGroup returns the id of a group that exists.
func findGroup(v state.View, path string) (dcos.AppID, error) {
	id, err := group.ParseID(path)
	if err != nil || !group.Exists(v, id) {
		return "", errNoGroup(path)
	}
	return id, nil
}

// tree builds the document of a group.
type tree struct {
	top    *client.Group
	groups map[string]*client.Group
}

func newTree(id dcos.AppID) *tree {
	t := &tree{top: newGroup(string(id))}
	t.groups = map[string]*client.Group{t.top.ID: t.top}
	return t
}

func newGroup(id string) *client.Group {
	return &client.Group{ID: id, Apps: []client.App{}, Groups: []*client.Group{}, Pods: []client.PodStatus{}, Dependencies: []string{}}
}

// group returns a group within the top one. It creates the group and its parents if needed.
func (t *tree) group(id string) *client.Group {
	g, ok := t.groups[id]
	if !ok {
		g = newGroup(id)
		above := t.above(id)
		above.Groups, t.groups[id] = append(above.Groups, g), g
	}
	return g
}

func (t *tree) above(id string) *client.Group {
	return t.group(cmp.Or(id[:strings.LastIndexByte(id, '/')], "/"))
}

// holds reports whether an id lies below the top group.
func (t *tree) holds(id dcos.AppID) bool {
	return string(id) != t.top.ID && state.Within(id, dcos.AppID(t.top.ID))
}

func (t *tree) set(settings *state.Group) {
	g := t.group(string(settings.ID))
	g.EnforceRole = settings.EnforceRole
	for _, id := range settings.Dependencies {
		g.Dependencies = append(g.Dependencies, string(id))
	}
}

// finish sorts the groups and gives them their versions: that of the top, or of their newest app.
func (t *tree) finish(version dcos.Version) *client.Group {
	var newest func(g *client.Group) string
	newest = func(g *client.Group) (at string) {
		slices.SortFunc(g.Groups, func(a, b *client.Group) int { return strings.Compare(a.ID, b.ID) })
		for _, below := range g.Groups {
			at = max(at, newest(below))
		}
		for i := range g.Apps {
			at = max(at, g.Apps[i].Version)
		}
		g.Version = cmp.Or(at, version.String())
		return at
	}
	newest(t.top)
	t.top.Version = version.String()
	return t.top
}

// renderGroup returns the document of a group.
func renderGroup(v state.View, id dcos.AppID, e embed) *client.Group {
	t := newTree(id)
	for row := range kindApp.all(v) {
		if t.holds(row.App.ID) {
			g := t.above(string(row.App.ID))
			g.Apps = append(g.Apps, renderApp(v, row, e))
		}
	}
	for row := range kindPod.all(v) {
		if t.holds(row.App.ID) {
			g := t.above(string(row.App.ID))
			g.Pods = append(g.Pods, podStatus(v, row))
		}
	}
	for settings := range v.Groups() {
		if state.Within(settings.ID, id) {
			t.set(settings)
		}
	}
	return t.finish(group.Latest(v, id))
}

// renderGroupAt returns the document of a group as it was at a version, with definitions only.
func renderGroupAt(v state.View, id dcos.AppID, version string) (*client.Group, error) {
	at, err := dcos.ParseTime(version)
	if err != nil {
		return nil, err
	}
	then, err := group.At(v, id, at)
	if err != nil {
		return nil, err
	}
	t := newTree(id)
	for _, d := range group.Sorted(then) {
		switch {
		case d.Group != nil:
			t.set(d.Group)
		case d.App == nil || !t.holds(d.App.ID):
		case d.App.Pod != nil:
			g := t.above(string(d.App.ID))
			g.Pods = append(g.Pods, client.PodStatus{
				ID: string(d.App.ID), Spec: app.RenderPod(d.App), Instances: []client.PodInstance{}, TerminationHistory: []client.PodTermination{},
			})
		default:
			g := t.above(string(d.App.ID))
			g.Apps = append(g.Apps, app.Render(d.App))
		}
	}
	return t.finish(at), nil
}

// getGroup handles GET /v2/groups and everything below it.
func (s *server) getGroup(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	out, err := readGroup(v, "/"+strings.Trim(r.PathValue("id"), "/"), parseEmbed(r.URL.Query()["embed"]))
	if err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// readGroup returns what a path below /v2/groups names. A group hides a sub-resource with its name.
func readGroup(v state.View, path string, e embed) (any, error) {
	if id, err := group.ParseID(path); err == nil {
		if g := renderGroup(v, id, e); len(g.Pods) > 0 || group.Exists(v, id) { // the pods of a service form a group too
			return g, nil
		}
	}
	above, last := path[:strings.LastIndexByte(path, '/')], path[strings.LastIndexByte(path, '/')+1:]
	if of, ok := strings.CutSuffix(above, "/versions"); ok {
		id, err := group.ParseID(of)
		if err != nil {
			return nil, errNoGroup(of)
		}
		return renderGroupAt(v, id, last)
	}
	id, err := findGroup(v, above)
	switch {
	case last != "versions" && last != "apps":
		return nil, errNoGroup(path)
	case err != nil:
		return nil, err
	case last == "versions":
		versions := []string{}
		for _, at := range group.Versions(v, id) {
			versions = append(versions, at.String())
		}
		return versions, nil
	}
	apps := []client.App{}
	for row := range v.AppsBelow(id) {
		if row.App.Pod == nil {
			apps = append(apps, renderApp(v, row, e))
		}
	}
	return apps, nil
}
