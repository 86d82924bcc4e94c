package marathon

import (
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// newerFields are those of apps and pods, at any depth, that the types of an oldOwnClient lack.
var newerFields = []string{
	"aliases", "argv", "autoscale", "canary", "dependencies", "files", "gpuMem", "gpuModel", "gpuShare", "maxSize", "priority", "profileName", "pullConfig",
	"rightsize", "rollback", "routes", "secret", "secrets", "spot", "persistent.constraints",
}

// oldOwnClient reports whether a request comes from package client before client.HeaderVariables.
func oldOwnClient(r *http.Request) bool {
	return api.ClientOf(r) == api.OwnClient && r.Header.Get(client.HeaderVariables) == ""
}

// keepNewer puts newerFields back into an app or pod that was read at its current version, and has
// lost them all. A document that has one of them has not passed through the old types.
func keepNewer(v state.View, doc any) bool {
	fields, _ := doc.(map[string]any)
	id, _ := fields["id"].(string)
	row, ok := v.App(dcos.AppID(id))
	if !ok || fields["version"] != row.App.Version.String() || fields["instances"] == nil && fields["containers"] == nil {
		return false
	}
	lost, known := false, false
	eachNewer("", doc, app.UserFields(row.App), func(sent map[string]any, name string, stored any) {
		_, has := sent[name]
		sent[name], lost, known = stored, true, known || has
	})
	return lost && !known
}

// eachNewer calls visit for the newerFields of a stored value, with the object that stands in their
// place in the sent one. parent names the field that holds both.
func eachNewer(parent string, sent, stored any, visit func(sent map[string]any, name string, stored any)) {
	switch stored := stored.(type) {
	case []any:
		list, _ := sent.([]any)
		for _, old := range stored {
			if i := slices.IndexFunc(list, func(one any) bool { return elementName(one) == elementName(old) }); i >= 0 {
				eachNewer(parent, list[i], old, visit)
			}
		}
	case map[string]any:
		fields, ok := sent.(map[string]any)
		if !ok || parent == "labels" || parent == "env" || parent == "environment" { // their keys are the user's
			return
		}
		for name, old := range stored {
			if slices.Contains(newerFields, name) || slices.Contains(newerFields, parent+"."+name) {
				visit(fields, name, old)
			} else {
				eachNewer(name, fields[name], old, visit)
			}
		}
	}
}

// elementName identifies a volume or a container.
func elementName(element any) string {
	fields, _ := element.(map[string]any)
	name, _ := fields["name"].(string)
	path, _ := fields["containerPath"].(string)
	return name + path
}
