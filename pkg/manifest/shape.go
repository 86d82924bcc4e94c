package manifest

import (
	_ "embed"
	"slices"
	"strings"
	"sync"
)

//go:embed fields.txt
var fieldsText string

// shape is the type of a value. Its methods take nil for a type that is not known.
type shape struct {
	// name is that of an object, or one of the types text, number, whole, flag, any, enum, list, map
	// and either.
	name   string
	words  []string // of an enum
	of     []*shape // the type of a list's or a map's values, or the alternatives
	about  string   // of an object that is a kind
	fields []field  // of an object
}

// field is a field of an object.
type field struct {
	name, about string
	required    bool
	shape       *shape
}

// shapes holds the objects and plain types of fields.txt by name.
var shapes = sync.OnceValue(func() shapeTable {
	all := shapeTable{}
	var object *shape
	for line := range strings.Lines(fieldsText) {
		name, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch {
		case name == "" || name == "#":
		case line[0] != ' ':
			object = all.parse(name)
			object.about = rest
		default:
			kind, about, _ := strings.Cut(rest, " ")
			name, required := strings.CutSuffix(name, "!")
			object.fields = append(object.fields, field{name, about, required, all.parse(kind)})
		}
	}
	return all
})

type shapeTable map[string]*shape

// parse returns the shape of a type. An object gets its fields when its lines are read.
func (all shapeTable) parse(text string) *shape {
	switch first, second, either := strings.Cut(text, "|"); {
	case strings.HasPrefix(text, "[]"):
		return &shape{name: "list", of: []*shape{all.parse(text[2:])}}
	case strings.HasPrefix(text, "{}"):
		return &shape{name: "map", of: []*shape{all.parse(text[2:])}}
	case either:
		return &shape{name: "either", of: []*shape{all.parse(first), all.parse(second)}}
	case strings.HasPrefix(text, "("):
		return &shape{name: "enum", words: strings.Split(strings.Trim(text, "()"), ",")}
	case all[text] == nil:
		all[text] = &shape{name: text}
	}
	return all[text]
}

func shapeOf(kind Kind) *shape { return shapes()[string(kind)] }

// item returns the type of the values of a list.
func (s *shape) item() *shape {
	if s == nil || s.name != "list" {
		return nil
	}
	return s.of[0]
}

// field returns the type of the value of a key.
func (s *shape) field(key string) *shape {
	switch {
	case s == nil:
		return nil
	case s.name == "map":
		return s.of[0]
	case s.name == "either":
		return s.of[1].field(key) // an object comes second
	}
	if i := slices.IndexFunc(s.fields, func(f field) bool { return f.name == key }); i >= 0 {
		return s.fields[i].shape
	}
	return nil
}

// holdsText reports whether a plain value of this type is text, whatever it looks like.
func (s *shape) holdsText() bool {
	return s != nil && (s.name == "text" || s.name == "enum" || s.name == "either" && s.of[0].holdsText())
}
