// Package problem has reasons as values. Code decides by the kind of a reason, and the API passes
// that on to programs. Nothing searches or rewrites the sentences that are made from it.
package problem

import (
	"errors"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// A Reason says why something is not as it should be. The zero value means that all is well.
type Reason struct {
	Kind     string
	Subject  string // the id of what it is about
	What     string // what is wrong
	Evidence string // optional, like Cure
	Cure     string
}

// String returns "WHAT: EVIDENCE; CURE", without the parts that are empty.
func (r Reason) String() string {
	text, mark := r.What, ": "
	for _, part := range []string{r.Evidence, r.Cure} {
		if part != "" {
			text, mark = text+mark+part, "; "
		}
	}
	return text
}

// Invalid returns the reason as an error that wraps dcos.ErrInvalid.
func (r Reason) Invalid() error { return invalidError{r} }

type invalidError struct{ Reason }

func (e invalidError) Error() string { return dcos.ErrInvalid.Error() + ": " + e.String() }
func (invalidError) Unwrap() error   { return dcos.ErrInvalid }

// Of returns the reason that an error carries, or the zero value.
func Of(err error) Reason {
	e, _ := errors.AsType[invalidError](err)
	return e.Reason
}

// Words returns the text of an error for use inside a sentence: without the name of its class,
// such as that of dcos.ErrInvalid.
func Words(err, class error) string { return strings.Replace(err.Error(), class.Error()+": ", "", 1) }
