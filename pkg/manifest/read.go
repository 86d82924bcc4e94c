package manifest

import (
	"bytes"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/input"
)

// Read returns the documents of a file, and what is wrong with the others. A file holds
// one definition, a list of them or, in YAML, several with --- between them. The end of
// its name tells the format; otherwise the first character does.
func Read(name string, text []byte) ([]Document, Problems) { return Reader{}.Read(name, text) }

// Reader reads files that refer to the user's computer. Both fields may be nil.
type Reader struct {
	// Expand replaces the variables in a value. What it returns stays one value.
	Expand  func(string) (string, error)
	Builder Builder
}

// Read is as the function of that name.
func (r Reader) Read(name string, text []byte) ([]Document, Problems) { return r.read(name, text, "") }

func (r Reader) expand(v *value, room *budget) *mistake {
	if r.Expand != nil && strings.Contains(v.text, "${") {
		var err error
		if v.text, err = r.Expand(v.text); err != nil {
			return mistakef(v.line, "%v", err)
		} else if v.isNull() {
			v.form = quoted
		}
		return room.spend(v.line, 0, 0, v.text)
	}
	for _, item := range v.items {
		if m := r.expand(item, room); m != nil {
			return m
		}
	}
	return nil
}

// ReadOne returns the only document of a file, which must be of a kind. Its error is of
// the type Problems.
func ReadOne(name string, text []byte, kind Kind) (Document, error) {
	docs, problems := Reader{}.read(name, text, kind)
	switch {
	case len(problems) > 0:
		return Document{}, problems
	case len(docs) == 0:
		return Document{}, Problems{{File: name, Text: "it is empty, expected JSON or YAML"}}
	case len(docs) > 1:
		return Document{}, Problems{docs[1].At("", "a second definition begins here; `dcos apply` takes several")}
	case docs[0].Kind != kind:
		return Document{}, Problems{docs[0].At("", fmt.Sprintf("its kind is %s, expected %s", docs[0].Kind, kind))}
	}
	return docs[0], nil
}

// read is Read. Documents that do not name their kind are of the usual one, unless that is "".
func (r Reader) read(name string, text []byte, usual Kind) (docs []Document, problems Problems) {
	values, failed := parse(name, text)
	var room budget
	for _, v := range values {
		doc, m := r.document(name, v, usual, &room)
		if m != nil {
			problems = append(problems, Problem{name, m.line, m.text})
			continue
		}
		docs = append(docs, doc)
	}
	if failed != nil {
		problems = append(problems, Problem{name, failed.line, failed.text})
	}
	return docs, problems[:min(len(problems), maxProblems)]
}

// maxProblems bounds the problems of one file: a long list of data is not a list of definitions.
const maxProblems = 10

// parse returns the values of a file that should be definitions, up to its first mistake.
func parse(name string, text []byte) (out []*value, m *mistake) {
	if len(text) > MaxFile {
		return nil, mistakef(0, "it is larger than %d MiB: split it", MaxFile>>20)
	}
	text, err := input.Text(text)
	if err != nil {
		return nil, &mistake{text: err.Error()}
	}
	var all []*value
	if !isJSON(name, text) {
		if m = tooManyValues(text); m != nil {
			return nil, m
		}
		all, m = readYAML(text)
	} else if v, failed := readJSON(text); failed == nil {
		all = []*value{v}
	} else {
		m = failed
	}
	for _, v := range all {
		if v.form == list {
			out = append(out, v.items...)
		} else if !v.isNull() {
			out = append(out, v)
		}
	}
	return out, m
}

func isJSON(name string, text []byte) bool {
	switch strings.ToLower(path.Ext(name)) {
	case ".json":
		return true
	case ".yaml", ".yml":
		// YAML reads JSON, except for tabs and some escapes.
		return input.CheckJSON(text) == nil
	}
	text = bytes.TrimSpace(text)
	if len(text) == 0 || text[0] != '{' && text[0] != '[' {
		return false
	}
	rest := bytes.TrimLeft(text, "[{ \t\r\n")
	return len(rest) == 0 || rest[0] == '"' // YAML in braces has keys without quotes
}

// document returns the document of a value.
func (r Reader) document(file string, v *value, usual Kind, room *budget) (Document, *mistake) {
	if v.form != object {
		return Document{}, mistakef(v.line, "expected a definition with keys and values, like id: /web; %s", ifForeign)
	}
	kind, m := kindOf(v, usual)
	if m != nil {
		return Document{}, m
	}
	v.dropIgnored()
	if m = r.expand(v, room); m == nil && r.Builder != nil {
		m = r.takeBuilds(file, v, shapeOf(kind), "/")
	}
	return v.document(file, kind), m
}

// dropIgnored removes the keys of a document that are not for dcos.
func (v *value) dropIgnored() {
	v.take("$schema")
	for _, key := range slices.Clone(v.keys) {
		if strings.HasPrefix(key, "x-") { // a place for anchors
			v.take(key)
		}
	}
}

func (v *value) document(file string, kind Kind) Document {
	e := encoder{lines: map[string]int{}}
	e.value(v, "", shapeOf(kind))
	return Document{Kind: kind, JSON: e.out, File: file, Lines: e.lines}
}

const ifForeign = "if this file is not meant for dcos, move it, or name it in " + IgnoreFile

// IgnoreFile is the name of the file that lists what is not read in its folder.
const IgnoreFile = ".dcosignore"

// kindOf removes the key kind and returns the kind that it names, or that the other keys tell.
func kindOf(v *value, usual Kind) (Kind, *mistake) {
	if v.get("apiVersion") != nil {
		return "", mistakef(v.line, "this looks like a file for Kubernetes, which dcos does not read; %s", ifForeign)
	}
	if named := v.take("kind"); named != nil {
		if kind := Kind(strings.ToLower(named.text)); slices.Contains(Kinds(), kind) {
			return kind, nil
		}
		if kind := Kind(strings.ToLower(named.text)); kind == Pool || kind == Pools {
			return "", mistakef(named.line, "this file describes pools, which `dcos pool add` takes; to keep it here, name it in %s", IgnoreFile)
		}
		return "", mistakef(named.line, "kind: got %.40q, expected app, pod, group, job, package or secret", named.text)
	}
	has := func(keys ...string) bool {
		return slices.ContainsFunc(keys, func(key string) bool { return v.get(key) != nil })
	}
	switch {
	case usual != "":
		return usual, nil
	case has("apps", "groups", "pods"):
		return Group, nil
	case has("containers"):
		return Pod, nil
	case has("run", "schedules"):
		return Job, nil
	case has("package"):
		return Package, nil
	case has("generate"):
		return Secret, nil
	case has("id", "cmd", "container"):
		return App, nil
	}
	return "", mistakef(v.line, "this is no definition: it has no id; %s", ifForeign)
}

// IsCompose reports whether a file is one of Docker Compose, by its name or its keys.
func IsCompose(name string, text []byte) bool {
	if !bytes.Contains(text, []byte("services")) && !bytes.Contains(text, []byte("s\x00e\x00r\x00v")) && !HasComposeName(name) {
		return false // spares most files a second reading
	}
	values, m := parse(name, text)
	if m == nil && len(values) == 1 && (values[0].get("id") != nil || values[0].get("kind") != nil) {
		return false
	}
	// Compose has tags of its own, so a mistake here need not be one there.
	return HasComposeName(name) || len(values) == 1 && values[0].get("services") != nil ||
		m != nil && bytes.Contains(append([]byte("\n"), text...), []byte("\nservices:"))
}

// HasComposeName reports whether a file has a name under which Docker Compose looks for
// it, or one like compose.prod.yaml.
func HasComposeName(name string) bool {
	base := strings.ToLower(name[strings.LastIndexAny(name, `/\`)+1:])
	ext := path.Ext(base)
	return (ext == ".yaml" || ext == ".yml") && strings.HasPrefix(strings.TrimPrefix(base, "docker-"), "compose.")
}
