package manifest

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func only(t *testing.T, name, text string) Document {
	t.Helper()
	docs, problems := Read(name, []byte(text))
	if len(docs) != 1 || len(problems) > 0 {
		t.Fatalf("%d documents, and the problems %v", len(docs), problems)
	}
	return docs[0]
}

func TestPlainYAMLIsReadByTheTypeOfItsField(t *testing.T) {
	for text, want := range map[string]string{
		"env: {A: NO, B: 1.10, C: 0755, D: true, E: 1e3, F: 22:22, G: 2026-01-31, 1: x}": `"env":{"A":"NO","B":"1.10","C":"0755","D":"true","E":"1e3","F":"22:22","G":"2026-01-31","1":"x"}`,
		"env: {A: {secret: 1}, B: ~, C: '~', D: ''}":                                     `"env":{"A":{"secret":"1"},"B":null,"C":"~","D":""}`,
		"args: [sleep, 010, 1.0]":                                                        `"args":["sleep","010","1.0"]`,
		"cmd: true":                                                                      `"cmd":"true"`,
		"cpus: .5":                                                                       `"cpus":0.5`,
		"mem: 0755":                                                                      `"mem":"0755"`, // for the parser to refuse
		"tty: True":                                                                      `"tty":true`,
		"tty: no":                                                                        `"tty":"no"`,
		"files: [{mode: 0644, text: 5}]":                                                 `"files":[{"mode":"0644","text":"5"}]`,
		"routes: [{port: 0}, {port: http}]":                                              `"routes":[{"port":0},{"port":"http"}]`,
		"constraints: [[rack, MAX_PER, 2]]":                                              `"constraints":[["rack","MAX_PER","2"]]`,
		"instances: !!str 3":                                                             `"instances":"3"`,
	} {
		if got := string(only(t, "web.yaml", "id: web\n"+text).JSON); got != `{"id":"web",`+want+"}" {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestMergedKeysGiveWayAndKeepTheirLines(t *testing.T) {
	doc := only(t, "web.yaml", `x-a: &a {A: a, B: a}
x-b: &b
  B: b
  C: b
$schema: app.json
id: web
env:
  A: own
  <<: [*a, *b]
`)
	if want := `{"id":"web","env":{"A":"own","B":"a","C":"b"}}`; string(doc.JSON) != want {
		t.Errorf("got %s, want %s", doc.JSON, want)
	}
	for pointer, want := range map[string]int{"": 1, "/id": 6, "/env/A": 8, "/env/C": 4, "/env/missing/deeper": 7} {
		if got := doc.Line(pointer); got != want {
			t.Errorf("%q is in line %d, want %d", pointer, got, want)
		}
	}
}

func inUTF16(text string) string {
	out := []byte{0xFF, 0xFE}
	for _, unit := range utf16.Encode([]rune(text)) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

func TestFilesAsEditorsSaveThemGiveTheSameDocument(t *testing.T) {
	for name, text := range map[string]string{
		"web.yaml": "id: web\ncmd: |\n  echo é\n  date\nroutes:\n- host: a\n",
		"WEB.JSON": "{\n\t\"id\": \"web\",\n\t\"cmd\": \"echo \\u00e9\\ndate\\n\",\n\n\t\"routes\": [\n\t{\"host\": \"a\"}]}\n",
		"json.yml": "{\n\t\"id\": \"web\",\n\t\"cmd\": \"echo é\\ndate\\n\",\n\n\t\"routes\": [\n\t{\"host\": \"a\"}]}\n",
	} {
		windows := strings.ReplaceAll(text, "\n", "\r\n")
		for _, saved := range []string{text, windows, "\uFEFF" + windows, inUTF16(windows), strings.TrimSuffix(text, "\n")} {
			for _, name := range []string{name, "standard input"} {
				doc := only(t, name, saved)
				if want := `{"id":"web","cmd":"echo é\ndate\n","routes":[{"host":"a"}]}`; string(doc.JSON) != want || doc.Line("/routes/0/host") != 6 {
					t.Errorf("%s %q: got %s with host in line %d", name, saved, doc.JSON, doc.Line("/routes/0/host"))
				}
			}
		}
	}
}

func TestKeysTellTheKind(t *testing.T) {
	docs, problems := Read("all.yaml", []byte(`
id: a
--- {id: b, containers: []}
---
---
- {id: c, apps: []}
- {id: d, run: {}}
---
{id: e, package: redis}
---
{id: f, generate: true}
---
{id: g, kind: Secret}
`))
	var got []Kind
	for _, doc := range docs {
		got = append(got, doc.Kind)
	}
	if diff := cmp.Diff([]Kind{App, Pod, Group, Job, Package, Secret, Secret}, got); diff != "" || len(problems) > 0 {
		t.Error(diff, problems)
	}
	if _, err := ReadOne("job.yaml", []byte("id: a\nkind: app"), Job); err == nil || err.Error() != "job.yaml:1: its kind is app, expected job" {
		t.Errorf("got %v", err)
	}
}

func aliasBomb() string {
	text := "id: a\nx-0: &a0 [x, x, x, x, x, x, x, x, x]\n"
	for i := 1; i < 12; i++ {
		text += fmt.Sprintf("x-%d: &a%[1]d [%s]\n", i, strings.Repeat(fmt.Sprintf("*a%d, ", i-1), 9))
	}
	return text
}

func TestMistakesAreNamedWithTheirLine(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"a.yaml", "id: a\nenv:\n\tA: b\n", "a.yaml:3: not YAML: it is indented with a tab"},
		{"a.yaml", "id: a\nmem: 1\nmem: 2\n", `a.yaml:3: "mem" is already set in line 2`},
		{"a.json", "{\"id\": \"a\",\n\"id\": \"b\"}", `a.json:2: "id" is already set in line 1`},
		{"a.json", "{\"id\": \"a\",\n}", "a.json:2: not JSON: unexpected '}'"},
		{"a.json", "{\n// web\n}", "a.json:2: not JSON: it has no comments"},
		{"a.json", "{\n\"id\": \"a\"", "a.json:2: the JSON ends early"},
		{"a.yaml", "id: caf\xe9", "a.yaml: not UTF-8: line 1"},
		{"a.yaml", "id: a\ncmd: {{ cmd }}", "a.yaml:2: a key must be text"},
		{"a.yaml", "id: a\ncmd: !include b", "a.yaml:2: the tag !include has no meaning here"},
		{"a.yaml", "id: a\nenv: {<<: text}", "a.yaml:2: << merges objects"},
		{"a.yaml", "id: a\nenv: &e {A: *e}", "nested more than 64 deep"},
		{"a.yaml", aliasBomb(), "counting what aliases repeat"},
		{"a.yaml", "id: a\nkind: Deployment", `a.yaml:2: kind: got "Deployment"`},
		{"a.yaml", "apiVersion: v1\nkind: Pod", "a file for Kubernetes"},
		{"package.json", `{"name": "shop"}`, "package.json:1: this is no definition: it has no id; if this file is not meant for dcos, move it, or name it in .dcosignore"},
		{"a.json", `{"id": "a", "args": [` + strings.Repeat("1,", 1_000_000) + "1]}", "a.json:1: a list or object has more than 10000 entries"},
		{"a.yaml", "id: a\nargs: [" + strings.Repeat("1,", 1_000_000) + "1]", "more than"},
		{"a.json", strings.Repeat("[", 100) + strings.Repeat("]", 100), "nested more than 64 deep"},
		{"a.yaml", strings.Repeat("#", MaxFile+1), "a.yaml: it is larger than 8 MiB"},
	} {
		if _, problems := Read(c.name, []byte(c.text)); !strings.Contains(problems.Error(), c.want) {
			t.Errorf("%.60q: got %q, want %q", c.text, problems.Error(), c.want)
		}
	}
}

func TestComposeFilesAreKnownByNameOrKeys(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       bool
	}{
		{"shop/docker-compose.YML", "include: [a.yaml]", true},
		{"stack.yaml", "services: {web: {image: a}}", true},
		{"stack.yaml", inUTF16("services: {web: {image: a}}"), true},
		{"stack.yaml", "services:\n  web: {ports: !reset []}", true},
		{"compose.yaml", "id: compose\ncmd: date", false},
		{"web.yaml", "id: web\ncmd: cat /etc/services", false},
	} {
		if got := IsCompose(c.name, []byte(c.text)); got != c.want {
			t.Errorf("%s %q: got %v", c.name, c.text, got)
		}
	}
}

// same fails unless a document, written as YAML, is read as itself.
func same(t interface{ Fatalf(string, ...any) }, kind Kind, definition []byte) {
	text, err := YAML(kind, definition)
	if err != nil {
		t.Fatalf("%s: %v", definition, err)
	}
	doc, err := ReadOne("a.yaml", text, kind)
	var want, got any
	if err != nil || json.Unmarshal(definition, &want) != nil || json.Unmarshal(doc.JSON, &got) != nil || !reflect.DeepEqual(want, got) {
		t.Fatalf("%s was written as\n%s\nand read as %s: %v", definition, text, doc.JSON, err)
	}
}

func TestWrittenTextIsReadAsItWas(t *testing.T) {
	pieces := rapid.SampledFrom([]string{"\n", "\n", " ", "\t", "\r", "#", ": ", "- ", "'", `"`, "1", "0", ".", "e", "no", "true", "~", "null", "<<", "---", "é", "\u2028", "\x00", "*", "|"})
	text := rapid.OneOf(rapid.String(), rapid.Map(rapid.SliceOfN(pieces, 0, 5), func(parts []string) string { return strings.Join(parts, "") }))
	rapid.Check(t, func(t *rapid.T) {
		options := map[string]any{"map": rapid.MapOf(text, text).Draw(t, "map"), "list": rapid.SliceOf(text).Draw(t, "list"), "n": rapid.Float64().Draw(t, "n")}
		definition, err := json.Marshal(map[string]any{"id": "db", "options": options})
		if err != nil {
			t.Fatal(err)
		}
		same(t, Package, definition)
	})
}

func FuzzRead(f *testing.F) {
	for _, seed := range []string{"id: a\nenv: &e {A: 1}\nlabels: {<<: *e}\n---\n- id: b", `{"id": "a", "args": [1, null]}`, "id: a\nenv: &e {A: *e}", inUTF16("id: a")} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		docs, _ := Read("standard input", text)
		for _, doc := range docs {
			if !json.Valid(doc.JSON) || doc.Line("") < 1 {
				t.Fatalf("got %s in line %d", doc.JSON, doc.Line(""))
			}
		}
		IsCompose("a.yaml", text)
	})
}
