package apply_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
)

// exported returns the YAML of everything.
func (w *world) exported() (docs []string) {
	w.t.Helper()
	out, err := apply.Export(w.View(), "/", apply.Sight{Keys: w.keys, Packages: dcos.NewScope("/"), Secret: func(dcos.SecretID) bool { return true }})
	if err != nil {
		w.t.Fatal(err)
	}
	for _, doc := range out.Documents {
		text, err := manifest.YAML(manifest.Kind(doc.Kind), doc.Definition)
		if err != nil {
			w.t.Fatal(err)
		}
		docs = append(docs, string(text))
	}
	return docs
}

func TestExportLeavesOutDefaults(t *testing.T) {
	w := newWorld(t)
	w.start(w.files("a", "{id: web, cmd: date, cpus: 1, mem: 64, env: {A: NO}, healthChecks: [{path: /up}]}"))
	w.start(w.files("b", "{id: a.b, run: {cmd: date}, schedules: [{cron: 0 3 * * *}]}"))
	want := []string{
		"kind: app\nid: /web\ncmd: date\nenv:\n  A: \"NO\"\nmem: 64\nhealthChecks:\n  - path: /up\n",
		"kind: job\nid: /a/b\nschedules:\n  - cron: 0 3 * * *\nrun:\n  cmd: date\n",
	}
	if diff := cmp.Diff(want, w.exported()); diff != "" {
		t.Error(diff)
	}
}

// Any choice of one field from each row makes a valid definition.
var (
	appFields = [][]string{
		{"cmd: sleep 9", "args: [sleep, 9]", "cmd: \"a\\n  b\\n\""},
		{"", "instances: 0", "instances: 2", "everyNode: true"},
		{"", "mem: 32.5, cpus: 0.1, resourceLimits: {cpus: unlimited}"},
		{"", "env: {A: 0755, B: ''}", "secrets: {p: {source: s}}, env: {P: {secret: p}}"},
		{
			"", "portDefinitions: []", "portDefinitions: [{port: 8080, name: http}, {protocol: udp}], requirePorts: true",
			"routes: [{host: a.localhost, sticky: true}], healthChecks: [{path: /up, intervalSeconds: 2}]",
			"networks: [{mode: container/bridge}], container: {docker: {image: 'nginx:1.10'}, portMappings: [{containerPort: 80, labels: {VIP_0: '/a:80'}}]}",
			"networks: [{mode: container, name: n}], aliases: [a], container: {type: MESOS, docker: {image: a}, portMappings: [{containerPort: 80}]}",
		},
		{"", "upgradeStrategy: {minimumHealthCapacity: 0.5, rollback: {}}", "fence: lease", "labels: {HAPROXY_GROUP: external}"},
		{"", "files: [{path: a, text: \" x\\n\", mode: 0755}, {path: b, base64: /w==}]", "fetch: [{uri: 'http://localhost/a', extract: false}]"},
		{"", "constraints: [[rack, LIKE, 1]]", "taskKillGracePeriodSeconds: 0, killSelection: OLDEST_FIRST"},
	}
	podFields = [][]string{
		{"containers: [{name: a, exec: {command: {shell: date}}, resources: {cpus: 0.1, mem: 8}}]", "containers: [{name: a, image: {kind: DOCKER, id: a}, resources: {cpus: 1, mem: 8}, endpoints: [{name: e, hostPort: 0}], healthCheck: {tcp: {endpoint: e}}}]"},
		{"", "scaling: {instances: 0}", "scaling: {instances: 2}"},
		{"", "scheduling: {backoff: {backoff: 2}, placement: {constraints: [{fieldName: hostname, operator: UNIQUE}]}}"},
		{"", "environment: {A: 1.10}"},
	}
	jobFields = [][]string{
		{"run: {cmd: date}", "run: {docker: {image: a}, array: 1-9%2, restart: {maxRetries: 2}}", "run: {ucr: {image: {id: a}}, args: [1], secrets: {p: {source: s}}, env: {P: {secret: p}}}"},
		{"", "schedules: [{cron: '*/5 * * * *', timezone: Europe/Berlin, concurrencyPolicy: FORBID}]"},
		{"", "description: no, labels: {a: b}"},
	}
)

func TestExportedFilesApplyUnchangedAndFitTheSchema(t *testing.T) {
	lazy.InitJSONSchema()
	compiler := jsonschema.NewCompiler()
	schema, _ := manifest.Schema(manifest.AllKinds)
	if err := compiler.AddResource("all.json", decoded(t, schema)); err != nil {
		t.Fatal(err)
	}
	valid, keys := compiler.MustCompile("all.json"), newWorld(t).keys
	rapid.Check(t, func(r *rapid.T) {
		doc := "{id: /g/thing"
		for i, row := range rapid.SampledFrom([][][]string{appFields, appFields, podFields, jobFields}).Draw(r, "kind") {
			if field := rapid.SampledFrom(row).Draw(r, fmt.Sprint(i)); field != "" {
				doc += ", " + field
			}
		}
		w, other := emptyWorld(t, keys), emptyWorld(t, keys)
		w.start(w.files("a", doc+"}", "{id: s, generate: true}"))
		files := append(w.exported(), "{id: s, kind: secret}")
		request := w.files("a", files[:min(len(files), 2)]...)
		if plan, err := w.plan(request); err != nil || len(actions(plan)) > 0 {
			r.Fatalf("%s was exported as %v: %+v, %v", doc, files, plan, err)
		}
		if other.start(other.files("a", files[0], "{id: s, generate: true}")); other.exported()[0] != files[0] {
			r.Fatalf("%s has become %s in another cluster", files[0], other.exported()[0])
		}
		if err := valid.Validate(decoded(t, request.Documents[0].Definition)); err != nil {
			r.Fatalf("%s: %v", files[0], err)
		}
	})
	if valid.Validate(decoded(t, map[string]any{"id": "a", "instanses": 1})) == nil {
		t.Error("the schema takes an unknown field")
	}
}

func decoded(t *testing.T, v any) any {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	out, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestExportKeepsTheLengthOfAGeneratedSecret(t *testing.T) {
	w := newWorld(t)
	w.start(w.files("a", "{id: shop/key, generate: true, length: 32}", app("shop/web", "env: {K: {secret: k}}", "secrets: {k: {source: /shop/key}}")))
	if got := strings.Join(w.exported(), ""); !strings.Contains(got, "length: 32") {
		t.Error(got)
	}
}
