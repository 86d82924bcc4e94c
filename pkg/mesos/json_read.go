package mesos

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// readJSON is as lenient as Mesos, on which clients rely: it takes null for anything, numbers
// and booleans as text, and one value for a list. It ignores unknown fields, and unknown names
// in an enumeration.
func readJSON(b []byte, m protoreflect.Message) error {
	if !json.Valid(b) {
		return fmt.Errorf("not JSON: %w", syntaxError(b))
	}
	r := jsonReader{rest: b, left: MaxValues}
	return r.message(m, MaxDepth)
}

// syntaxError says where text that is not JSON goes wrong.
func syntaxError(b []byte) error {
	var syntax *json.SyntaxError
	if errors.As(json.Unmarshal(b, &struct{}{}), &syntax) && syntax.Offset < int64(len(b)) {
		return fmt.Errorf("syntax error at byte %d", syntax.Offset)
	}
	return errors.New("it ends too early")
}

// jsonReader walks through valid JSON.
type jsonReader struct {
	rest []byte
	left int // values that may still be made
}

// fieldError is an error in the field at a path.
type fieldError struct {
	path string
	err  error
}

func (e *fieldError) Error() string { return e.path + ": " + e.err.Error() }

func inField(f protoreflect.FieldDescriptor, err error) error {
	if inner, ok := errors.AsType[*fieldError](err); ok {
		return &fieldError{string(f.Name()) + "." + inner.path, inner.err}
	}
	return &fieldError{string(f.Name()), err}
}

// peek returns the first byte of the next value, or the bracket that closes the current one.
func (r *jsonReader) peek() byte {
	for {
		switch c := r.rest[0]; c {
		case ' ', '\t', '\r', '\n', ',', ':':
			r.rest = r.rest[1:]
		default:
			return c
		}
	}
}

// take consumes the next byte if it is the bracket.
func (r *jsonReader) take(bracket byte) bool {
	if r.peek() != bracket {
		return false
	}
	r.rest = r.rest[1:]
	return true
}

// token consumes a string with its quotes, a number, a word or a bracket.
func (r *jsonReader) token() []byte {
	n := 1
	switch r.peek() {
	case '{', '}', '[', ']':
	case '"':
		for ; r.rest[n] != '"'; n++ {
			if r.rest[n] == '\\' {
				n++
			}
		}
		n++
	default:
		for n < len(r.rest) && r.rest[n] > ' ' && r.rest[n] != ',' && r.rest[n] != '}' && r.rest[n] != ']' {
			n++
		}
	}
	token := r.rest[:n]
	r.rest = r.rest[n:]
	return token
}

// text consumes a string, a number or a word, and returns what it says.
func (r *jsonReader) text() string {
	token := r.token()
	switch {
	case token[0] != '"':
		return string(token)
	case bytes.IndexByte(token, '\\') < 0:
		return string(token[1 : len(token)-1])
	}
	var text string
	_ = json.Unmarshal(token, &text) // it is a valid string
	return text
}

// skip consumes a value.
func (r *jsonReader) skip() {
	for open := 0; ; {
		switch r.token()[0] {
		case '{', '[':
			open++
		case '}', ']':
			open--
		}
		if open == 0 {
			return
		}
	}
}

func (r *jsonReader) message(m protoreflect.Message, depth int) error {
	switch r.left--; {
	case r.left < 0:
		return errTooMany
	case depth == 0:
		return errTooDeep
	case r.peek() == '"' && m.Descriptor().Name() == "Duration":
		return setDuration(m, r.text())
	case !r.take('{'):
		return errors.New("expected an object")
	}
	fields := m.Descriptor().Fields()
	for !r.take('}') {
		name := r.text()
		f := fields.ByName(protoreflect.Name(name))
		if f == nil {
			f = fields.ByJSONName(name)
		}
		if f == nil || r.peek() == 'n' {
			r.skip()
		} else if err := r.field(m, f, depth-1); err != nil {
			return inField(f, err)
		}
	}
	return nil
}

// setDuration reads the form "600s".
func setDuration(m protoreflect.Message, text string) error {
	d, err := time.ParseDuration(text)
	if err != nil {
		return errors.New(`expected a duration like "600s"`)
	}
	fields := m.Descriptor().Fields()
	m.Set(fields.ByName("seconds"), protoreflect.ValueOfInt64(int64(d/time.Second)))
	m.Set(fields.ByName("nanos"), protoreflect.ValueOfInt32(int32(d%time.Second)))
	return nil
}

func (r *jsonReader) field(m protoreflect.Message, f protoreflect.FieldDescriptor, depth int) error {
	switch {
	case f.IsMap():
		return r.entries(m.Mutable(f).Map(), f.MapValue(), depth)
	case f.IsList():
		return r.elements(m.Mutable(f).List(), f, depth)
	case f.Message() != nil:
		return r.message(m.Mutable(f).Message(), depth)
	}
	v, err := r.scalar(f)
	if v.IsValid() {
		m.Set(f, v)
	}
	return err
}

func (r *jsonReader) elements(list protoreflect.List, f protoreflect.FieldDescriptor, depth int) error {
	for many := r.take('['); !many || !r.take(']'); {
		v, err := r.element(f, list.NewElement, depth)
		if v.IsValid() {
			list.Append(v)
		}
		if err != nil || !many {
			return err
		}
	}
	return nil
}

func (r *jsonReader) entries(to protoreflect.Map, f protoreflect.FieldDescriptor, depth int) error {
	if !r.take('{') {
		return errors.New("expected an object")
	}
	for !r.take('}') {
		key := protoreflect.ValueOfString(r.text()).MapKey()
		v, err := r.element(f, to.NewValue, depth)
		if err != nil {
			return err
		}
		if v.IsValid() {
			to.Set(key, v)
		}
	}
	return nil
}

// element reads one value of a list or map. It is not valid if it is to be ignored.
func (r *jsonReader) element(f protoreflect.FieldDescriptor, empty func() protoreflect.Value, depth int) (protoreflect.Value, error) {
	switch {
	case r.peek() == 'n':
		r.skip()
		return protoreflect.Value{}, nil
	case f.Message() != nil:
		v := empty()
		return v, r.message(v.Message(), depth)
	}
	if r.left--; r.left < 0 {
		return protoreflect.Value{}, errTooMany
	}
	return r.scalar(f)
}

// scalar reads a value that is no message. It is not valid if it is to be ignored.
func (r *jsonReader) scalar(f protoreflect.FieldDescriptor) (v protoreflect.Value, err error) {
	if c := r.peek(); c == '{' || c == '[' {
		return v, errors.New("expected a single value")
	}
	text := r.text()
	switch f.Kind() {
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(text), nil
	case protoreflect.BytesKind:
		data, err := base64.RawStdEncoding.DecodeString(strings.ReplaceAll(strings.ReplaceAll(strings.TrimRight(text, "=\r\n"), "-", "+"), "_", "/"))
		if err != nil {
			return v, errors.New("expected base64")
		}
		return protoreflect.ValueOfBytes(data), nil
	case protoreflect.BoolKind:
		yes, err := strconv.ParseBool(text)
		if err != nil {
			return v, errors.New("expected true or false")
		}
		return protoreflect.ValueOfBool(yes), nil
	case protoreflect.EnumKind:
		return enumOf(f, text)
	default:
		return numberOf(f.Kind(), strings.TrimSpace(text))
	}
}

func enumOf(f protoreflect.FieldDescriptor, text string) (v protoreflect.Value, err error) {
	values := f.Enum().Values()
	if known := values.ByName(protoreflect.Name(text)); known != nil {
		return protoreflect.ValueOfEnum(known.Number()), nil
	}
	if n, err := strconv.ParseInt(text, 10, 32); err == nil {
		return protoreflect.ValueOfEnum(protoreflect.EnumNumber(n)), nil
	}
	if f.Cardinality() == protoreflect.Required {
		return v, fmt.Errorf("expected a name like %s", values.Get(0).Name())
	}
	return v, nil
}

// numberOf cuts off the fraction of an integer, as Mesos does.
func numberOf(kind protoreflect.Kind, text string) (v protoreflect.Value, err error) {
	x, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return v, errors.New("expected a number")
	}
	if kind == protoreflect.DoubleKind {
		return protoreflect.ValueOfFloat64(x), nil
	}
	if strings.ContainsAny(text, ".eE") {
		text = strconv.FormatFloat(math.Trunc(x), 'f', 0, 64)
	}
	signed, errSigned := strconv.ParseInt(text, 10, 64)
	unsigned, errUnsigned := strconv.ParseUint(text, 10, 64)
	switch {
	case kind == protoreflect.Int64Kind && errSigned == nil:
		return protoreflect.ValueOfInt64(signed), nil
	case kind == protoreflect.Int32Kind && errSigned == nil && signed >= math.MinInt32 && signed <= math.MaxInt32:
		return protoreflect.ValueOfInt32(int32(signed)), nil
	case kind == protoreflect.Uint64Kind && errUnsigned == nil:
		return protoreflect.ValueOfUint64(unsigned), nil
	case kind == protoreflect.Uint32Kind && errUnsigned == nil && unsigned <= math.MaxUint32:
		return protoreflect.ValueOfUint32(uint32(unsigned)), nil
	}
	return v, fmt.Errorf("the number does not fit into an %s", kind)
}
