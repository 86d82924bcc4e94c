package service

import (
	"errors"
	"io"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// Limits of a service.yaml.
const (
	maxSpec  = 128 << 10
	maxNodes = 20_000  // values, those of aliases counted each time
	maxTexts = 4 << 20 // bytes of all texts, counted in the same way
)

// reader reads the nodes of a YAML document. It collects all mistakes.
type reader struct {
	problems
	nodes     int // read so far
	bytes     int // of the texts read so far
	templates []text
	scripts   []text
	newer     []Problem // what is a mistake without "level: 4"
}

// fields maps the keys of an object to the functions that read them.
type fields map[string]func(path string, n *yaml.Node)

// readYAML returns the only document of a file.
func readYAML(doc string) (*yaml.Node, error) {
	var p problems
	if len(doc) > maxSpec {
		p.add(1, "", "has %d bytes, expected at most %d", len(doc), maxSpec)
		return nil, p.err()
	}
	plain, err := input.Text([]byte(doc))
	if err != nil {
		p.add(1, "", "%v", err)
		return nil, p.err()
	}
	if at := strings.IndexAny(string(plain), markBegin+markEnd); at >= 0 {
		p.add(1+strings.Count(string(plain[:at]), "\n"), "", "contains the character U+%04X, which is reserved", []rune(string(plain[at:]))[0])
		return nil, p.err()
	}
	d := yaml.NewDecoder(strings.NewReader(string(plain)))
	var root, more yaml.Node
	err = d.Decode(&root)
	if err == nil && len(root.Content) == 1 {
		if err = d.Decode(&more); errors.Is(err, io.EOF) {
			return root.Content[0], nil
		}
	}
	switch {
	case err == nil && more.Line > 0:
		p.add(more.Line, "", "expected one document, got another one after ---")
	case err == nil || errors.Is(err, io.EOF):
		p.add(1, "", "the file is empty")
	default:
		line, words := input.ExplainYAML(plain, err)
		p.add(max(line, 1), "", "%s", words)
	}
	return nil, p.err()
}

// follow returns the node that an alias stands for.
func (r *reader) follow(path string, n *yaml.Node) *yaml.Node {
	if r.nodes++; r.nodes > maxNodes {
		if r.nodes == maxNodes+1 {
			r.add(n.Line, path, "the file has more than %d values, those of aliases counted each time", maxNodes)
		}
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", Line: n.Line}
	}
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func absent(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

// each calls a function for each key of an object, in the order of the file.
func (r *reader) each(path string, n *yaml.Node, read func(key string, at, v *yaml.Node)) {
	n = r.follow(path, n)
	if absent(n) {
		return
	}
	if n.Kind != yaml.MappingNode {
		r.add(n.Line, path, "got %s, expected an object with keys", kindOf(n))
		return
	}
	seen := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := r.follow(path, n.Content[i])
		switch line, twice := seen[key.Value]; {
		case key.Kind != yaml.ScalarNode:
			r.add(key.Line, path, "a key must be text")
		case key.Tag == "!!merge":
			r.add(key.Line, path, "<< is not supported: use an alias for a whole value")
		case twice:
			r.add(key.Line, join(path, key.Value), "is given twice, first in line %d", line)
		default:
			seen[key.Value] = key.Line
			read(key.Value, key, n.Content[i+1])
		}
	}
}

// object reads an object whose keys are known.
func (r *reader) object(path string, n *yaml.Node, known fields) {
	r.each(path, n, func(key string, at, v *yaml.Node) {
		read, ok := known[key]
		if !ok {
			names := sortedKeys(known)
			near := hint(key, names)
			if near == "" {
				near = ", expected one of " + strings.Join(names, ", ")
			}
			r.add(at.Line, join(path, key), "unknown key%s", near)
			return
		}
		if v = r.follow(join(path, key), v); !absent(v) {
			read(join(path, key), v)
		}
	})
}

// validName matches names of pods, containers, volumes, ports, commands and plans.
var validName = lazy.Regexp(`^[a-z]([-a-z0-9]{0,30}[a-z0-9])?$`)

// named reads an object whose keys are names that the author chooses.
func (r *reader) named(path string, n *yaml.Node, read func(name, path string, n *yaml.Node)) {
	r.each(path, n, func(key string, at, v *yaml.Node) {
		if !validName().MatchString(key) {
			r.add(at.Line, path, "got the name %.64q, expected at most 32 lower-case letters, digits and dashes, beginning with a letter", key)
			return
		}
		read(key, join(path, key), r.follow(join(path, key), v))
	})
}

func (r *reader) list(path string, n *yaml.Node) []*yaml.Node {
	n = r.follow(path, n)
	if absent(n) {
		return nil
	}
	if n.Kind != yaml.SequenceNode {
		r.add(n.Line, path, "got %s, expected a list", kindOf(n))
		return nil
	}
	out := make([]*yaml.Node, len(n.Content))
	for i, e := range n.Content {
		out[i] = r.follow(path, e)
	}
	return out
}

func kindOf(n *yaml.Node) string {
	switch n.Kind {
	case yaml.SequenceNode:
		return "a list"
	case yaml.MappingNode:
		return "an object"
	}
	return strconv.Quote(n.Value)
}

// text reads a text, number or truth value, which may be a template.
func (r *reader) text(path string, n *yaml.Node) text {
	if n = r.follow(path, n); n.Kind != yaml.ScalarNode {
		rule := "expected a single value"
		if n.Kind == yaml.MappingNode && n.Style&yaml.FlowStyle != 0 {
			rule += "; a template that begins a value must be in quotes"
		}
		r.add(n.Line, path, "got %s, %s", kindOf(n), rule)
		return text{}
	}
	if r.bytes += len(n.Value); r.bytes > maxTexts {
		r.add(1, "", "the file has more than %d bytes of text, that of aliases counted each time", maxTexts)
		return text{}
	}
	t := text{path: path, line: n.Line, source: n.Value}
	if n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		t.line++ // the text begins below the key
	}
	if line, err := t.parseTemplate(); err != nil {
		r.add(t.line+line-1, path, "%v", err)
	}
	if t.tree != nil {
		r.templates = append(r.templates, t)
	}
	if t.newer != "" {
		r.needsLevel(t.line, path, t.newer)
	}
	return t
}

// word reads a text that cannot be a template.
func (r *reader) word(path string, n *yaml.Node) word {
	t := r.text(path, n)
	if t.tree != nil {
		r.add(n.Line, path, "cannot be a template")
	}
	return word{line: n.Line, value: t.source}
}

func (r *reader) flag(path string, n *yaml.Node) bool {
	w := r.word(path, n)
	if w.value != "true" && w.value != "false" {
		r.add(n.Line, path, "got %q, expected true or false", w.value)
	}
	return w.value == "true"
}

// oneOf reads one of several words.
func (r *reader) oneOf(path string, n *yaml.Node, words ...string) string {
	w := r.word(path, n)
	for _, known := range words {
		if w.value == known {
			return known
		}
	}
	r.add(n.Line, path, "got %q, expected %s", w.value, strings.Join(words, " or "))
	return words[0]
}

func join(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}
