package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/state"
)

// ErrTooLarge means that the request's body is over its limit.
var ErrTooLarge = errors.New("request body too large")

// ErrSlow means that the request's body did not arrive in time.
var ErrSlow = errors.New("request body came too slowly")

// ErrMethod means that the path exists, but not with this method.
var ErrMethod = errors.New("method not allowed")

// ErrNoRoute means that no route matches the path.
var ErrNoRoute = errors.New("no such route")

// kinds maps each kind of error to its status, code and hint. The first match
// counts.
var kinds = []struct {
	kind   error
	status int
	code   string
	hint   string
}{
	{ErrTooLarge, http.StatusRequestEntityTooLarge, "too_large", "send a smaller document"},
	{ErrSlow, http.StatusRequestTimeout, "too_slow", "send the whole document within a minute"},
	{ErrMethod, http.StatusMethodNotAllowed, "method_not_allowed", "the Allow header names the methods"},
	{ErrNoRoute, http.StatusNotFound, "not_found", "check the path"},
	{input.ErrEncoding, http.StatusBadRequest, "invalid", ""},
	{dcos.ErrUnauthenticated, http.StatusUnauthorized, "unauthenticated", "log in (dcos auth login) and send the token"},
	{dcos.ErrDenied, http.StatusForbidden, "denied", "ask an administrator for the permission named"},
	{dcos.ErrNotFound, http.StatusNotFound, "not_found", ""},
	{dcos.ErrConflict, http.StatusConflict, "conflict", ""},
	{dcos.ErrInvalid, http.StatusUnprocessableEntity, "invalid", ""},
	{state.ErrShare, http.StatusTooManyRequests, "exhausted", ""},
	{dcos.ErrExhausted, http.StatusTooManyRequests, "exhausted", "try again later"},
	{dcos.ErrUnknown, http.StatusServiceUnavailable, "unknown_outcome", "the change may have happened: check before you try again"},
	{dcos.NotLeader{}, http.StatusServiceUnavailable, "no_leader", "try again in a few seconds; if no master leads for longer, see docs/ops/lost-quorum.md"},
	{dcos.ErrUnavailable, http.StatusServiceUnavailable, "unavailable", "try again in a few seconds"},
}

// StatusOf returns the status, code and hint for an error by its kind. An error
// without a kind is a fault of the server: 500.
func StatusOf(err error) (status int, code, hint string) {
	for _, k := range kinds {
		if errors.Is(err, k.kind) {
			return k.status, k.code, k.hint
		}
	}
	return http.StatusInternalServerError, "internal", "see the master's log"
}

// Codes returns the errors of a class of statuses, 4 or 5, each as "404 not_found".
func Codes(class int) []string {
	var out []string
	add := func(err error) {
		if status, code, _ := StatusOf(err); status/100 == class {
			out = append(out, fmt.Sprint(status, " ", code))
		}
	}
	add(nil) // an error without a kind
	for _, k := range kinds {
		add(k.kind)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Headers sets the headers that go with an error's status.
func Headers(w http.ResponseWriter, status int) {
	switch status {
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		w.Header().Set("Retry-After", "2")
	case http.StatusUnauthorized:
		if w.Header().Get("WWW-Authenticate") == "" {
			w.Header().Set("WWW-Authenticate", "acsjwt")
		}
	}
}

// WriteProblem answers with an error as a problem document (RFC 9457), as
// /dcos/v1 and everything outside the dialects do.
func WriteProblem(w http.ResponseWriter, _ *http.Request, err error) {
	p := ProblemOf(err)
	Headers(w, p.Status)
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // fails only if the client is gone
}

// ProblemOf returns the problem document for an error.
func ProblemOf(err error) client.Problem {
	status, code, hint := StatusOf(err)
	p := client.Problem{Type: "about:blank", Title: http.StatusText(status), Status: status, Code: code, Detail: err.Error(), Hint: hint}
	if fields, ok := errors.AsType[*dcos.InvalidFields](err); ok {
		p.Fields = Fields(fields)
	}
	if status == http.StatusInternalServerError {
		p.Detail = "internal error" // the text may hold internals: it goes to the log only
	}
	return p
}

// Fields groups field errors by path, in their order. Each contributes its code,
// if it has one, and its text.
func Fields(e *dcos.InvalidFields) []client.FieldErrors {
	var out []client.FieldErrors
	at := map[string]int{}
	for _, f := range e.Fields {
		i, seen := at[f.Path]
		if !seen {
			i = len(out)
			at[f.Path] = i
			out = append(out, client.FieldErrors{Path: f.Path, Kind: f.Kind})
		} else if out[i].Kind != f.Kind {
			out[i].Kind = ""
		}
		if f.Code != "" {
			out[i].Errors = append(out[i].Errors, f.Code)
		}
		out[i].Errors = append(out[i].Errors, f.Rule)
	}
	return out
}
