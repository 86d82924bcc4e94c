package apply_test

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest"
)

// leftOut are the fields that parsers know and schemas do not offer: they are only written by the
// API, never have an effect, or are other spellings.
var leftOut = map[string]string{
	"app": `deployments executorResources imageDigest lastTaskFailure readinessCheckResults storeUrls taskStats tasks tasksHealthy
		tasksRunning tasksStaged tasksStats tasksUnhealthy version versionInfo`,
	"pod":          "legacySharedCgroups linuxInfo version",
	"group":        "pods scaleBy version",
	"job":          "activeRuns history historySummary",
	"secret":       "value",
	"package":      "value",
	"container":    "appc",
	"docker":       "credential requirePorts",
	"jobVolume":    "external persistent",
	"shellCommand": "argv",
	"seccomp":      "profileName",
	"podContainer": "files",
	"podImage":     "labels",
	"schedule":     "nextRunAt timeZone",
}

// words returns every word in quotes in the parsers, and so every name that they could know.
func words(t *testing.T) []string {
	files, err := filepath.Glob("../app/*.go")
	if err != nil || len(files) == 0 {
		t.Fatal("no parsers:", err)
	}
	all := map[string]bool{}
	for _, name := range append(files, "own_kinds.go") {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, quoted := range regexp.MustCompile("\"[a-z][A-Za-z0-9]*\"|Fields\\(`[^`]*`").FindAllString(string(text), -1) {
			for word := range strings.FieldsSeq(strings.Trim(strings.TrimPrefix(quoted, "Fields("), "\"`")) {
				all[word] = all[word] || !strings.HasSuffix(name, "_test.go")
			}
		}
	}
	maps.DeleteFunc(all, func(_ string, counts bool) bool { return !counts })
	return slices.Sorted(maps.Keys(all))
}

// schemaWalk visits each object of a kind's schema once.
type schemaWalk struct {
	t     *testing.T
	world *world
	kind  manifest.Kind
	defs  map[string]any
	words []string
	seen  map[string]bool
}

func object(v any) map[string]any {
	o, _ := v.(map[string]any)
	return o
}

// visit looks for objects in a schema. wrap puts a value at its place, which is at pointer.
func (w *schemaWalk) visit(name string, s map[string]any, pointer string, wrap func(any) any) {
	for _, key := range []string{"allOf", "anyOf"} {
		choices, _ := s[key].([]any)
		for _, choice := range choices {
			w.visit("", object(choice), pointer, wrap)
		}
	}
	if ref, ok := s["$ref"].(string); ok {
		w.visit(filepath.Base(ref), object(w.defs[filepath.Base(ref)]), pointer, wrap)
	}
	if items := object(s["items"]); items != nil {
		w.visit("", items, pointer+"/0", func(v any) any { return wrap([]any{v}) })
	}
	if values := object(s["additionalProperties"]); values != nil {
		w.visit("", values, pointer+"/k", func(v any) any { return wrap(map[string]any{"k": v}) })
	}
	fields := object(s["properties"])
	if fields == nil || w.seen[name] {
		return
	}
	w.seen[name] = true
	delete(fields, "build") // package manifest reads it
	with := func(more map[string]any) any {
		o := map[string]any{}
		for _, key := range []string{"id", "name"} { // without them, the rest is not looked at
			if fields[key] != nil {
				o[key] = "a"
			}
		}
		maps.Copy(o, more)
		return wrap(o)
	}
	w.compare(name, fields, pointer, with)
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		w.visit("", object(fields[key]), pointer+"/"+key, func(v any) any { return with(map[string]any{key: v}) })
	}
}

// compare gives an object every word as a field, and looks which of them the parser calls unknown.
func (w *schemaWalk) compare(name string, fields map[string]any, pointer string, with func(map[string]any) any) {
	for some := range slices.Chunk(slices.Concat(w.words, slices.Sorted(maps.Keys(fields))), 30) {
		given := map[string]any{}
		for _, word := range some {
			switch {
			case len(word) > 30: // paths in errors are cut
			case (word == "id" || word == "name") && fields[word] != nil:
			case pointer == "" && (word == "kind" || word == "$schema"), slices.Contains(strings.Fields(leftOut[name]), word):
			default:
				given[word] = "a"
			}
		}
		unknown := w.unknown(with(given))
		for word := range given {
			offered, known := fields[word] != nil, !unknown["/documents/0"+pointer+"/"+word]
			if offered != known {
				w.t.Errorf("%s.%s: the schema has it: %v, the parser: %v; see pkg/manifest/fields.txt", name, word, offered, known)
			}
		}
	}
}

func (w *schemaWalk) unknown(doc any) map[string]bool {
	text, err := json.Marshal(doc)
	if err != nil {
		w.t.Fatal(err)
	}
	_, err = w.world.plan(&client.Apply{Documents: []client.Document{{Kind: string(w.kind), Definition: text}}})
	out := map[string]bool{}
	if fields := new(dcos.InvalidFields); errors.As(err, &fields) {
		for _, f := range fields.Fields {
			out[f.Path] = out[f.Path] || strings.Contains(f.Rule, "unknown field")
		}
	}
	return out
}

func TestSchemasHaveTheFieldsOfTheParsers(t *testing.T) {
	w := &schemaWalk{t: t, world: newWorld(t), words: words(t), seen: map[string]bool{}}
	for _, w.kind = range manifest.Kinds() {
		s, err := manifest.Schema(string(w.kind))
		if err != nil {
			t.Fatal(err)
		}
		w.defs = object(s["definitions"])
		w.visit(string(w.kind), s, "", func(v any) any { return v })
	}
	if len(w.seen) < 50 {
		t.Errorf("visited only %d objects", len(w.seen))
	}
}
