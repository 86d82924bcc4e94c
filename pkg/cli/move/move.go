// Package move reads the definitions of a living Marathon or DC/OS, turns them into documents
// for apply, and finds what the operator must decide before they run elsewhere.
//
// It changes nothing in the other cluster, and sends it only the credentials that it is given.
// Its decisions name variables and never their values.
package move

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/problem"
)

// Definitions are those of another cluster, as it has sent them.
type Definitions struct {
	Apps, Pods, Jobs []json.RawMessage
	Root             Group
	// Unread says why a kind of definitions is missing.
	Unread []string
}

// Group is a group of Marathon, without its apps and pods.
type Group struct {
	ID           string   `json:"id"`
	Dependencies []string `json:"dependencies"`
	EnforceRole  bool     `json:"enforceRole"`
	Groups       []Group  `json:"groups"`
}

// Result is what becomes of Definitions.
type Result struct {
	// Ready are the documents that apply can read. Held are the others, as they were sent but
	// without what only describes their state; each has a decision that says why.
	Ready, Held []client.Document
	Decisions   []Decision // sorted by topic and id
}

// Decision is something about a definition that a person must look at.
type Decision struct {
	Topic Topic  `json:"topic"`
	ID    string `json:"id,omitempty"`
	Text  string `json:"text"`
}

// converter collects a Result.
type converter struct {
	Result
	within string
	now    dcos.Time
	ready  map[string]bool     // the ids of ready documents, and the groups above them
	needs  map[string][]string // the ids that each depends on
}

// Convert returns the documents for the definitions in a group, such as "/". Schedules must
// still fire after now.
func Convert(all Definitions, group string, now dcos.Time) Result {
	c := &converter{now: now, within: path.Join("/", group), ready: map[string]bool{}, needs: map[string][]string{}}
	for _, why := range all.Unread {
		c.decide(Unread, "", "%s", why)
	}
	for kind, docs := range map[string][]json.RawMessage{"app": all.Apps, "pod": all.Pods, "job": all.Jobs} {
		for _, doc := range docs {
			c.definition(kind, doc)
		}
	}
	c.group(all.Root)
	for id, needs := range c.needs {
		for _, other := range needs {
			if !c.ready[other] {
				c.decide(Dependency, id, "depends on %s", other)
			}
		}
	}
	for _, docs := range [][]client.Document{c.Ready, c.Held} {
		slices.SortFunc(docs, func(a, b client.Document) int {
			return cmp.Or(cmp.Compare(a.Origin, b.Origin), cmp.Compare(a.Kind, b.Kind))
		})
	}
	order := Topics()
	slices.SortFunc(c.Decisions, func(a, b Decision) int {
		return cmp.Or(slices.Index(order, a.Topic)-slices.Index(order, b.Topic), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Text, b.Text))
	})
	c.Decisions = slices.Compact(c.Decisions)
	return c.Result
}

func (c *converter) decide(topic Topic, id, format string, args ...any) {
	c.Decisions = append(c.Decisions, Decision{topic, id, fmt.Sprintf(format, args...)})
}

// definition converts an app, a pod or a job.
func (c *converter) definition(kind string, doc json.RawMessage) {
	var head struct {
		ID     string
		Labels map[string]any
	}
	_ = json.Unmarshal(doc, &head) // what it lacks is reported below
	if kind == "job" {
		head.ID = string(dcos.JobID(head.ID).Path())
	}
	parsed, err := dcos.ParseAppID(head.ID)
	if err != nil {
		c.decide(Unread, "", "a definition is left out: %s", words(err))
		return
	}
	id := string(parsed)
	if !dcos.PathWithin(id, []string{c.within}) {
		return
	}
	doc = withoutState(doc)
	if name, _ := head.Labels["DCOS_PACKAGE_NAME"].(string); name != "" || head.Labels["DCOS_PACKAGE_FRAMEWORK_NAME"] != nil {
		c.decide(Package, id, "%s", describePackage(name, head.Labels))
	} else if minimal, err := c.read(kind, id, doc); err != nil {
		c.refused(id, err)
	} else {
		c.take(kind, id, minimal)
		return
	}
	c.Held = append(c.Held, client.Document{Kind: kind, Definition: doc, Origin: id})
}

func (c *converter) take(kind, id string, doc json.RawMessage) {
	c.Ready = append(c.Ready, client.Document{Kind: kind, Definition: doc, Origin: id})
	for ; id != "/"; id = path.Dir(id) {
		c.ready[id] = true
	}
}

// read returns a definition without its defaults, and notes what it needs.
func (c *converter) read(kind, id string, doc json.RawMessage) (minimal json.RawMessage, err error) {
	var a dcos.App
	r := &app.Reading{Now: c.now, Unprivileged: true}
	switch kind {
	case "job":
		var job dcos.Job
		if job, err = r.ParseJob("", doc); err != nil {
			return nil, err
		}
		c.examineJob(id, &job)
		a, minimal = job.Work.Task, app.MinimalJob(&job)
	case "pod":
		a, err = r.ParsePod(doc)
	default:
		a, err = r.Parse("", doc)
	}
	if err = cmp.Or(err, app.CheckPrivileges(&a, nil)); err != nil {
		return nil, err
	}
	if minimal == nil {
		minimal = app.Minimal(&a)
	}
	for _, text := range r.Warnings {
		if _, text, _ = strings.Cut(text, ": "); !strings.HasPrefix(text, "/role ") { // DC/OS writes its default into all
			c.decide(LeftOut, id, "%s", text)
		}
	}
	c.examine(id, &a)
	return minimal, nil
}

// refused sorts the reasons for which dcos does not take a definition.
func (c *converter) refused(id string, err error) {
	fields, ok := errors.AsType[*dcos.InvalidFields](err)
	if !ok {
		c.decide(Refused, id, "%s", words(err))
		return
	}
	for _, f := range fields.Fields {
		switch {
		case strings.HasSuffix(f.Path, "/external"):
			c.decide(External, id, "%s", f.Path)
		case strings.HasSuffix(f.Path, "/privileged"), strings.Contains(f.Path, "/seccomp/"):
			c.decide(Privileges, id, "%s", f.Path)
		default:
			c.decide(Refused, id, "%s %s", f.Path, f.Rule)
		}
	}
}

// group adds a document for each group that says more than its apps do.
func (c *converter) group(g Group) {
	id, err := dcos.ParseAppID(g.ID)
	g.EnforceRole = g.EnforceRole && path.Dir(string(id)) == "/" // inner groups only inherit it
	switch inside := dcos.PathWithin(string(id), []string{c.within}); {
	case err != nil:
	case !inside && g.EnforceRole && dcos.PathWithin(c.within, []string{string(id)}):
		c.decide(LeftOut, string(id), "enforceRole is set for this group, which is above %s", c.within)
	case inside && (g.EnforceRole || len(g.Dependencies) > 0):
		var needs []string
		for _, other := range g.Dependencies {
			if !path.IsAbs(other) {
				other = path.Join(path.Dir(string(id)), other)
			}
			needs = append(needs, other)
		}
		doc, _ := json.Marshal(struct {
			Dependencies []string   `json:"dependencies,omitempty"`
			EnforceRole  bool       `json:"enforceRole,omitempty"`
			ID           dcos.AppID `json:"id"`
		}{needs, g.EnforceRole, id}) // text can always be encoded
		c.needs[string(id)] = needs
		c.take("group", string(id), doc)
	}
	for _, inner := range g.Groups {
		c.group(inner)
	}
}

// stateFields describe how a definition fares, and not what it is.
const stateFields = `version versionInfo imageDigest tasksStaged tasksRunning tasksHealthy tasksUnhealthy deployments tasks lastTaskFailure
	readinessCheckResults tasksStats taskStats activeRuns history historySummary`

func withoutState(doc json.RawMessage) json.RawMessage {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(doc, &fields) // it has an id, so it is an object
	for name := range strings.FieldsSeq(stateFields) {
		delete(fields, name)
	}
	out, _ := json.Marshal(fields) // they were decoded
	return out
}

func words(err error) string { return problem.Words(err, dcos.ErrInvalid) }
