package manifest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The limits of a file. Aliases count as often as they are used.
const (
	// MaxFile is the size of the largest file, in bytes.
	MaxFile = 8 << 20
	// maxItems bounds one list or object, and maxValues the whole file.
	maxItems  = 10_000
	maxValues = 500_000
	maxDepth  = 64
)

// form is the form of a value.
type form uint8

const (
	literal form = iota // a number, true, false or null of JSON
	quoted              // text for certain
	bare                // YAML without quotes: what it is depends on its field
	list
	object
)

// value is a part of a document.
type value struct {
	form  form
	line  int // of its key, if it has one
	text  string
	keys  []string // of an object, in the order of items
	items []*value
}

// get returns the value of a key, or nil.
func (v *value) get(key string) *value {
	if i := slices.Index(v.keys, key); i >= 0 {
		return v.items[i]
	}
	return nil
}

// take removes a key and returns its value, or nil.
func (v *value) take(key string) *value {
	i := slices.Index(v.keys, key)
	if i < 0 {
		return nil
	}
	taken := v.items[i]
	v.keys, v.items = slices.Delete(v.keys, i, i+1), slices.Delete(v.items, i, i+1)
	return taken
}

func (v *value) add(key string, item *value) {
	v.keys, v.items = append(v.keys, key), append(v.items, item)
}

func (v *value) isNull() bool {
	return v.form == literal && v.text == "null" || v.form == bare && (v.text == "" || v.text == "~" || v.text == "null" || v.text == "Null" || v.text == "NULL")
}

// mistake is what ends the reading of a file.
type mistake struct {
	line int
	text string
}

func mistakef(line int, format string, args ...any) *mistake {
	return &mistake{line, fmt.Sprintf(format, args...)}
}

// budget holds a file within its limits.
type budget struct{ values, bytes int }

// spend counts a value at a depth, which is the nth of its list or object.
func (b *budget) spend(line, depth, nth int, text string) *mistake {
	b.values, b.bytes = b.values+1, b.bytes+len(text)
	switch {
	case depth > maxDepth:
		return mistakef(line, "values are nested more than %d deep", maxDepth)
	case nth >= maxItems:
		return mistakef(line, "a list or object has more than %d entries", maxItems)
	case b.values > maxValues || b.bytes > MaxFile:
		return mistakef(line, "the file has more than %d values or %d MiB, counting what aliases repeat: split it", maxValues, MaxFile>>20)
	}
	return nil
}

// encoder writes a value as JSON, and notes the lines.
type encoder struct {
	out   []byte
	lines map[string]int
}

// value writes v, which stands at a pointer in a field of a shape. The shape is nil if it
// is not known.
func (e *encoder) value(v *value, at string, s *shape) {
	e.lines[at] = v.line
	switch v.form {
	case literal:
		e.out = append(e.out, v.text...)
	case quoted:
		e.text(v.text)
	case bare:
		if word, ok := v.asLiteral(s); ok {
			e.out = append(e.out, word...)
		} else {
			e.text(v.text)
		}
	case list:
		e.out = append(e.out, '[')
		for i, item := range v.items {
			e.comma(i)
			e.value(item, at+"/"+strconv.Itoa(i), s.item())
		}
		e.out = append(e.out, ']')
	case object:
		e.out = append(e.out, '{')
		for i, key := range v.keys {
			e.comma(i)
			e.text(key)
			e.out = append(e.out, ':')
			e.value(v.items[i], below(at, key), s.field(key))
		}
		e.out = append(e.out, '}')
	}
}

func (e *encoder) comma(i int) {
	if i > 0 {
		e.out = append(e.out, ',')
	}
}

func (e *encoder) text(s string) {
	b, _ := json.Marshal(s) // text can always be encoded
	e.out = append(e.out, b...)
}

// asLiteral returns the JSON of a bare value unless it is text. In a field for text it is
// always text, so that 1.10 and true stay as they are written. Elsewhere only the plain
// spellings are numbers and booleans: 0755, 1_000 and NO are text.
func (v *value) asLiteral(s *shape) (string, bool) {
	switch word := v.text; {
	case v.isNull():
		return "null", true
	case s.holdsText():
		return "", false
	case slices.Contains([]string{"true", "True", "TRUE", "false", "False", "FALSE"}, word):
		return strings.ToLower(word), true
	case word[0] == '.':
		return "0" + word, json.Valid([]byte("0" + word))
	default:
		return word, (word[0] == '-' || word[0] >= '0' && word[0] <= '9') && json.Valid([]byte(word))
	}
}
