package app

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/input"
)

// The limits of a document from outside.
const (
	maxDocument = 1 << 20
	maxDepth    = 64
)

// SyntaxError reports that a document is not a JSON object, or exceeds a limit.
// The API answers it with 400.
type SyntaxError struct {
	Text string
}

// Error implements error.
func (e *SyntaxError) Error() string { return "invalid JSON: " + e.Text }

// Unwrap returns dcos.ErrInvalid.
func (e *SyntaxError) Unwrap() error { return dcos.ErrInvalid }

// object is a JSON object whose keys keep their order. Its values are nil, bool,
// json.Number, string, []any or *object.
type object struct {
	keys   []string
	values map[string]any
	twice  []string // keys that the document repeats
}

// has reports whether the object has a key, even with the value null.
func (o *object) has(key string) bool {
	_, ok := o.values[key]
	return ok
}

// readObject parses a document that is one JSON object. Of duplicate keys the last
// one counts, as in Marathon; if strict is set they are an error.
func readObject(doc []byte, strict bool) (*object, error) {
	if len(doc) > maxDocument {
		return nil, &SyntaxError{fmt.Sprintf("%d bytes, expected %d or less", len(doc), maxDocument)}
	}
	doc, err := input.Text(doc)
	if err == nil {
		err = input.CheckJSON(doc)
	}
	if err != nil {
		return nil, &SyntaxError{err.Error()}
	}
	r := treeReader{doc: doc, strict: strict}
	v, err := r.value(0)
	if err != nil {
		return nil, err
	}
	o, ok := v.(*object)
	if !ok {
		return nil, &SyntaxError{"expected an object"}
	}
	return o, nil
}

// treeReader reads a document that is known to be valid JSON in UTF-8.
type treeReader struct {
	doc    []byte
	at     int
	strict bool
}

// between has what lies between the keys and values of a document.
const between = " \t\r\n,:"

// take skips separators, and then the byte c if it is next.
func (r *treeReader) take(c byte) bool {
	for strings.IndexByte(between, r.doc[r.at]) >= 0 {
		r.at++
	}
	if r.doc[r.at] != c {
		return false
	}
	r.at++
	return true
}

func (r *treeReader) value(depth int) (any, error) {
	if r.take('"') {
		return r.text(), nil
	}
	switch isArray := r.take('['); {
	case !isArray && !r.take('{'):
		return r.literal(), nil
	case depth == maxDepth:
		return nil, &SyntaxError{fmt.Sprintf("nested deeper than %d at byte %d", maxDepth, r.at)}
	case isArray:
		return r.array(depth)
	}
	return r.object(depth)
}

// text reads the rest of a string, after its first quotation mark.
func (r *treeReader) text() string {
	from, escapes := r.at, false
	for ; r.doc[r.at] != '"'; r.at++ {
		if r.doc[r.at] == '\\' {
			r.at, escapes = r.at+1, true
		}
	}
	r.at++
	if !escapes {
		return string(r.doc[from : r.at-1])
	}
	var s string
	_ = json.Unmarshal(r.doc[from-1:r.at], &s) // it is valid
	return s
}

// literal reads null, a boolean or a number.
func (r *treeReader) literal() any {
	word := r.doc[r.at:]
	if end := bytes.IndexAny(word, between+"]}"); end >= 0 {
		word = word[:end]
	}
	r.at += len(word)
	switch string(word) {
	case "null":
		return nil
	case "true":
		return true
	case "false":
		return false
	}
	return json.Number(word)
}

func (r *treeReader) array(depth int) (any, error) {
	out := []any{}
	for !r.take(']') {
		v, err := r.value(depth + 1)
		if err != nil {
			return nil, err
		}
		out = append(out, v)
	}
	return out, nil
}

func (r *treeReader) object(depth int) (any, error) {
	o := &object{values: make(map[string]any)}
	for r.take('"') {
		key := r.text()
		if o.has(key) && r.strict {
			return nil, &SyntaxError{fmt.Sprintf("key %q is given twice, at byte %d", key, r.at)}
		}
		v, err := r.value(depth + 1)
		if err != nil {
			return nil, err
		}
		if o.has(key) {
			o.twice = append(o.twice, key)
		} else {
			o.keys = append(o.keys, key)
		}
		o.values[key] = v
	}
	r.take('}')
	return o, nil
}

// form collects all errors in a document, so that one answer names them all.
type form struct {
	broken []dcos.FieldError // the document does not match the schema
	wrong  []dcos.FieldError // it does, but breaks another rule
}

// The limits of an answer. A hostile document may have very many errors.
const (
	maxFaults    = 50
	maxFaultText = 1500
)

// schema reports a value that does not match the schema. text is a message or one
// of codes.
func (f *form) schema(path, text string) {
	if words, ok := codes[text]; ok {
		f.coded(path, text, "%s", words)
		return
	}
	f.coded(path, "", "%s", text)
}

// codes maps Marathon's error codes to the messages that always go with them.
var codes = map[string]string{
	"error.path.missing": "must be given",
	"error.minLength":    "must not be empty",
	"error.maxLength":    "is too long",
}

func (f *form) coded(path, code, format string, args ...any) {
	if len(f.broken) < maxFaults {
		f.broken = append(f.broken, dcos.FieldError{Path: short(path), Code: code, Rule: short(fmt.Sprintf(format, args...))})
	}
}

// oneOf reports a string that is not one of the known ones.
func (f *form) oneOf(path, got string, known ...string) {
	f.coded(path, "error.unknown.enum.literal", "got %q, expected %s", cut(got), strings.Join(known, " or "))
}

// otherType reports a value of the wrong type.
func (f *form) otherType(path, code string, got any, want string) {
	f.coded(path, code, "got %s, expected %s", shown(got), want)
}

// shown returns a value as it appears in a message.
func shown(v any) string {
	switch v := v.(type) {
	case nil:
		return "null"
	case string:
		return strconv.Quote(cut(v))
	case json.Number:
		return cut(string(v))
	case []any:
		return "a list"
	case *object:
		return "an object"
	}
	return fmt.Sprint(v)
}

// rule reports a value that matches the schema but breaks another rule.
func (f *form) rule(path, format string, args ...any) {
	if len(f.wrong) < maxFaults {
		f.wrong = append(f.wrong, dcos.FieldError{Path: short(path), Rule: short(fmt.Sprintf(format, args...))})
	}
}

// short limits a message that contains names or values of any length.
func short(s string) string { return english.Shorten(s, maxFaultText) }

func (f *form) unsupported(path, hint string) {
	if hint != "" {
		hint = ": " + hint
	}
	f.rule(path, "is not supported yet%s", hint)
}

// err returns the schema errors; if there are none, the others; if there are none
// either, nil.
func (f *form) err() error {
	if len(f.broken) > 0 {
		return &dcos.InvalidFields{Parse: true, Fields: f.broken}
	}
	if len(f.wrong) > 0 {
		return &dcos.InvalidFields{Fields: f.wrong}
	}
	return nil
}

func (f *form) text(path string, v any) (string, bool) {
	s, ok := v.(string)
	if !ok {
		f.otherType(path, "error.expected.jsstring", v, "text in quotes")
	}
	return s, ok
}

func (f *form) flag(path string, v any) bool {
	b, ok := input.Bool(v)
	if !ok {
		f.otherType(path, "error.expected.jsboolean", v, "true or false")
	}
	return b
}

func (f *form) list(path string, v any) []any {
	l, ok := v.([]any)
	if !ok {
		f.otherType(path, "error.expected.jsarray", v, "a list")
	}
	return l
}

func (f *form) object(path string, v any) (*object, bool) {
	o, ok := v.(*object)
	if !ok {
		f.otherType(path, "error.expected.jsobject", v, "an object")
	}
	return o, ok
}

// plain formats a number without an exponent.
func plain(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

// number reads a finite number between least and most.
func (f *form) number(path string, v any, least, most float64) (float64, bool) {
	n, ok := input.Number(v)
	if !ok {
		f.otherType(path, "error.expected.jsnumber", v, "a number")
		return 0, false
	}
	x, err := n.Float64()
	switch {
	case err != nil && !math.IsInf(x, 0):
		f.otherType(path, "error.expected.jsnumber", v, "a number")
	case x < least:
		f.coded(path, "error.min", "got %s, expected %s or more", cut(string(n)), plain(least))
	case x > most:
		f.coded(path, "error.max", "got %s, expected %s or less", cut(string(n)), plain(most))
	default:
		return x, true
	}
	return 0, false
}

// cut shortens a long value for a message.
func cut(s string) string { return english.Shorten(s, 30) }

// whole reads an integer between 0 and most.
func (f *form) whole(path string, v any, most int64) (int64, bool) {
	x, ok := f.number(path, v, 0, float64(most))
	if ok && x != math.Trunc(x) {
		f.otherType(path, "error.expected.int", v, "a whole number")
		return 0, false
	}
	return int64(x), ok
}

// texts reads a map of strings. It returns nil if the map is empty.
func (f *form) texts(path string, v any) map[string]string {
	o, ok := f.object(path, v)
	if !ok || len(o.keys) == 0 {
		return nil
	}
	out := make(map[string]string, len(o.keys))
	for _, k := range o.keys {
		if s, ok := f.text(path+"/"+k, o.values[k]); ok {
			out[k] = s
		}
	}
	return out
}
