package input

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// CheckJSON returns an error that names the first invalid line unless doc is a
// single JSON document.
func CheckJSON(doc []byte) error {
	if json.Valid(doc) {
		return nil
	}
	if len(bytes.TrimSpace(doc)) == 0 {
		return errors.New("it is empty, expected JSON")
	}
	// The zero byte is never valid, so there is an error at the end at the
	// latest.
	err := json.Unmarshal(append(slices.Clip(doc), 0), new(json.RawMessage))
	var syntax *json.SyntaxError
	if !errors.As(err, &syntax) {
		return err
	}
	at := int(syntax.Offset) - 1
	if at >= len(doc) {
		return errors.New("the JSON ends early: a closing bracket, brace or quotation mark is missing")
	}
	for at > 0 && !utf8.RuneStart(doc[at]) { // the offset is behind the whole character
		at--
	}
	r, _ := utf8.DecodeRune(doc[at:])
	if n, cause := Pasted(doc); n == line(doc, at) {
		return fmt.Errorf("line %d is not JSON: unexpected %q; %s", n, r, cause)
	}
	return fmt.Errorf("line %d is not JSON: unexpected %q; there may be a comma or quotation mark missing before it, or one too many", line(doc, at), r)
}

// Explain explains to users why a JSON document could not be decoded. The error
// must be from encoding/json.
func Explain(doc []byte, err error) string {
	if syntax := CheckJSON(doc); syntax != nil {
		return syntax.Error()
	}
	var typ *json.UnmarshalTypeError
	if !errors.As(err, &typ) {
		return strings.TrimPrefix(err.Error(), "json: ")
	}
	field := typ.Field
	if field == "" {
		field = "the document"
	}
	kind, got, _ := strings.Cut(typ.Value, " ") // like "number 1.5"
	if got == "" {
		got = kinds[kind]
	}
	want := kinds[typ.Type.Kind().String()]
	if want == "" {
		want = "a whole number"
	}
	return fmt.Sprintf("%s: got %s, expected %s", field, got, want)
}

// kinds describes the kinds of values, as encoding/json names them, and the
// kinds of Go types. Types that are not listed are integers.
var kinds = map[string]string{
	"string": "text", "bool": "true or false", "number": "a number", "float64": "a number",
	"array": "a list", "slice": "a list", "object": "an object", "map": "an object", "struct": "an object",
}

// Number returns a number. It accepts numbers in quotes, because templates
// often produce them.
func Number(v any) (json.Number, bool) {
	switch v := v.(type) {
	case json.Number:
		return v, true
	case string:
		v = strings.TrimSpace(v)
		if strings.HasPrefix(v, ".") {
			v = "0" + v // people type cpus=.5
		}
		isNumber := v != "" && (v[0] == '-' || v[0] >= '0' && v[0] <= '9') && json.Valid([]byte(v))
		return json.Number(v), isNumber
	}
	return "", false
}

// Bool returns a boolean. It accepts "true" and "false" in quotes, because
// templates often produce them.
func Bool(v any) (value, ok bool) {
	if s, quoted := v.(string); quoted {
		return s == "true", s == "true" || s == "false"
	}
	value, ok = v.(bool)
	return value, ok
}
