package manifest

import (
	"bytes"
	"errors"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/input"
)

// readYAML returns the documents of a text in YAML, up to the first mistake.
func readYAML(text []byte) ([]*value, *mistake) {
	var out []*value
	var r yamlReader
	for d := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var doc yaml.Node
		if err := d.Decode(&doc); errors.Is(err, io.EOF) {
			return out, nil
		} else if err != nil {
			line, words := input.ExplainYAML(text, err)
			return out, &mistake{line, words}
		}
		for _, n := range doc.Content {
			v, m := r.value(n, 0, len(out))
			if m != nil {
				return out, m
			}
			out = append(out, v)
		}
	}
}

// tooManyValues refuses a text that has more lines and commas than a file may have values. The
// library builds all nodes before any can be counted, and that takes seconds and gigabytes.
func tooManyValues(text []byte) *mistake {
	line, n := 1, 0
	for _, c := range text {
		if c == '\n' || c == ',' {
			if n++; n > maxValues {
				return mistakef(line, "the file has more than %d lines and values up to here: split it", maxValues)
			}
		}
		if c == '\n' {
			line++
		}
	}
	return nil
}

// yamlReader turns the nodes of the library into values. It writes aliases out.
type yamlReader struct{ budget }

func (r *yamlReader) value(n *yaml.Node, depth, nth int) (*value, *mistake) {
	if m := r.spend(n.Line, depth, nth, n.Value); m != nil {
		return nil, m
	}
	tagged := n.Style&yaml.TaggedStyle != 0
	if tagged && !strings.Contains(" !!str !!int !!float !!bool !!null !!map !!seq ", " "+n.Tag+" ") {
		return nil, mistakef(n.Line, "the tag %.40s has no meaning here; text that begins with ! must be in quotes", n.Tag)
	}
	v := &value{line: n.Line, text: n.Value}
	switch {
	case n.Kind == yaml.AliasNode:
		return r.value(n.Alias, depth+1, nth)
	case n.Kind == yaml.MappingNode:
		v.form = object
		return v, r.fields(v, n, depth+1)
	case n.Kind == yaml.SequenceNode:
		v.form = list
		for i, e := range n.Content {
			item, m := r.value(e, depth+1, i)
			if m != nil {
				return nil, m
			}
			v.items = append(v.items, item)
		}
	case n.Style == 0 || tagged && n.Tag != "!!str":
		v.form = bare
	default:
		v.form = quoted
	}
	return v, nil
}

// fields reads the keys of a mapping. Its own win over those that it merges with <<, and
// of those the earlier ones.
func (r *yamlReader) fields(v *value, n *yaml.Node, depth int) *mistake {
	seen := map[string]int{}
	var merged []*value
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, line := n.Content[i], n.Content[i].Line
		if key.Kind == yaml.AliasNode {
			key = key.Alias
		}
		if key.Kind != yaml.ScalarNode {
			return mistakef(line, "a key must be text; a value like {{name}} must be in quotes, since files are not templates")
		}
		if first, twice := seen[key.Value]; twice {
			return givenTwice(key.Value, line, first)
		}
		seen[key.Value], r.bytes = line, r.bytes+len(key.Value)
		item, m := r.value(n.Content[i+1], depth, i/2)
		if m != nil {
			return m
		}
		switch item.line = line; {
		case key.Tag != "!!merge":
			v.add(key.Value, item)
		case item.form == list:
			merged = item.items
		default:
			merged = []*value{item}
		}
	}
	for _, from := range merged {
		if from.form != object {
			return mistakef(seen["<<"], "<< merges objects, as in <<: *name")
		}
		for i, key := range from.keys {
			if _, set := seen[key]; !set {
				seen[key] = from.line
				v.add(key, from.items[i])
			}
		}
	}
	return nil
}
