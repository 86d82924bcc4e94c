// Package manifest reads the files that describe an application, in JSON or YAML, and
// writes them.
//
// It turns text into documents in JSON that remember the line of each field, and owns the
// schemas of their kinds. It never guesses what a value means: text stays as it was
// written. Whether a definition is valid is for the masters to say.
package manifest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Kind is the kind of thing that a document describes.
type Kind string

// The kinds of documents.
const (
	App     Kind = "app"
	Pod     Kind = "pod"
	Group   Kind = "group"
	Job     Kind = "job"
	Package Kind = "package"
	Secret  Kind = "secret"
)

// Kinds returns all kinds.
func Kinds() []Kind { return []Kind{App, Pod, Group, Job, Package, Secret} }

// Document is one definition, and where it was written.
type Document struct {
	Kind Kind
	// JSON is an object in the form of its kind's API, without the keys kind and $schema.
	JSON json.RawMessage
	File string
	// Lines holds the lines of values by their JSON pointers. That of the document is at "".
	Lines map[string]int
}

// Line returns the line of the value at a JSON pointer, or else of the nearest one that
// contains it. It returns 0 if none is known.
func (d Document) Line(pointer string) int {
	for {
		if line, ok := d.Lines[pointer]; ok || pointer == "" {
			return line
		}
		pointer = pointer[:max(strings.LastIndexByte(pointer, '/'), 0)]
	}
}

// At returns a problem with the value at a JSON pointer.
func (d Document) At(pointer, text string) Problem {
	return Problem{File: d.File, Line: d.Line(pointer), Text: text}
}

// Pointer turns the path of a dcos.FieldError, like /constraints(0), into a JSON pointer.
func Pointer(path string) string {
	return strings.TrimSuffix(strings.NewReplacer("(", "/", ")", "").Replace(path), "/")
}

// FieldName returns a JSON pointer as people write it, like routes[0].host.
func FieldName(pointer string) string {
	var out strings.Builder
	for part := range strings.SplitSeq(strings.TrimPrefix(pointer, "/"), "/") {
		switch {
		case part != "" && strings.Trim(part, "0123456789") == "":
			out.WriteString("[" + part + "]")
		case out.Len() > 0:
			out.WriteString("." + part)
		default:
			out.WriteString(part)
		}
	}
	return out.String()
}

// below returns the pointer to a key of the object at a pointer.
func below(pointer, key string) string {
	return pointer + "/" + strings.ReplaceAll(strings.ReplaceAll(key, "~", "~0"), "/", "~1")
}

// Problem is a mistake in a file, or a warning about it.
type Problem struct {
	File string `json:"file,omitempty"`
	Line int    `json:"line,omitempty"` // 0 if it concerns the whole file
	Text string `json:"text"`
}

// String returns the problem as compilers write it: FILE:LINE: text.
func (p Problem) String() string {
	switch {
	case p.File == "":
		return p.Text
	case p.Line == 0:
		return p.File + ": " + p.Text
	}
	return fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.Text)
}

// Problems is an error that lists mistakes in files. It wraps dcos.ErrInvalid.
type Problems []Problem

// Error returns a line for each problem.
func (ps Problems) Error() string {
	lines := make([]string, len(ps))
	for i, p := range ps {
		lines[i] = p.String()
	}
	return strings.Join(lines, "\n")
}

// Unwrap returns dcos.ErrInvalid.
func (Problems) Unwrap() error { return dcos.ErrInvalid }

// Sorted returns the problems by file and line, each once.
func (ps Problems) Sorted() Problems {
	return slices.Compact(slices.SortedStableFunc(slices.Values(ps), func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line))
	}))
}
