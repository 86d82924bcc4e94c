package apply

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/problem"
)

// place is a field of a document.
type place struct {
	document int
	pointer  string
}

// nowhere is the place of what concerns no single document.
var nowhere = place{document: -1}

// field returns the place of a path below, which is a pointer or that of a dcos.FieldError.
func (at place) field(path string) place {
	return place{at.document, at.pointer + manifest.Pointer(path)}
}

// maxRemarks bounds the problems of an answer, and its warnings.
const maxRemarks = 100

// remarks collects the problems of a request and the warnings.
type remarks struct {
	problems []dcos.FieldError
	more     int // problems that were left out
	warnings []client.Remark
}

func (r *remarks) problem(at place, format string, args ...any) {
	r.refuse(at, "", fmt.Sprintf(format, args...))
}

// refuse adds a problem whose reason has a kind.
func (r *remarks) refuse(at place, kind, text string) {
	if len(r.problems) == maxRemarks {
		r.more++
		return
	}
	f := dcos.FieldError{Path: "/", Rule: text, Kind: kind}
	if at != nowhere {
		f.Path = fmt.Sprintf("/documents/%d%s", at.document, at.pointer)
	}
	r.problems = append(r.problems, f)
}

// report adds the problems that an error names. The paths of its fields begin at a place.
func (r *remarks) report(at place, err error) {
	var fields *dcos.InvalidFields
	if !errors.As(err, &fields) {
		r.refuse(at, problem.Of(err).Kind, reason(err))
		return
	}
	for _, f := range fields.Fields {
		r.refuse(at.field(f.Path), f.Kind, f.Rule)
	}
}

// reason returns the text of an error without the name of its kind.
func reason(err error) string {
	text := err.Error()
	for _, kind := range []error{dcos.ErrInvalid, dcos.ErrConflict} {
		text = strings.TrimPrefix(text, kind.Error()+": ")
	}
	return text
}

func (r *remarks) warn(at place, texts ...string) {
	for _, text := range texts {
		switch n := len(r.warnings); {
		case n < maxRemarks:
			r.warnings = append(r.warnings, client.Remark{Document: at.document, Pointer: at.pointer, Text: text})
		case n == maxRemarks:
			r.warnings = append(r.warnings, client.Remark{Document: -1, Text: "further warnings are left out"})
		}
	}
}

// err returns the problems as an error, or nil.
func (r *remarks) err() error {
	if len(r.problems) == 0 {
		return nil
	}
	if r.more > 0 {
		r.problems = append(r.problems, dcos.FieldError{Path: "/", Rule: fmt.Sprintf("%d more problems are left out", r.more)})
	}
	return &dcos.InvalidFields{Fields: r.problems}
}
