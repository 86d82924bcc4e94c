package monitoring

import (
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// witness is what a user may see of the timeline.
type witness struct {
	cluster, nodes      bool
	apps, logs, secrets dcos.Scope
}

// witnessOf returns dcos.ErrDenied for a user who may see neither the cluster, nor nodes, nor any app.
func witnessOf(p auth.Principal) (witness, error) {
	reads := func(path string) dcos.Scope { return auth.ScopeOf(p, endpoint.Need(path, auth.ActionRead)) }
	w := witness{cluster: reads("/cluster").All(), nodes: reads("/nodes").All(), apps: reads(auth.AppsPath), logs: reads(auth.LogsPath), secrets: reads("/secrets")}
	if w.nodes || len(w.apps) > 0 {
		return w, nil
	}
	return w, auth.Allow(p, endpoint.Need("/cluster", auth.ActionRead))
}

// prefixes returns where the user's happenings are, so that a team's list costs by its own. None
// begins with another.
func (w *witness) prefixes() (out []string) {
	if w.cluster || w.nodes {
		return []string{""}
	}
	for _, id := range w.apps {
		if len(out) == 0 || !strings.HasPrefix(string(id), out[len(out)-1]) {
			out = append(out, string(id))
		}
	}
	return out
}

func (w *witness) seesHappening(h *dcos.Happening) bool {
	switch {
	case h.Kind == dcos.HappenedMaster:
		return w.cluster
	case h.Host != "":
		return w.nodes
	}
	return covers(w.apps, h)
}

// covers reports whether a scope has the object of a happening. Frameworks are in no group.
func covers(s dcos.Scope, h *dcos.Happening) bool {
	return s.All() || s.Has(dcos.AppID(h.Of)) && (len(h.Deaths) == 0 || !h.Deaths[0].Task.App().OfFramework())
}

func (w *witness) seesChange(v state.View, a *state.AuditRow) bool {
	if w.cluster {
		return true
	}
	if strings.HasSuffix(a.Act, "-secret") {
		return strings.HasPrefix(a.Subject, "/") && w.secrets.Has(dcos.AppID(a.Subject))
	}
	id := placeOfChange(v, a)
	return id != "" && w.apps.Has(id)
}

// placeOfChange returns the app, service, job or group that a change is about. It returns "" for
// all acts that it does not know, which then need the grant for the cluster.
func placeOfChange(v state.View, a *state.AuditRow) dcos.AppID {
	name := a.Subject
	if end := strings.IndexAny(name, ": #"); end >= 0 {
		name = name[:end]
	}
	switch a.Act {
	case "put-app", "restart-app", "delete-app", "reset-backoff", "set-app-rightsize", "set-group-rightsize", "promote-deployment", "return-deployment",
		"start-group-deployment", "put-service", "put-package", "remove-package", "put-backups", "restore-volumes", "grow-home", "move-volumes", "cancel-volume-move":
		return dcos.AppID(name)
	case "put-image", "remove-image":
		image, _ := dcos.OwnImage(a.Subject)
		return image.Path()
	case "stop-tasks":
		return dcos.TaskID(name).App()
	case "put-job", "delete-job", "set-job-rightsize":
		return dcos.JobID(name).Path()
	case "start-run", "stop-run":
		if name != a.Subject {
			return dcos.JobID(name).Path()
		}
		if r, ok := v.Run(dcos.RunID(name)); ok {
			return r.App
		}
	case "destroy-volume", "drop-volume", "resize-volume":
		if name != a.Subject {
			return dcos.AppID("/" + strings.ReplaceAll(name, "_", "/"))
		}
	}
	return ""
}

// subject is an object that a user has named. The zero value stands for all.
type subject struct {
	name  string
	node  dcos.NodeID
	task  dcos.TaskID
	paths dcos.Scope
}

// resolve finds what a name may stand for: a node by its id, host name or address, a task, or a
// path with all below it. It need not exist any more.
func (w *witness) resolve(v state.View, name string) subject {
	s := subject{name: name}
	if name == "" {
		return s
	}
	if (w.cluster || w.nodes) && name[0] != '/' {
		for n := range v.Nodes() {
			if name == string(n.ID) || name == n.Hostname || name == n.IP {
				s.node = n.ID
				return s
			}
		}
	}
	if id := dcos.TaskID(name); id.App() != "" {
		s.task = id.Row()
	} else if name == "/" {
		s.paths = dcos.NewScope("/")
	} else if id, err := dcos.ParseAppID(name); err == nil {
		if s.paths = dcos.NewScope(id); !strings.Contains(name, "/") {
			s.paths = dcos.NewScope(id, dcos.JobID(name).Path())
		}
	}
	return s
}

func (s *subject) has(v state.View, a *state.AuditRow) bool {
	switch {
	case s.node != "":
		return a.Subject == string(s.node)
	case s.name == "" || a.Subject == s.name:
		return true
	case strings.HasPrefix(a.Subject, "/") && s.paths.Has(dcos.AppID(a.Subject)):
		return true
	}
	id := placeOfChange(v, a)
	return id != "" && s.paths.Has(id)
}

// partOf returns what a happening says about the subject, or nil. Of the tasks on a node, only those
// are known that a row describes.
func (s *subject) partOf(h *dcos.Happening) *dcos.Happening {
	if s.name == "" || h.Of == s.name || h.Host == s.name || h.Of == string(s.node) || h.Host == "" && s.paths.Has(dcos.AppID(h.Of)) {
		return h
	}
	var own []*dcos.Death
	for _, d := range h.Deaths {
		if d.Task == s.task || d.Host == s.name || d.Node != "" && slices.Contains([]dcos.NodeID{s.node, dcos.NodeID(s.name)}, d.Node) {
			own = append(own, d)
		}
	}
	if len(own) == 0 {
		return nil
	}
	part := *h
	part.Deaths, part.Count, part.First, part.Last = own, uint64(len(own)), own[0].At, own[len(own)-1].At
	return &part
}
