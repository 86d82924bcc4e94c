package apply_test

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
	"github.com/dcos-go/dcos/pkg/state"
)

// world is the real state and scheduler, with one node.
type world struct {
	*apitest.Cluster
	t    testing.TB
	keys *auth.ClusterKeys
	tag  string        // what all tags stand for; "" while the registry is down
	late time.Duration // by how much plans are made after the last entry
}

func newWorld(t testing.TB) *world {
	t.Helper()
	keys, err := auth.NewClusterKeys("c0ffee00-0000-4000-8000-000000000001", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return emptyWorld(t, keys)
}

func emptyWorld(t testing.TB, keys *auth.ClusterKeys) *world {
	w := &world{Cluster: apitest.New(), t: t, keys: keys}
	w.Do(state.PutNode{Node: apitest.Node("n1")})
	return w
}

func (w *world) plan(request *client.Apply) (*apply.Plan, error) {
	return apply.Make(w.View(), request, apply.Env{
		Holds: func(v state.View, id dcos.SecretID, value []byte) (bool, bool) {
			return secret.Holds(v, w.keys, id, value), true
		},
		LookUp: func(all []*apply.Lookup) {
			for _, q := range all {
				q.Digest = w.tag
			}
		},
		ReadsApps:        dcos.NewScope("/"),
		MayChangePackage: func(dcos.AppID) error { return nil },
		Now:              dcos.TimeOf(w.Now().Add(w.late)), Reading: *api.Reading(w.View(), true), Keys: w.keys, Random: rand.Reader,
		MaySet: func(dcos.SecretID) error { return nil },
		Check:  func(state.View, state.Definition) ([]string, error) { return nil, nil },
		Package: func(state.View, apply.Package) (state.Definition, []string, error) {
			return state.Definition{}, nil, dcos.ErrNotFound
		},
	})
}

// files returns the request of a source, given as NAME or NAME@PLACE, for documents in YAML.
func (w *world) files(source string, docs ...string) *client.Apply {
	w.t.Helper()
	read, problems := manifest.Read("all.yaml", []byte(strings.Join(docs, "\n---\n")))
	if len(problems) > 0 {
		w.t.Fatal(problems)
	}
	name, place, _ := strings.Cut(source, "@")
	out := &client.Apply{Source: &client.Source{Name: name, Place: place}}
	for _, doc := range read {
		out.Documents = append(out.Documents, client.Document{Kind: string(doc.Kind), Definition: doc.JSON, Origin: fmt.Sprint("line ", doc.Line(""))})
	}
	return out
}

func pruning(r *client.Apply) *client.Apply {
	r.Prune = true
	return r
}

// start proposes a request.
func (w *world) start(request *client.Apply) *apply.Plan {
	w.t.Helper()
	plan, err := w.plan(request)
	if err != nil {
		w.t.Fatal(err)
	}
	if plan.Command != nil {
		if res := w.Do(plan.Command); plan.Deploys {
			plan.Deployment = string(res.Items[0].Deployment)
		}
	}
	return plan
}

// apply carries a request out. It fails unless what is not unchanged is as wanted, like "create /web".
func (w *world) apply(request *client.Apply, want ...string) *apply.Plan {
	w.t.Helper()
	plan := w.start(request)
	w.Settle()
	if got := strings.Join(actions(plan), ", "); got != strings.Join(want, ", ") {
		w.t.Fatalf("got %q, want %q", got, want)
	}
	return plan
}

// Settle lets everything happen that can. Runs succeed.
func (w *world) Settle() {
	for finished := true; finished; {
		w.Cluster.Settle()
		finished = false
		v := w.View()
		for k := range v.Tasks() {
			if row, ok := v.App(k.App); ok && row.App.Run != nil && k.State == dcos.TaskRunning {
				w.Status(k.ID, dcos.TaskFinished)
				finished = true
			}
		}
	}
}

func actions(plan *apply.Plan) (out []string) {
	for _, d := range plan.Changes {
		if d.Action != client.ApplyUnchanged {
			out = append(out, d.Action+" "+d.ID)
		}
		if d.Runs {
			out = append(out, "run "+d.ID)
		}
	}
	return out
}

func (w *world) app(id dcos.AppID) *dcos.App {
	return w.View().Definition(state.Target{Kind: state.KindApp, ID: id}).App
}

// app returns the document of a small app with further fields.
func app(id string, more ...string) string {
	return "{" + strings.Join(append([]string{"id: " + id, "cmd: sleep 99", "cpus: 0.01", "mem: 16"}, more...), ", ") + "}"
}

const withVolume = "container: {type: MESOS, volumes: [{containerPath: data, mode: RW, persistent: {size: 10}}]}"
