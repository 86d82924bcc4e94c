package app

import (
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/state"
)

// The limits of a job's own fields.
const (
	maxDescription = 4096
	maxRelations   = dcos.MaxJobDependencies // entries of dependencies, before or after
)

// jobFields are the fields of a job. Those that only the API writes follow in jobStatus.
var (
	jobFields = []string{"id", "description", "labels", "dependencies", "before", "after", "schedules", "run", "priority"}
	jobStatus = []string{"activeRuns", "history", "historySummary"}
)

// ParseJob parses a job in Metronome's JSON, sets the defaults and checks it. The job gets
// id whatever the document says, unless id is "". Unknown fields are refused, as in
// Metronome. The errors are those of Parse.
func (r *Reading) ParseJob(id dcos.JobID, doc []byte) (dcos.Job, error) {
	o, d, err := r.open(doc, dcos.App{})
	if err != nil {
		return dcos.Job{}, err
	}
	d.exactly("", o, jobFields, jobStatus...)
	if id == "" {
		id = d.jobID("/id", o.values["id"])
	}
	job := dcos.Job{ID: id}
	for key, v := range given(o) {
		switch at := "/" + key; key {
		case "description":
			if job.Description, _ = d.text(at, v); len(job.Description) > maxDescription {
				d.schema(at, "error.maxLength")
			}
		case "labels":
			job.Labels = d.texts(at, v)
		case "dependencies":
			job.Dependencies = d.parents(at, v, id)
		case "before":
			job.Before = d.neighbours(at, v, id)
		case "after":
			job.After = d.neighbours(at, v, id)
		case "schedules":
			job.Schedules = d.schedules(at, v)
		}
	}
	if v := o.values["run"]; v == nil {
		d.schema("/run", "error.path.missing")
	} else if run, ok := d.object("/run", v); ok && id != "" {
		d.liftPriority(o, run)
		before := r.existing(state.KindJob, id.Path())
		job.Work = d.work(id.Path(), job.Labels, run, before)
		d.settleJobRightsize(&job.Work.Task, before)
	}
	d.checkJob(&job)
	if err := d.close(string(id)); err != nil {
		return dcos.Job{}, err
	}
	return job, nil
}

// close returns the errors of a document. If it has none, its warnings count.
func (d *draft) close(name string) error {
	if err := d.err(); err != nil {
		return err
	}
	for _, text := range d.warnings {
		d.how.Warnings = append(d.how.Warnings, name+": "+text)
	}
	return nil
}

// given returns the fields of an object that are not null.
func given(o *object) iter.Seq2[string, any] {
	return func(yield func(string, any) bool) {
		for _, key := range o.keys {
			if v := o.values[key]; v != nil && !yield(key, v) {
				return
			}
		}
	}
}

// exactly refuses the fields of an object that are neither known nor to be ignored.
func (d *draft) exactly(path string, o *object, known []string, ignored ...string) {
	for key := range given(o) {
		if slices.Contains(known, key) || slices.Contains(ignored, key) {
			continue
		}
		at := path + "/" + cut(key)
		switch near := input.Nearest(key, known); {
		case jobWords[key] != "":
			d.schema(at, "unknown field here: "+jobWords[key])
		case path == "" && slices.Contains(workFields, key):
			d.schema(at, "unknown field here: it belongs in run")
		case near != "":
			d.schema(at, fmt.Sprintf("unknown field, did you mean %q?", near))
		default:
			d.schema(at, "unknown field")
		}
	}
}

// jobWords explain fields that people bring along from apps and from other schedulers.
var jobWords = byName(map[string]string{
	"use run.cmd":                   "command",
	"use run.env":                   "environment",
	"use run.mem":                   "memory",
	"use run.docker.image":          "image container",
	"use run.artifacts":             "fetch uris",
	"use run.placement.constraints": "constraints",
	"use run.array":                 "instances",

	`use "schedules": [{"cron": "0 3 * * *"}]`: "schedule cron",
})

func (d *draft) jobID(at string, v any) dcos.JobID {
	if v == nil {
		d.schema(at, "error.path.missing")
		return ""
	}
	s, ok := d.text(at, v)
	if !ok {
		return ""
	}
	id, err := dcos.ParseJobID(s)
	if err != nil {
		d.refused(at, err)
		return ""
	}
	return id
}

// relations returns the entries of a list that names other things.
func (d *draft) relations(at string, v any) []any {
	list := d.list(at, v)
	if len(list) > maxRelations {
		d.rule(at, "got %d entries, expected %d or less", len(list), maxRelations)
		return nil
	}
	return list
}

// parents reads the jobs that a job depends on, each as {"id": ID} or as its id alone.
func (d *draft) parents(path string, v any, of dcos.JobID) (out []dcos.JobID) {
	for i, e := range d.relations(path, v) {
		at := fmt.Sprintf("%s(%d)", path, i)
		if o, ok := e.(*object); ok {
			d.exactly(at, o, []string{"id"})
			at, e = at+"/id", o.values["id"]
		}
		switch id := d.jobID(at, e); {
		case id == "":
		case id == of:
			d.rule(at, "a job cannot depend on itself")
		case slices.Contains(out, id):
			d.rule(at, "dependencies must be unique, %s is not", id)
		default:
			out = append(out, id)
		}
	}
	return out
}

// neighbours reads ids of apps and groups. Those without a leading slash start at the
// job's group.
func (d *draft) neighbours(list string, v any, of dcos.JobID) (out []dcos.AppID) {
	for i, e := range d.relations(list, v) {
		at := fmt.Sprintf("%s(%d)", list, i)
		s, ok := d.text(at, e)
		if !ok {
			continue
		}
		if s == "" {
			d.schema(at, "error.minLength")
			continue
		}
		if !strings.HasPrefix(s, "/") {
			s = path.Dir(string(of.Path())) + "/" + s
		}
		if id, err := dcos.ParseAppID(s); err != nil {
			d.refused(at, err)
		} else if !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

func (d *draft) checkJob(job *dcos.Job) {
	if len(job.Schedules) > 0 && len(job.Dependencies) > 0 {
		d.rule("/schedules", "must not be given together with dependencies: a job starts either by the clock or after other jobs")
	}
	for _, id := range job.Before {
		if slices.Contains(job.After, id) {
			d.rule("/before", "%s is in after too: the job cannot run both before and after it", id)
		}
	}
}
