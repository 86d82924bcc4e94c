package compose

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/manifest"
)

// sources are the compose files of a project. compose-go forgets where a value was written, so
// they are read a second time to find that out.
type sources struct {
	files  []source
	stdin  []byte
	pasted manifest.Problems // see input.Pasted
}

type source struct {
	name  string // as the user gave it
	text  []byte
	roots []*yaml.Node
}

// key is the way to a value, such as services, web, ports, 80. An item of a list is named by
// a part of its text: merging and ranges change its position.
type key []string

func (k key) in(more ...string) key { return slices.Concat(k, more) }

// add reads a file and returns its text. Its error is of the type manifest.Problems.
func (s *sources) add(name string) (text []byte, err error) {
	if name == "-" {
		text, err = readAll(bytes.NewReader(s.stdin), maxText)
	} else {
		text, err = readFile(name, maxText)
	}
	if err == nil {
		text, err = input.Text(text)
	}
	if err != nil {
		return nil, manifest.Problems{{File: name, Text: err.Error()}}
	}
	if line, words := input.Pasted(text); line > 0 {
		s.pasted = append(s.pasted, manifest.Problem{File: name, Line: line, Text: words})
	}
	file := source{name: name, text: text}
	for d := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var doc yaml.Node
		if err := d.Decode(&doc); errors.Is(err, io.EOF) {
			s.files = append(s.files, file)
			return text, nil
		} else if err != nil {
			line, words := input.ExplainYAML(text, err)
			return nil, manifest.Problems{{File: name, Line: line, Text: words}}
		}
		file.roots = append(file.roots, doc.Content...)
	}
}

// find returns the place of the last file that has the most of a key, and how much it has.
func (s *sources) find(k key) (at manifest.Problem, most int) {
	at.File = s.files[0].name
	for _, f := range s.files {
		if line, depth := f.find(k); depth > 0 && depth >= most {
			at.File, at.Line, most = f.name, line, depth
		}
	}
	return at, most
}

func (f *source) find(k key) (line, most int) {
	for _, n := range f.roots {
		for depth, name := range k {
			var at int
			if n, at = child(n, name, maxMerges); n == nil {
				break
			}
			if depth >= most {
				line, most = at, depth+1
			}
		}
	}
	return line, most
}

// maxMerges bounds how deep the search for a line follows the key <<.
const maxMerges = 3

// child returns a value of a mapping or an item of a list, and its line.
func child(n *yaml.Node, name string, merges int) (*yaml.Node, int) {
	if n.Alias != nil {
		n = n.Alias
	}
	if n.Kind == yaml.SequenceNode {
		names := func(v *yaml.Node) bool {
			return v.Value == name || slices.Contains(strings.FieldsFunc(v.Value, func(r rune) bool { return r == ':' || r == '=' }), name) ||
				strings.Contains(v.Value, ":"+name+"/")
		}
		for _, item := range n.Content {
			if names(item) || slices.ContainsFunc(item.Content, names) {
				return item, item.Line
			}
		}
		return nil, 0
	}
	var merged []*yaml.Node
	for i := 0; i+1 < len(n.Content); i += 2 {
		switch k, v := n.Content[i], n.Content[i+1]; {
		case k.Value == name:
			return v, k.Line
		case k.Value == "<<" && v.Kind == yaml.SequenceNode:
			merged = v.Content
		case k.Value == "<<":
			merged = []*yaml.Node{v}
		}
	}
	for i := 0; i < min(len(merged), 16) && merges > 0; i++ {
		if v, line := child(merged[i], name, merges-1); v != nil {
			return v, line
		}
	}
	return nil, 0
}

// problem returns a problem at a key.
func (s *sources) problem(k key, text string) manifest.Problem {
	p, _ := s.find(k)
	p.Text = text
	return p
}

// mention returns a problem at the first line that has one of some texts.
func (s *sources) mention(text string, needles ...string) manifest.Problem {
	for _, needle := range needles {
		for _, f := range s.files {
			if before, _, found := bytes.Cut(f.text, []byte(needle)); found {
				return manifest.Problem{File: f.name, Line: 1 + bytes.Count(before, []byte("\n")), Text: text}
			}
		}
	}
	return manifest.Problem{File: s.files[0].name, Text: text}
}

// withLine returns a problem in a file, at the line that its text begins with, if any.
func withLine(file, text string) manifest.Problem {
	p := manifest.Problem{File: file, Text: text}
	if _, err := fmt.Sscanf(text, "line %d:", &p.Line); err == nil {
		_, p.Text, _ = strings.Cut(text, ": ")
	}
	return p
}

// explain finds the places of compose-go's errors, which are only text, by what they mention.
func (s *sources) explain(err error) (all manifest.Problems) {
	lines := []string{strings.Join(strings.Fields(err.Error()), " ")}
	if strings.HasPrefix(lines[0], "error while interpolating") { // one on each line
		lines = strings.Split(err.Error(), "\n")
	}
	for _, text := range lines[:min(len(lines), maxProblems)] {
		within := s
		for _, f := range s.files {
			abs, _ := filepath.Abs(f.name) // it has been read
			for _, act := range []string{"validating ", "failed to parse "} {
				if rest, ok := strings.CutPrefix(text, act+abs+": "); ok {
					within, text = &sources{files: []source{f}}, strings.TrimSpace(rest)
				}
			}
		}
		all = append(all, within.place(strings.TrimSuffix(text, ": invalid compose project")))
	}
	return all.Sorted()
}

func (s *sources) place(text string) manifest.Problem {
	find := func(expr string) []string { return regexp.MustCompile(expr).FindStringSubmatch(text) }
	var k key
	if m := find(`\b(?:services|jobs|volumes|networks|secrets|configs)[.\[][^ :']+`); m != nil {
		k = strings.FieldsFunc(m[0], func(r rune) bool { return r == '.' || r == '[' || r == ']' })
	} else if m := find(`\b(service|job|secret) "?([\w.-]+)"?`); m != nil {
		k = key{m[1] + "s", m[2]}
	}
	if m := find(`additional properties '([^']+)'`); m != nil {
		return s.unknown(k.in(m[1]))
	} else if strings.HasSuffix(text, " false schema") && len(k) > 0 {
		return s.unknown(k)
	}
	if m := find(`(depends on|undefined) (?:undefined )?(\w+) "?([\w.-]+)`); m != nil && len(k) == 2 {
		list := m[2] + "s"
		if m[1] == "depends on" {
			list = "depends_on"
		}
		k = k.in(list, m[3])
	} else if m := find(`cycle detected: ([\w.-]+) -> ([\w.-]+)`); m != nil {
		k = key{"services", m[1], "depends_on", m[2]}
	}
	if m := find(`^(?:yaml: .*)?line (\d+): (.*)`); m != nil {
		line, _ := strconv.Atoi(m[1])
		return manifest.Problem{File: s.files[0].name, Line: line, Text: m[2]}
	}
	if _, depth := s.find(k); depth > 0 {
		return s.problem(k, text)
	}
	var needles []string
	if m := find(`env file (\S+) not found|^(/\S+): line|open (\S+):|: (\S+)$`); m != nil {
		needles = append(needles, filepath.Base(strings.Join(m[1:], "")))
	}
	if strings.Contains(text, "only local files") {
		needles = []string{"://", "git@"}
	}
	return s.mention(text, needles...)
}

func (s *sources) unknown(k key) manifest.Problem {
	words, last := strings.Join(k, ".")+": compose files have no such key", k[len(k)-1]
	if near := input.Nearest(last, keyNames()); near != "" && near != last {
		words += fmt.Sprintf(", did you mean %q?", near)
	}
	return s.problem(k, words)
}

// keyNames returns the last part of each key that this package knows.
func keyNames() (names []string) {
	for _, table := range []map[string]treatment{serviceKeys(), projectKeys()} {
		for _, path := range slices.Sorted(maps.Keys(table)) {
			names = append(names, strings.Split(path, ".")...)
		}
	}
	return names
}
