package manifest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// YAML returns a definition in JSON as YAML that Read turns into the same definition. The
// kind and the id come first; the other keys keep their order.
func YAML(kind Kind, definition []byte) ([]byte, error) {
	v, err := headed(kind, definition)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	e := yaml.NewEncoder(&out)
	e.SetIndent(2)
	if err := e.Encode(yamlNode(v)); err != nil {
		return nil, fmt.Errorf("write the %s as YAML: %w", kind, err)
	}
	err = e.Close()
	return out.Bytes(), err
}

// headed returns a definition that begins with its kind and id.
func headed(kind Kind, definition []byte) (*value, error) {
	v, m := readJSON(definition)
	if m == nil && v.form != object {
		m = mistakef(0, "expected an object")
	}
	if m != nil {
		return nil, fmt.Errorf("write the %s: %w", kind, Problems{{Text: m.text}})
	}
	out := &value{form: object}
	v.take("kind")
	out.add("kind", &value{form: quoted, text: string(kind)})
	if id := v.take("id"); id != nil {
		out.add("id", id)
	}
	out.keys, out.items = append(out.keys, v.keys...), append(out.items, v.items...)
	return out, nil
}

// maxFlow is the length of the longest list that is written in one line.
const maxFlow = 60

func yamlNode(v *value) *yaml.Node {
	switch v.form {
	case list:
		n, length := &yaml.Node{Kind: yaml.SequenceNode}, 0
		for _, item := range v.items {
			n.Content = append(n.Content, yamlNode(item))
			if length += len(item.text) + 2; item.form == list || item.form == object || strings.Contains(item.text, "\n") {
				length += maxFlow
			}
		}
		if length <= maxFlow {
			n.Style = yaml.FlowStyle
		}
		return n
	case object:
		n := &yaml.Node{Kind: yaml.MappingNode}
		for i, key := range v.keys {
			n.Content = append(n.Content, yamlText(key), yamlNode(v.items[i]))
		}
		return n
	case quoted:
		return yamlText(v.text)
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: v.text}
}

// yamlText returns the node of a text. It has quotes wherever a reader of any version of
// YAML could take it for something else.
func yamlText(s string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s}
	lines := strings.Contains(s, "\n")
	switch {
	case strings.ContainsAny(s, "\r\u0085\u2028\u2029\ufeff"), lines && strings.TrimLeft(s, " \t\n") != s:
		n.Style = yaml.DoubleQuotedStyle // blocks do not keep these
	case lines:
		n.Style = yaml.LiteralStyle
	case slices.Contains([]string{"y", "n", "yes", "no", "on", "off", "<<", "="}, strings.ToLower(s)), likeNumber(s):
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

func likeNumber(s string) bool {
	return strings.ContainsAny(s, "0123456789") && strings.Trim(s, "0123456789_:.+-eE") == ""
}
