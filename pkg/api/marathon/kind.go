package marathon

import (
	"fmt"
	"iter"
	"net/http"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// kind distinguishes apps from pods. They share ids, storage and the rules for
// changes, but have different documents and error messages.
type kind string

const (
	kindApp kind = "app"
	kindPod kind = "pod"
)

func kindOf(a *dcos.App) kind {
	if a.Pod != nil {
		return kindPod
	}
	return kindApp
}

func (k kind) withArticle() string {
	if k == kindApp {
		return "an app"
	}
	return "a pod"
}

func capitalize(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

func (k kind) errNotFound(id string) error {
	return &apiError{http.StatusNotFound, fmt.Sprintf("%s '%s' does not exist", capitalize(string(k)), id), dcos.ErrNotFound}
}

// parseID parses the id in a path. If it is invalid, nothing with that id
// exists.
func (k kind) parseID(path string) (dcos.AppID, error) {
	id, err := dcos.ParseAppID(path)
	if err != nil {
		return "", k.errNotFound("/" + strings.Trim(path, "/"))
	}
	return id, nil
}

// find returns the app or pod with an id. It does not find those that are being
// deleted, nor those of the other kind.
func (k kind) find(v state.View, id dcos.AppID) (*state.AppRow, error) {
	row, ok := v.App(id)
	if !ok || row.Deleting || !row.App.Listed() || kindOf(row.App) != k {
		return nil, k.errNotFound(string(id))
	}
	return row, nil
}

// all returns all apps or all pods, except those that are being deleted.
func (k kind) all(v state.View) iter.Seq[*state.AppRow] {
	return func(yield func(*state.AppRow) bool) {
		for row := range v.Apps() {
			if !row.Deleting && kindOf(row.App) == k && !yield(row) {
				return
			}
		}
	}
}

// parse parses the complete definition of the app or pod with an id, or with that of
// the document if id is "".
func (k kind) parse(how *app.Reading, id dcos.AppID, doc []byte) (dcos.App, error) {
	if k == kindApp {
		return how.Parse(id, doc)
	}
	a, err := how.ParsePod(doc)
	if err == nil && id != "" && a.ID != id {
		err = badRequest("the pod's id is %s in the path and %s in the document", id, a.ID)
	}
	return a, err
}

// render returns the document of an app or a pod.
func render(a *dcos.App) any {
	if a.Pod != nil {
		return app.RenderPod(a)
	}
	return app.Render(a)
}

// writeVersions writes the list of an app's or pod's versions or, unless name
// is empty, the definition of that version.
func writeVersions(w http.ResponseWriter, v state.View, row *state.AppRow, name string) error {
	id, k := row.App.ID, kindOf(row.App)
	if name == "" {
		list := []string{}
		for a := range v.AppVersions(id) {
			list = append(list, a.Version.String())
		}
		if k == kindPod {
			api.WriteJSON(w, http.StatusOK, list)
		} else {
			api.WriteJSON(w, http.StatusOK, map[string]any{"versions": list})
		}
		return nil
	}
	version, err := dcos.ParseTime(name)
	if err != nil {
		return err
	}
	a, ok := v.AppVersion(id, version)
	if !ok || kindOf(a) != k {
		return k.errNoVersion(id, name)
	}
	api.WriteJSON(w, http.StatusOK, render(a))
	return nil
}
