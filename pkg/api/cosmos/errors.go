package cosmos

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// apiError is an error with Cosmos' type and data.
type apiError struct {
	status  int // 0 means 400
	typ     string
	message string
	data    any
	kind    error // nil means dcos.ErrInvalid
}

func (e *apiError) Error() string { return e.message }

func (e *apiError) Unwrap() error {
	if e.kind == nil {
		return dcos.ErrInvalid
	}
	return e.kind
}

// quote puts untrusted text in brackets and shortens it for a message.
func quote(s string) string {
	if len(s) > 80 {
		s = s[:80] + "..."
	}
	return "[" + s + "]"
}

// typesByStatus are Cosmos' types for errors that only have a status.
var typesByStatus = map[int]string{
	http.StatusUnauthorized:        "Unauthorized",
	http.StatusForbidden:           "Forbidden",
	http.StatusServiceUnavailable:  "ServiceUnavailable",
	http.StatusInternalServerError: "unhandled_exception",
	http.StatusConflict:            "ConcurrentAccess",
}

// apiErrorOf returns any error as an apiError, with the type and data that Cosmos
// has for it.
func apiErrorOf(err error) *apiError {
	if own, ok := errors.AsType[*apiError](err); ok {
		return own
	}
	var (
		missing  *catalog.NotFound
		mismatch *catalog.SchemaMismatch
		fields   *dcos.InvalidFields
	)
	switch {
	case errors.As(err, &missing) && missing.Version != "":
		return &apiError{typ: "VersionNotFound", message: missing.Error(), data: map[string]string{"packageName": missing.Name, "packageVersion": missing.Version}}
	case errors.As(err, &missing):
		return &apiError{typ: "PackageNotFound", message: missing.Error(), data: map[string]string{"packageName": missing.Name}}
	case errors.As(err, &mismatch):
		return &apiError{typ: "JsonSchemaMismatch", message: mismatch.Error(), data: map[string]any{"errors": violations(mismatch.Violations)}}
	case errors.As(err, &fields):
		return &apiError{typ: "MarathonBadResponse", message: "the app of the package is not valid" + strings.TrimPrefix(fields.Error(), dcos.ErrInvalid.Error()), data: map[string]any{"errors": violations(fields.Fields)}}
	}
	status, _, hint := api.StatusOf(err)
	e := &apiError{status: status, typ: typesByStatus[status], message: err.Error()}
	switch {
	case status == http.StatusInternalServerError:
		e.message = "internal error: " + hint
	case status == http.StatusUnprocessableEntity:
		e.status, e.typ = http.StatusBadRequest, "JsonDecodingError"
	case e.typ == "":
		e.typ = "GenericHttpError"
	}
	return e
}

func violations(fields []dcos.FieldError) []map[string]any {
	out := make([]map[string]any, len(fields))
	for i, f := range fields {
		out[i] = map[string]any{"level": "error", "instance": map[string]string{"pointer": f.Path}, "message": f.Rule}
	}
	return out
}

// writeError writes an error in Cosmos' form. Its messages have no percent
// signs, because clients use them as format strings.
func writeError(w http.ResponseWriter, _ *http.Request, err error) {
	e := apiErrorOf(err)
	status := e.status
	if status == 0 {
		status = http.StatusBadRequest
	}
	body := client.CosmosError{Type: e.typ, Message: strings.ReplaceAll(e.message, "%", "percent")}
	if e.data != nil {
		if b, err := json.Marshal(e.data); err == nil {
			body.Data = b
		}
	}
	api.Headers(w, status)
	_, code, _ := api.StatusOf(err)
	w.Header().Set("X-Dcos-Error", code)
	b, marshalErr := json.Marshal(body)
	if marshalErr != nil {
		status, b = http.StatusInternalServerError, []byte(`{"type":"unhandled_exception","message":"internal error"}`)
	}
	w.Header().Set("Content-Type", "application/vnd.dcos.package.error+json;charset=utf-8;version=v1")
	w.WriteHeader(status)
	_, _ = w.Write(append(b, '\n')) // the client may be gone
}
