package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// marathonPath is where clients of DC/OS expect Marathon's API.
const marathonPath = "/service/marathon/v2"

// Write holds the options for changing apps and pods. The zero value is the
// most careful choice.
type Write struct {
	Force bool // cancel deployments that block the change
	// Replace treats an update as a complete definition: fields it does not name
	// are reset to their defaults.
	Replace bool
	// IfMatch, if set, is the version that the app must have.
	IfMatch string
}

func (w Write) call(method, path string, body any) call {
	k := call{method: method, path: marathonPath + path, body: body, query: url.Values{}, header: map[string]string{}}
	if w.Force {
		k.query.Set("force", "true")
	}
	if w.Replace {
		k.query.Set("partialUpdate", "false")
	}
	if w.IfMatch != "" {
		k.header["If-Match"] = strconv.Quote(w.IfMatch)
	}
	return k
}

// appPath returns an app's path in URLs. It keeps the slashes.
func appPath(id string) string {
	parts := strings.Split(strings.Trim(id, "/"), "/")
	for i, p := range parts {
		parts[i] = url.PathEscape(p)
	}
	return "/apps/" + strings.Join(parts, "/")
}

// AppFilter selects apps. Empty fields match all.
type AppFilter struct {
	ID    string // a part of the id
	Cmd   string // a part of the command
	Label string // a label selector
	Tasks bool   // include the tasks of each app
}

// Apps lists apps with their counts and deployments.
func (c *Client) Apps(ctx context.Context, f AppFilter) ([]App, error) {
	q := url.Values{}
	for name, value := range map[string]string{"id": f.ID, "cmd": f.Cmd, "label": f.Label} {
		if value != "" {
			q.Set(name, value)
		}
	}
	if f.Tasks {
		q.Set("embed", "apps.tasks")
	}
	var out struct{ Apps []App }
	return out.Apps, c.do(ctx, call{method: http.MethodGet, path: marathonPath + "/apps", query: q}, &out)
}

// App returns an app with its tasks and last failure.
func (c *Client) App(ctx context.Context, id string) (App, error) {
	var out struct{ App App }
	err := c.do(ctx, call{method: http.MethodGet, path: marathonPath + appPath(id)}, &out)
	return out.App, err
}

// CreateApp creates an app from a definition in Marathon's JSON.
func (c *Client) CreateApp(ctx context.Context, doc []byte) (App, error) {
	var out App
	return out, c.do(ctx, Write{}.call(http.MethodPost, "/apps", doc), &out)
}

// PutApp creates or updates an app.
func (c *Client) PutApp(ctx context.Context, id string, doc []byte, w Write) (DeploymentResult, error) {
	out := noDeployment()
	return out, c.do(ctx, w.call(http.MethodPut, appPath(id), doc), &out)
}

// PatchApp changes the fields of an app that doc names. It returns
// dcos.ErrNotFound if the app does not exist.
func (c *Client) PatchApp(ctx context.Context, id string, doc []byte, w Write) (DeploymentResult, error) {
	out := noDeployment()
	return out, c.do(ctx, w.call(http.MethodPatch, appPath(id), doc), &out)
}

// MergeApp changes exactly what doc names, at any depth (RFC 7396): objects are
// merged with those of the app, null removes a field, and everything else,
// including lists, replaces the old value. It returns dcos.ErrConflict if the
// app is changed at the same time.
func (c *Client) MergeApp(ctx context.Context, id string, doc []byte, w Write) (DeploymentResult, error) {
	var now struct{ App json.RawMessage }
	h, err := c.full(ctx, call{method: http.MethodGet, path: marathonPath + appPath(id)}, &now)
	if err != nil {
		return noDeployment(), err
	}
	have, err := fieldsOf(now.App)
	if err != nil {
		return noDeployment(), err
	}
	change, err := fieldsOf(doc)
	if err != nil {
		return noDeployment(), err
	}
	for name, value := range change {
		if change[name], err = merged(name, have[name], value); err != nil {
			return noDeployment(), err
		}
	}
	// An update that only changes amounts would remove the limits.
	if limits := have["resourceLimits"]; limits != nil && change["resourceLimits"] == nil && (change["cpus"] != nil || change["mem"] != nil) {
		change["resourceLimits"] = limits
	}
	if w.IfMatch == "" {
		w.IfMatch = strings.Trim(h.Get("ETag"), `"`)
	}
	out := noDeployment()
	return out, c.do(ctx, w.call(http.MethodPatch, appPath(id), change), &out)
}

// alternatives are fields that exclude each other: setting one removes the
// others.
var alternatives = map[string][]string{"check": {"http", "tcp", "exec"}, "check.exec.command": {"shell", "argv"}}

// merged returns the value of the field at the path at, with a change merged
// into it.
func merged(at string, value, change json.RawMessage) (json.RawMessage, error) {
	if !isObject(change) {
		return change, nil
	}
	out := map[string]json.RawMessage{}
	var err error
	if isObject(value) {
		if out, err = fieldsOf(value); err != nil {
			return nil, err
		}
	}
	fields, err := fieldsOf(change)
	if err != nil {
		return nil, err
	}
	for _, name := range alternatives[at] {
		if fields[name] == nil && slices.ContainsFunc(alternatives[at], func(other string) bool { return fields[other] != nil }) {
			delete(out, name)
		}
	}
	for name, v := range fields {
		if string(v) == "null" {
			delete(out, name)
		} else if out[name], err = merged(at+"."+name, out[name], v); err != nil {
			return nil, err
		}
	}
	return json.Marshal(out)
}

func isObject(doc json.RawMessage) bool { return bytes.HasPrefix(bytes.TrimSpace(doc), []byte("{")) }

// fieldsOf decodes a JSON object and rejects duplicate names.
func fieldsOf(doc []byte) (map[string]json.RawMessage, error) {
	out := map[string]json.RawMessage{}
	if !isObject(doc) || !json.Valid(doc) {
		return nil, fmt.Errorf("%w: expected a JSON object, as in {\"instances\": 3}", dcos.ErrInvalid)
	}
	d := json.NewDecoder(bytes.NewReader(doc))
	_, err := d.Token() // the opening brace
	for err == nil && d.More() {
		var name json.Token
		if name, err = d.Token(); err != nil {
			break
		}
		key := fmt.Sprint(name)
		if _, twice := out[key]; twice {
			return nil, fmt.Errorf("%w: %q is given twice", dcos.ErrInvalid, key)
		}
		var value json.RawMessage
		err = d.Decode(&value)
		out[key] = value
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
	}
	return out, nil
}

// ScaleApp changes the number of instances of an existing app.
func (c *Client) ScaleApp(ctx context.Context, id string, instances int, w Write) (DeploymentResult, error) {
	out := noDeployment()
	return out, c.do(ctx, w.call(http.MethodPatch, appPath(id), map[string]int{"instances": instances}), &out)
}

// RollBackApp restores an app's definition from an earlier version.
func (c *Client) RollBackApp(ctx context.Context, id, version string, w Write) (DeploymentResult, error) {
	out := noDeployment()
	return out, c.do(ctx, w.call(http.MethodPut, appPath(id), map[string]string{"version": version}), &out)
}

// RestartApp replaces all tasks of an app.
func (c *Client) RestartApp(ctx context.Context, id string, w Write) (DeploymentResult, error) {
	out := noDeployment()
	return out, c.do(ctx, w.call(http.MethodPost, appPath(id)+"/restart", struct{}{}), &out)
}

// DeleteApp deletes an app. Without Force it is refused while a deployment of
// the app is in progress.
func (c *Client) DeleteApp(ctx context.Context, id string, w Write) (DeploymentResult, error) {
	k := w.call(http.MethodDelete, appPath(id), nil)
	k.query.Set("force", strconv.FormatBool(w.Force)) // the server defaults to true
	out := noDeployment()
	return out, c.do(ctx, k, &out)
}

// AppVersions returns the versions of an app, newest first.
func (c *Client) AppVersions(ctx context.Context, id string) ([]string, error) {
	var out struct{ Versions []string }
	err := c.do(ctx, call{method: http.MethodGet, path: marathonPath + appPath(id) + "/versions"}, &out)
	return out.Versions, err
}

// AppVersion returns an app's definition at a version.
func (c *Client) AppVersion(ctx context.Context, id, version string) (App, error) {
	var out App
	return out, c.do(ctx, call{method: http.MethodGet, path: marathonPath + appPath(id) + "/versions/" + url.PathEscape(version)}, &out)
}

// AppTasks returns the live tasks of an app.
func (c *Client) AppTasks(ctx context.Context, id string) ([]AppTask, error) {
	var out struct{ Tasks []AppTask }
	err := c.do(ctx, call{method: http.MethodGet, path: marathonPath + appPath(id) + "/tasks"}, &out)
	return out.Tasks, err
}

// Kill selects the tasks to kill and what happens to their instances. With
// Wipe, new instances replace them; otherwise they continue with new tasks.
// Host, if set, selects only tasks on that host.
type Kill struct {
	Host string
	Wipe bool
}

// KillAppTasks kills tasks of an app and returns them.
func (c *Client) KillAppTasks(ctx context.Context, id string, k Kill) ([]AppTask, error) {
	q := url.Values{}
	if k.Host != "" {
		q.Set("host", k.Host)
	}
	if k.Wipe {
		q.Set("wipe", "true")
	}
	var out struct{ Tasks []AppTask }
	err := c.do(ctx, call{method: http.MethodDelete, path: marathonPath + appPath(id) + "/tasks", query: q}, &out)
	return out.Tasks, err
}

// Deployments returns the deployments in progress.
func (c *Client) Deployments(ctx context.Context) ([]DeploymentInfo, error) {
	var out []DeploymentInfo
	return out, c.do(ctx, call{method: http.MethodGet, path: marathonPath + "/deployments"}, &out)
}

// CancelDeployment starts a new deployment that reverts this one, and returns
// the new one. With force it only stops the deployment.
func (c *Client) CancelDeployment(ctx context.Context, id string, force bool) (DeploymentResult, error) {
	out := noDeployment()
	return out, c.do(ctx, Write{Force: force}.call(http.MethodDelete, "/deployments/"+url.PathEscape(id), nil), &out)
}

// WaitDeployment waits until a deployment has ended. progress, if not nil, is
// called for each of its steps. The wait survives lost connections and changes
// of the leader; it ends with ctx. It returns ErrTakenBack if the deployment is taken
// back meanwhile, and goes on while canaries wait for a person: see DeploymentInfo.Care.
func (c *Client) WaitDeployment(ctx context.Context, id string, progress func(DeploymentInfo)) error {
	waiting := false
	var last DeploymentInfo
	seen := func(d DeploymentInfo) bool {
		if d.ID == id {
			last = d
		}
		if d.ID == id && progress != nil {
			progress(d)
		}
		return d.ID == id
	}
	for e, err := range c.Stream(ctx, Topics{Names: []string{"deployments"}}) {
		if err != nil {
			return fmt.Errorf("wait for deployment %s: %w", id, err)
		}
		if e.Topic == "deployments" {
			there, err := deploymentIn(e, seen)
			if err != nil {
				return err
			}
			waiting = there || waiting && e.Op != "snapshot" && !(e.Op == "delete" && e.Key == id)
		}
		// A snapshot may come in several parts. A ping follows the last one.
		if !waiting && (e.Op == "ping" || e.Op == "delete" && e.Key == id) {
			return c.takenBack(ctx, last)
		}
	}
	return fmt.Errorf("wait for deployment %s: %w: %w", id, dcos.ErrUnavailable, ctx.Err())
}

// deploymentIn calls seen for the deployments in an event, and reports whether
// any call returned true.
func deploymentIn(e Event, seen func(DeploymentInfo) bool) (bool, error) {
	var rows []DeploymentInfo
	var err error
	switch e.Op {
	case "snapshot", "append":
		rows, err = Rows[DeploymentInfo](e)
	case "upsert":
		var one DeploymentInfo
		one, err = Row[DeploymentInfo](e)
		rows = append(rows, one)
	}
	there := false
	for _, d := range rows {
		there = seen(d) || there
	}
	return there, err
}

// Queue returns the launch queue.
func (c *Client) Queue(ctx context.Context) ([]QueueEntry, error) {
	var out Queue
	err := c.do(ctx, call{method: http.MethodGet, path: marathonPath + "/queue"}, &out)
	return out.Queue, err
}

// ResetDelay ends the backoff of an app that kept failing, so that it starts
// immediately.
func (c *Client) ResetDelay(ctx context.Context, id string) error {
	path := "/queue/" + strings.TrimPrefix(appPath(id), "/apps/") + "/delay"
	return c.do(ctx, Write{}.call(http.MethodDelete, path, nil), nil)
}

// Ping returns nil if a master answers.
func (c *Client) Ping(ctx context.Context) error {
	var pong string
	err := c.do(ctx, call{method: http.MethodGet, path: "/ping"}, &pong)
	if err == nil && pong != "pong" {
		err = errors.New("the server at this address is not a dcos master")
	}
	return err
}

// noDeployment returns an empty result whose Changed can be read.
func noDeployment() DeploymentResult { return DeploymentResult{FieldChanges: &FieldChanges{}} }

// UnmarshalJSON decodes a result so that its Changed can be read.
func (d *DeploymentResult) UnmarshalJSON(b []byte) error {
	type plain DeploymentResult
	if d.FieldChanges == nil {
		d.FieldChanges = &FieldChanges{}
	}
	return json.Unmarshal(b, (*plain)(d))
}
