package app

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The field run of a job describes a task in other words than an app does. It is rewritten
// as an app and read as one, so that both have the same rules. The paths in errors and
// warnings are then written back.

var workFields = strings.Fields(`cmd args user cpus mem disk gpus gpuShare gpuModel gpuMem env secrets placement artifacts maxLaunchDelay docker ucr volumes
	restart taskKillGracePeriodSeconds networks array timeoutSeconds role resourceLimits linuxInfo files tty priority spot
	rightsize nodes together within mpi startingDeadlineSeconds`)

// ParseWork parses the field run of a job alone, for a task with an id. If like is not nil,
// the document changes what that app's tasks are given: objects such as env are merged,
// null removes, and anything else replaces. The errors are those of Parse.
func (r *Reading) ParseWork(id dcos.AppID, like *dcos.App, doc []byte) (dcos.Work, error) {
	o, d, err := r.open(doc, dcos.App{})
	if err != nil {
		return dcos.Work{}, err
	}
	var labels map[string]string
	if like != nil {
		labels = like.Labels
		if o, err = overApp(like, o); err != nil {
			return dcos.Work{}, err
		}
	}
	work := d.work(id, labels, o, like)
	if work.Task.Rightsize != dcos.RightsizeUnset {
		work.Task.Rightsize = dcos.RightsizeUnset
		d.warn("/run/rightsize", "has no effect: only a job has earlier runs to learn from")
	}
	return work, d.close("run")
}

// overApp returns the work of an app's tasks with changes.
func overApp(like *dcos.App, changes *object) (*object, error) {
	doc, err := json.Marshal(renderWork(&dcos.Work{Task: *like}))
	if err != nil {
		return nil, fmt.Errorf("encode app %s: %w", like.ID, err)
	}
	o, err := readObject(doc, false)
	if err != nil {
		return nil, err
	}
	o.set("priority", nil) // a command beside an app is not as important as the app
	o.set("spot", nil)     // nor known to be safe to repeat
	o.set("rightsize", nil)
	// One command replaces the other, and so does an image.
	for given, other := range map[string]string{"cmd": "args", "args": "cmd", "docker": "ucr", "ucr": "docker"} {
		if changes.values[given] != nil {
			o.set(other, nil)
		}
	}
	if limits, ok := o.values["resourceLimits"].(*object); ok {
		for _, key := range limits.keys {
			if changes.has(key) { // the limit belongs to the old amount
				limits.values[key] = nil
			}
		}
	}
	o.merge(changes)
	return o, nil
}

func newObject() *object { return &object{values: map[string]any{}} }

func (o *object) set(key string, v any) {
	if !o.has(key) {
		o.keys = append(o.keys, key)
	}
	o.values[key] = v
}

// merge applies changes as RFC 7396 says.
func (o *object) merge(changes *object) {
	for _, key := range changes.keys {
		inner, isObject := changes.values[key].(*object)
		old, wasObject := o.values[key].(*object)
		switch {
		case isObject && wasObject:
			old.merge(inner)
		case changes.values[key] == nil:
			delete(o.values, key)
			o.keys = slices.DeleteFunc(o.keys, func(k string) bool { return k == key })
		default:
			o.set(key, changes.values[key])
		}
	}
}

// work reads the field run. before is the task that it succeeds or is like, or nil.
func (d *draft) work(id dcos.AppID, labels map[string]string, run *object, before *dcos.App) (w dcos.Work) {
	d.exactly("/run", run, workFields)
	def, container := newObject(), newObject()
	for key, v := range given(run) {
		switch at := "/run/" + key; key {
		case "restart":
			d.restart(at, v, &w)
		case "array":
			w.Array = d.array(at, v)
		case "maxLaunchDelay":
			if w.MaxLaunchDelaySeconds = d.duration(at, v); w.MaxLaunchDelaySeconds == dcos.DefaultMaxLaunchDelaySeconds {
				w.MaxLaunchDelaySeconds = 0
			}
		case "timeoutSeconds":
			w.TimeoutSeconds = d.duration(at, v)
		case "startingDeadlineSeconds":
			w.StartSeconds = d.duration(at, v)
		case "nodes", "together", "within", "mpi": // see gang
		case "artifacts":
			def.set("fetch", v)
		case "placement":
			def.set("constraints", d.placement(at, v))
		case "docker":
			container.set("docker", d.jobDocker(at, v))
		case "ucr":
			container.set("docker", d.ucr(at, v))
		case "volumes", "linuxInfo":
			if !isEmpty(v) {
				container.set(key, v)
			}
		default:
			if slices.Contains(workFields, key) {
				def.set(key, v)
			}
		}
	}
	if len(container.keys) > 0 {
		if container.set("type", "MESOS"); run.values["docker"] != nil {
			container.set("type", "DOCKER")
		}
		def.set("container", container)
	}
	if run.values["docker"] != nil && run.values["ucr"] != nil {
		d.rule("/run", "must not have both docker and ucr")
	}
	d.gang(run, &w)
	w.Task = d.task(id, labels, def, run.values["ucr"] != nil, before)
	return w
}

// task reads the app that run was rewritten as.
func (d *draft) task(id dcos.AppID, labels map[string]string, def *object, ucr bool, before *dcos.App) dcos.App {
	t := &draft{how: d.how, app: defaults()}
	t.app.Ports = nil
	t.read(def, &appFields)
	t.app.ID = id
	t.settleRole(before)
	t.settleTeam(before)
	t.countMemory(labels)
	t.finish()
	t.allowShortCommand()
	t.app.Ports, t.app.Labels = nil, labels // a network gives it a port, and no label has a meaning here
	if len(t.app.NetworkVolumes()) > 0 {
		t.rule("/container/volumes", "must not be external: only apps and pods have network volumes; use a hostPath")
	}
	if t.app.Resident() {
		t.rule("/container/volumes", "must not be persistent: a run keeps nothing; use a hostPath, or an app's volume with from")
	}
	if t.err() == nil && d.err() == nil {
		t.checkStart(nil)
	}
	for _, f := range t.broken {
		d.coded(inJob(f.Path, ucr), f.Code, "%s", f.Rule)
	}
	for _, f := range t.wrong {
		d.rule(inJob(f.Path, ucr), "%s", inJobWords.Replace(f.Rule))
	}
	for _, warning := range t.warnings {
		at, text, _ := strings.Cut(warning, " ")
		d.warn(inJob(at, ucr), text)
	}
	return t.app
}

// InWork gives an error about the task of a job or a run the paths of a job's fields.
func InWork(err error) error {
	if invalid := (*dcos.InvalidFields)(nil); errors.As(err, &invalid) {
		for i, f := range invalid.Fields {
			invalid.Fields[i].Path = inJob(f.Path, false)
		}
	}
	return err
}

var inJobWords = strings.NewReplacer("a container with an image", "an image in docker or ucr", "; an update removes one by setting it to null", "")

// inJob returns the path in a job of a field of its app.
func inJob(path string, ucr bool) string {
	names := [][2]string{
		{"/container", ""}, {"/fetch", "/artifacts"}, {"/constraints", "/placement/constraints"},
	}
	if ucr {
		names = append(names, [][2]string{
			{"/docker/image", "/ucr/image/id"},
			{"/docker/forcePullImage", "/ucr/image/forcePull"},
			{"/docker/pullConfig", "/ucr/image/pullConfig"},
			{"/docker", "/ucr"},
		}...)
	}
	for _, name := range names {
		if rest, ok := strings.CutPrefix(path, name[0]); ok {
			path = name[1] + rest
		}
	}
	return strings.TrimSuffix("/run"+path, "/")
}

func (d *draft) restart(path string, v any, w *dcos.Work) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	d.exactly(path, o, []string{"policy", "activeDeadlineSeconds", "maxRetries"})
	if v := o.values["activeDeadlineSeconds"]; v != nil {
		w.DeadlineSeconds = d.duration(path+"/activeDeadlineSeconds", v)
	}
	if v := o.values["maxRetries"]; v != nil {
		n, _ := d.whole(path+"/maxRetries", v, maxInstances)
		w.MaxRetries, w.Retry = uint32(n), n > 0
	}
	if v := o.values["policy"]; v != nil {
		w.Retry = d.anyCase(path+"/policy", v, "NEVER", "ON_FAILURE") == "ON_FAILURE"
	}
	switch limited := o.values["maxRetries"] != nil; {
	case limited && w.MaxRetries == 0: // in a row, 0 means no limit
		w.Retry = false
	case limited && !w.Retry:
		d.rule(path+"/maxRetries", "needs the policy ON_FAILURE")
	}
}

func (d *draft) array(path string, v any) *dcos.Array {
	s, ok := d.text(path, v)
	if !ok {
		return nil
	}
	a, err := dcos.ParseArray(s)
	if err != nil {
		d.refused(path, err)
	}
	return a
}

func (d *draft) duration(path string, v any) (seconds int64) {
	seconds, _ = d.whole(path, v, dcos.MaxWorkSeconds)
	return seconds
}

// placement returns the constraints in the form of an app.
func (d *draft) placement(path string, v any) []any {
	out := []any{}
	o, ok := d.object(path, v)
	if !ok {
		return out
	}
	if d.exactly(path, o, []string{"constraints"}); o.values["constraints"] == nil {
		return out
	}
	for i, e := range d.list(path+"/constraints", o.values["constraints"]) {
		at := fmt.Sprintf("%s/constraints(%d)", path, i)
		c, ok := d.object(at, e)
		if !ok {
			continue
		}
		d.exactly(at, c, []string{"attribute", "operator", "value"})
		attribute, _ := d.text(at+"/attribute", c.values["attribute"])
		operator := d.anyCase(at+"/operator", c.values["operator"], "IS", "EQ", "LIKE", "UNLIKE")
		if operator == "EQ" {
			operator = "IS"
		}
		if value := c.values["value"]; value == nil {
			d.noEffect(at, "it has no value")
		} else if text, ok := d.text(at+"/value", value); ok {
			out = append(out, []any{attribute, operator, text})
		}
	}
	return out
}

// jobDocker returns docker without what only apps have in it.
func (d *draft) jobDocker(path string, v any) any {
	o, ok := d.object(path, v)
	if !ok {
		return nil
	}
	known := []string{"image", "forcePullImage", "privileged", "parameters", "pullConfig"}
	d.exactly(path, o, known)
	out := newObject()
	for _, key := range known {
		out.set(key, o.values[key])
	}
	return out
}

// ucr returns its image in the form of docker.
func (d *draft) ucr(path string, v any) any {
	o, ok := d.object(path, v)
	if !ok {
		return nil
	}
	d.exactly(path, o, []string{"image", "privileged"})
	image, ok := d.object(path+"/image", o.values["image"])
	if !ok {
		return nil
	}
	d.exactly(path+"/image", image, []string{"id", "kind", "forcePull", "pullConfig"})
	if kind := image.values["kind"]; kind != nil && d.anyCase(path+"/image/kind", kind, "docker", "appc") == "appc" {
		d.unsupported(path+"/image/kind", `use an image of the kind "docker"`)
	}
	out := newObject()
	out.set("image", image.values["id"])
	out.set("forcePullImage", image.values["forcePull"])
	out.set("pullConfig", image.values["pullConfig"])
	out.set("privileged", o.values["privileged"])
	return out
}
