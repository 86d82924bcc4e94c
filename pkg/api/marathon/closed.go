package marathon

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// closedShapes has the fields that marathon-python knows of each kind of object, and the kind of
// object in each field, if that is closed too. The field * stands for all others. It lists what
// is known, so that a field which is added later cannot break that client.
var closedShapes = sync.OnceValue(func() map[string]map[string]string {
	out := map[string]map[string]string{}
	for shape, fields := range map[string]string{
		"envelope": "* app:app apps:app task:task tasks:task queue:waiting",
		"app": `acceptedResourceRoles args backoffFactor backoffSeconds cmd constraints container:container cpus dependencies
			deployments disk env executor fetch gpus healthChecks:check id instances killSelection labels lastTaskFailure:failure
			maxLaunchDelaySeconds mem networks portDefinitions:port ports readinessCheckResults readinessChecks:readiness requirePorts
			residency role secrets:secrets taskKillGracePeriodSeconds tasks:task tasksHealthy tasksRunning tasksStaged tasksUnhealthy
			unreachableStrategy upgradeStrategy:upgrade user version versionInfo`,
		"container": "type docker:docker portMappings:mapping volumes:volume",
		"docker":    "image parameters privileged forcePullImage",
		"mapping":   "name containerPort hostPort servicePort protocol labels",
		"volume":    "containerPath hostPath mode persistent",
		"check":     "* command:command",
		"command":   "value",
		"port":      "port protocol name labels",
		"readiness": "name protocol path portName intervalSeconds timeoutSeconds httpStatusCodesForReady preserveLastResponse",
		"secrets":   "*:secret",
		"secret":    "source",
		"upgrade":   "minimumHealthCapacity maximumOverCapacity",
		"failure":   "appId host message taskId slaveId state timestamp version",
		"task": `appId healthCheckResults host id ipAddresses localVolumes ports region role servicePorts slaveId stagedAt startedAt
			state version zone`,
		"group":      "id apps:app groups:group pods dependencies version",
		"deployment": "id version affectedApps affectedPods steps currentActions currentStep totalSteps",
		"waiting":    "app:app count delay since processedOffersSummary",
	} {
		out[shape] = map[string]string{}
		for field := range strings.FieldsSeq(fields) {
			name, inner, _ := strings.Cut(field, ":")
			out[shape][name] = inner
		}
	}
	return out
})

// fieldOf returns the shape of a field's value, and whether the client knows the field.
func fieldOf(shape, name string) (inner string, known bool) {
	if inner, known = closedShapes()[shape][name]; !known {
		inner, known = closedShapes()[shape]["*"]
	}
	return inner, known
}

// forClosed fits a handler to clients that fail at fields which they do not know, or drop them.
func (s *server) forClosed(h api.Handler) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		closed := api.ClientOf(r) == api.ClosedClient
		if !closed && !oldOwnClient(r) {
			return h(w, r)
		}
		if r.Method == http.MethodPut || r.Method == http.MethodPatch {
			body, err := api.ReadBody(r)
			if err != nil {
				return err
			}
			if input.CheckJSON(body) == nil { // else the handler says what is wrong
				body = rewritten(body, func(doc any) bool {
					if closed {
						return restoreApps(s.State.Local(r), doc)
					}
					return keepNewer(s.State.Local(r), doc)
				})
			}
			r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		}
		if !closed {
			return h(w, r)
		}
		_, path, _ := strings.Cut(r.URL.Path, "/v2/")
		list, _, _ := strings.Cut(path, "/")
		return h(closedWriter{w, strings.TrimSuffix(list, "s")}, r)
	}
}

// rewritten returns a document after change. It is the same if it is not JSON, or change returns false.
func rewritten(text []byte, change func(doc any) bool) []byte {
	var doc any
	d := json.NewDecoder(bytes.NewReader(text))
	if d.UseNumber(); !json.Valid(text) || d.Decode(&doc) != nil || !change(doc) {
		return text
	}
	out, _ := json.Marshal(doc) // it was decoded
	return append(out, '\n')
}

type closedWriter struct {
	http.ResponseWriter
	shape string // of the things at the request's path
}

// Write writes a whole document without the fields that the client does not know.
func (c closedWriter) Write(text []byte) (int, error) {
	_, err := c.ResponseWriter.Write(rewritten(text, func(doc any) bool {
		shape := c.shape
		if fields, ok := doc.(map[string]any); ok && fields["id"] == nil {
			shape = "envelope"
		}
		hide(shape, doc)
		return true
	}))
	return len(text), err
}

// Unwrap is for http.ResponseController.
func (c closedWriter) Unwrap() http.ResponseWriter { return c.ResponseWriter }

// hide removes the unknown fields from an object, or from each in a list.
func hide(shape string, doc any) {
	if closedShapes()[shape] == nil {
		return
	}
	switch doc := doc.(type) {
	case []any:
		for _, one := range doc {
			hide(shape, one)
		}
	case map[string]any:
		if shape == "command" {
			doc["value"] = lineOf(doc)
		}
		for name, value := range doc {
			if inner, known := fieldOf(shape, name); known {
				hide(inner, value)
			} else {
				delete(doc, name)
			}
		}
	}
}

// restoreApps puts what hide has removed back into the apps that a client has read and now sends,
// alone, in a list or in groups. It knows them by fields that only servers write, or by defaults
// that people leave out.
func restoreApps(v state.View, doc any) (found bool) {
	switch doc := doc.(type) {
	case []any:
		for _, one := range doc {
			found = restoreApps(v, one) || found
		}
	case map[string]any:
		if doc["versionInfo"] == nil && doc["tasksRunning"] == nil && (doc["executor"] == nil || doc["killSelection"] == nil) {
			return restoreApps(v, []any{doc["apps"], doc["groups"]})
		}
		id, _ := doc["id"].(string)
		if row, ok := v.App(dcos.AppID(id)); ok && row.App.Pod == nil {
			restore("app", doc, app.UserFields(row.App))
			return true
		}
	}
	return found
}

func restore(shape string, sent, stored any) {
	if closedShapes()[shape] == nil {
		return
	}
	switch stored := stored.(type) {
	case []any:
		list, _ := sent.([]any)
		for _, one := range list {
			for _, old := range stored {
				if key := keyOf(old); key != "" && key == keyOf(one) {
					restore(shape, one, old)
				}
			}
		}
	case map[string]any:
		fields, _ := sent.(map[string]any)
		if shape == "command" && stored["argv"] != nil {
			delete(fields, "value") // the image may have no shell
		}
		for name, old := range stored {
			value, given := fields[name]
			// The client leaves out empty lists, and without these an app would gain a port.
			list, isList := old.([]any)
			noPorts := isList && len(list) == 0 && (name == "portMappings" || name == "portDefinitions" && fields["ports"] == nil)
			if inner, known := fieldOf(shape, name); known && !noPorts {
				restore(inner, value, old)
			} else if !given && fields != nil {
				fields[name] = old
			}
		}
	}
}

// keyOf identifies a volume or a health check. No other list has elements with hidden fields.
func keyOf(element any) string {
	fields, _ := element.(map[string]any)
	if command, ok := fields["command"].(map[string]any); ok {
		return lineOf(command)
	}
	path, _ := fields["containerPath"].(string)
	return path
}

// lineOf returns the command of a health check as a line for a shell, the only form that the client takes.
func lineOf(command map[string]any) string {
	if line, _ := command["value"].(string); line != "" {
		return line
	}
	argv, _ := command["argv"].([]any)
	return shellLine(argv)
}

func shellLine[T any](argv []T) string {
	words := make([]string, len(argv))
	for i, word := range argv {
		words[i] = "'" + strings.ReplaceAll(fmt.Sprint(word), "'", `'\''`) + "'"
	}
	return strings.Join(words, " ")
}

// complete adds to an event what marathon-python cannot do without. The groups before and after a
// plan have only their id.
func (e event) complete() {
	if plan, ok := e["plan"].(event); ok {
		plan["original"], plan["target"] = event{"id": "/"}, event{"id": "/"}
	}
	if check, ok := e["healthCheck"].(client.HealthCheck); ok && check.Command != nil && check.Command.Argv != nil {
		check.Command.Value = shellLine(*check.Command.Argv)
	}
}
