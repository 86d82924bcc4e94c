package config

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/input"
)

// Settings returns the keys in a configuration file with values of their own
// types. Text is taken as written: "region: NO" is not a boolean, and 1.10 is
// not a number.
func Settings(file []byte) (map[string]any, error) {
	if len(file) > maxFile {
		return nil, fmt.Errorf("%d bytes, expected at most %d", len(file), maxFile)
	}
	file, err := input.Text(file)
	if err != nil {
		return nil, err
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(file, &doc); err != nil {
		return nil, input.YAMLError(file, err)
	}
	if len(doc.Content) == 0 || isNull(doc.Content[0]) {
		return nil, nil
	}
	keys := doc.Content[0]
	if keys.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("line %d: expected lines like api_port: 8443", keys.Line)
	}
	out, lines := map[string]any{}, map[string]int{}
	for i := 0; i < len(keys.Content); i += 2 {
		name, value := keys.Content[i], keys.Content[i+1]
		k, known := keyCalled(name.Value)
		switch {
		case !known:
			return nil, fmt.Errorf("line %d: unknown field %q", name.Line, name.Value)
		case lines[k.Name] > 0:
			return nil, fmt.Errorf("line %d: %s is already set in line %d", name.Line, k.Name, lines[k.Name])
		}
		lines[k.Name] = name.Line
		if isNull(value) {
			continue
		}
		if out[k.Name], err = k.value(value); err != nil {
			return nil, fmt.Errorf("line %d: %s: %w", name.Line, k.Name, err)
		}
	}
	return out, nil
}

// Setting parses a key's value from the command line. Text is taken as typed,
// with or without quotes. Lists and pairs may be YAML.
func Setting(name, text string) (any, error) {
	k, known := keyCalled(name)
	if !known {
		return nil, fmt.Errorf("unknown key %q; see `dcos config reference`", name)
	}
	if err := input.CheckArgument(text); err != nil {
		return nil, err
	}
	var doc yaml.Node
	err := yaml.Unmarshal([]byte(text), &doc)
	read := err == nil && len(doc.Content) == 1
	switch quoted := yaml.DoubleQuotedStyle | yaml.SingleQuotedStyle; {
	case k.Kind == reflect.String && !(read && doc.Content[0].Style&quoted != 0):
		return text, nil
	case err != nil:
		_, words := input.ExplainYAML([]byte(text), err)
		return nil, errors.New(words)
	case !read || isNull(doc.Content[0]):
		return nil, nil
	}
	return k.value(doc.Content[0])
}

// keyCalled finds a key by its name. As in JSON, case does not matter.
func keyCalled(name string) (Key, bool) {
	for _, k := range Keys() {
		if strings.EqualFold(k.Name, name) {
			return k, true
		}
	}
	return Key{}, false
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }

// value converts a YAML node to the key's type.
func (k Key) value(n *yaml.Node) (any, error) {
	f := reflect.New(reflect.TypeFor[Config]().Field(k.field).Type).Elem()
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	switch {
	case n.Kind == yaml.ScalarNode:
		if err := assignText(f, n.Value); err != nil && !assignYAML(f, n) {
			return nil, err
		}
	case n.Kind == yaml.SequenceNode && k.Kind == reflect.Slice:
		list := make([]string, len(n.Content))
		for i, e := range n.Content {
			if err := e.Decode(&list[i]); err != nil {
				return nil, fmt.Errorf("element %d: expected text", i+1)
			}
		}
		f.Set(reflect.ValueOf(list))
	case n.Kind == yaml.MappingNode && k.Kind == reflect.Map:
		if err := n.Decode(f.Addr().Interface()); err != nil {
			return nil, errors.New("expected pairs of a name and text, with unique names")
		}
	default:
		want := map[reflect.Kind]string{reflect.Slice: "a list", reflect.Map: "pairs like {rack: a1}"}[k.Kind]
		return nil, fmt.Errorf("expected %s", cmp.Or(want, "one value"))
	}
	return f.Interface(), nil
}

// assignYAML accepts YAML's other spellings of booleans and numbers: yes and
// off, 1_000 and 0x10.
func assignYAML(f reflect.Value, n *yaml.Node) bool {
	if f.Kind() == reflect.Bool {
		return n.Decode(f.Addr().Interface()) == nil
	}
	var x float64
	return n.Decode(&x) == nil && assignText(f, strconv.FormatFloat(x, 'f', -1, 64)) == nil
}
