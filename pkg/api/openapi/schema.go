package openapi

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
)

// SchemaPath is what precedes the name of a schema in a reference.
const SchemaPath = "#/components/schemas/"

// Schema is the part of JSON Schema 2020-12 that Go types need. The zero value
// allows every document.
type Schema struct {
	Ref        string             `json:"$ref,omitempty"`
	Type       string             `json:"type,omitempty"`
	Enum       []string           `json:"enum,omitempty"`
	Encoding   string             `json:"contentEncoding,omitempty"`
	Items      *Schema            `json:"items,omitempty"`
	Properties map[string]*Schema `json:"properties,omitempty"`
	Required   []string           `json:"required,omitempty"`
	// Others is the *Schema of a map's values, or false if unknown fields are refused.
	Others any       `json:"additionalProperties,omitempty"`
	AnyOf  []*Schema `json:"anyOf,omitempty"`
}

// Schemas are the schemas of named structs, by name. A list of nodes, List[Node], is
// named NodeList.
//
// They follow encoding/json: a field without omitempty is required, and may be null
// if it is a slice, map or pointer. Two more tags say what the Go type cannot:
// null:"never", and enum:"a,b" for a text with few values. The methods panic on a
// type that encodes itself or cannot be encoded, which is a mistake in the program.
type Schemas map[string]*Schema

// Answer returns the schema of what encoding/json makes of a value of v's type, and
// adds the structs that it refers to. It allows unknown fields, since answers may
// gain some.
func (all Schemas) Answer(v any) *Schema { return walk{named: all}.of(reflect.TypeOf(v)) }

// request returns the schema of what api.ReadJSON decodes into v's type: any field
// may be left out, none may be unknown, and null:"never" does not apply. It refers to
// no other schema, because those describe answers.
func request(v any) *Schema { return walk{}.of(reflect.TypeOf(v)) }

// walk makes schemas of types. named is nil for requests.
type walk struct{ named Schemas }

// of returns the schema of the values of t that are not nil.
func (w walk) of(t reflect.Type) *Schema {
	switch p := reflect.PointerTo(t); {
	case t == reflect.TypeFor[json.RawMessage]() || t.Kind() == reflect.Interface:
		return &Schema{}
	case t == reflect.TypeFor[[]byte]():
		return &Schema{Type: "string", Encoding: "base64"}
	case t == reflect.TypeFor[client.PortMapping](): // it encodes its fields, but may leave out hostPort
	case p.Implements(reflect.TypeFor[json.Marshaler]()) || p.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		panic(fmt.Sprintf("openapi: %v encodes itself, so its type does not tell its schema", t))
	}
	switch zero := reflect.Zero(t); {
	case t.Kind() == reflect.Bool:
		return &Schema{Type: "boolean"}
	case t.Kind() == reflect.String:
		return &Schema{Type: "string"}
	case zero.CanInt() || zero.CanUint():
		return &Schema{Type: "integer"}
	case zero.CanFloat():
		return &Schema{Type: "number"}
	case t.Kind() == reflect.Pointer:
		return w.of(t.Elem())
	case t.Kind() == reflect.Slice:
		return &Schema{Type: "array", Items: w.orNull(t.Elem())}
	case t.Kind() == reflect.Map:
		return &Schema{Type: "object", Others: w.orNull(t.Elem())}
	case t.Kind() == reflect.Struct:
		return w.object(t)
	}
	panic(fmt.Sprintf("openapi: %v has no schema", t))
}

// orNull returns the schema of all values of t.
func (w walk) orNull(t reflect.Type) *Schema {
	s := w.of(t)
	nilable := t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map
	if !nilable || s.Type == "" && s.Ref == "" {
		return s
	}
	return &Schema{AnyOf: []*Schema{s, {Type: "null"}}}
}

func (w walk) object(t reflect.Type) *Schema {
	s := &Schema{Type: "object", Properties: map[string]*Schema{}}
	name := nameOf(t)
	switch {
	case w.named == nil:
		s.Others = false
		w.fields(s, t, false)
		return s
	case name == "":
		w.fields(s, t, true)
		return s
	case w.named[name] == nil:
		w.named[name] = s // before its fields, which may refer to it
		w.fields(s, t, true)
	}
	return &Schema{Ref: SchemaPath + name}
}

// fields adds the fields of a struct to s. Unless present is set, none is required.
func (w walk) fields(s *Schema, t reflect.Type, present bool) {
	for f := range t.Fields() {
		tag := strings.Split(f.Tag.Get("json"), ",")
		name, omitted := tag[0], slices.Contains(tag[1:], "omitempty") || slices.Contains(tag[1:], "omitzero")
		switch {
		case f.Anonymous && name == "" && f.Type.Kind() == reflect.Pointer:
			w.fields(s, f.Type.Elem(), false)
			continue
		case f.Anonymous && name == "":
			w.fields(s, f.Type, present)
			continue
		case name == "-" || !f.IsExported():
			continue
		case name == "":
			name = f.Name
		}
		// A pointer that is left out when it is nil may still point to a nil slice.
		switch never := w.named != nil && f.Tag.Get("null") == "never"; {
		case omitted && !never && f.Type.Kind() == reflect.Pointer:
			s.Properties[name] = w.orNull(f.Type.Elem())
		case omitted || never:
			s.Properties[name] = w.of(f.Type)
		default:
			s.Properties[name] = w.orNull(f.Type)
		}
		if hasVariables(t) && (name == "env" || name == "environment") {
			s.Properties[name].Others = &Schema{AnyOf: []*Schema{{Type: "string"}, w.of(reflect.TypeFor[client.SecretKey]())}}
		}
		if values := f.Tag.Get("enum"); values != "" {
			s.Properties[name].Enum = strings.Split(values, ",")
		}
		if present && !omitted {
			s.Required = append(s.Required, name)
		}
	}
}

// hasVariables reports whether t is a definition whose variables may name secrets.
func hasVariables(t reflect.Type) bool {
	return t == reflect.TypeFor[client.App]() || t == reflect.TypeFor[client.Pod]() || t == reflect.TypeFor[client.PodContainer]()
}

// nameOf returns the name of a struct's schema, or "" if it has none.
func nameOf(t reflect.Type) string {
	name, argument, _ := strings.Cut(strings.TrimSuffix(t.Name(), "]"), "[")
	return argument[strings.LastIndex(argument, ".")+1:] + name
}
