package manifest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/input"
)

// readJSON returns the value of a text in JSON.
func readJSON(text []byte) (*value, *mistake) {
	if err := input.CheckJSON(text); err != nil {
		return nil, jsonMistake(text, err)
	}
	r := &jsonReader{d: json.NewDecoder(bytes.NewReader(text)), text: text, line: 1}
	r.d.UseNumber()
	return r.value(0, 0)
}

// jsonMistake splits the error of input.CheckJSON into its line and the rest.
func jsonMistake(text []byte, err error) *mistake {
	m := &mistake{text: err.Error()}
	if _, err := fmt.Sscanf(m.text, "line %d is ", &m.line); err != nil {
		m.line = 1 + bytes.Count(bytes.TrimSpace(text), []byte("\n"))
		return m
	}
	_, m.text, _ = strings.Cut(m.text, " is ")
	if strings.Contains(m.text, "unexpected '/'") || strings.Contains(m.text, "unexpected '#'") {
		m.text = "not JSON: it has no comments; remove this one, or write the file in YAML"
	}
	return m
}

// jsonReader reads JSON that is known to be well formed.
type jsonReader struct {
	budget
	d        *json.Decoder
	text     []byte
	at, line int // how far lines are counted
}

// token returns the next token, and sets line to its line.
func (r *jsonReader) token() json.Token {
	t, _ := r.d.Token() // the text is well formed
	end := int(r.d.InputOffset())
	r.at, r.line = end, r.line+bytes.Count(r.text[r.at:end], []byte("\n"))
	return t
}

func (r *jsonReader) value(depth, nth int) (*value, *mistake) {
	t := r.token()
	v := &value{line: r.line}
	if m := r.spend(r.line, depth, nth, ""); m != nil {
		return nil, m
	}
	switch t := t.(type) {
	case json.Delim:
		return v, r.items(v, t == '{', depth+1)
	case string:
		v.form, v.text = quoted, t
	case nil:
		v.text = "null"
	default:
		v.text = fmt.Sprint(t)
	}
	return v, nil
}

// items reads the rest of a list or an object.
func (r *jsonReader) items(v *value, keyed bool, depth int) *mistake {
	var seen map[string]int
	if v.form = list; keyed {
		v.form, seen = object, map[string]int{}
	}
	for r.d.More() {
		var key string
		if keyed {
			key, _ = r.token().(string)
			if first, twice := seen[key]; twice {
				return givenTwice(key, r.line, first)
			}
			seen[key], v.keys = r.line, append(v.keys, key)
		}
		item, m := r.value(depth, len(v.items))
		if m != nil {
			return m
		}
		if keyed {
			item.line = seen[key]
		}
		v.items = append(v.items, item)
	}
	r.token()
	return nil
}

func givenTwice(key string, line, first int) *mistake {
	return mistakef(line, "%.64q is already set in line %d: remove one of them", key, first)
}
