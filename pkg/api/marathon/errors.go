package marathon

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// apiError is an error with Marathon's status and message. It wraps the kind of
// error that the rest of dcos uses.
type apiError struct {
	status  int
	message string
	kind    error
}

func (e *apiError) Error() string { return e.message }
func (e *apiError) Unwrap() error { return e.kind }

// errOtherKind is the error for a write to an app's id as a pod, or the other
// way round. As in Marathon, the document is invalid.
func errOtherKind(a *dcos.App) error {
	return &apiError{http.StatusUnprocessableEntity, fmt.Sprintf("'%s' is %s already: apps and pods cannot have the same id, choose another one", a.ID, kindOf(a).withArticle()), dcos.ErrInvalid}
}

func (k kind) errNoVersion(id dcos.AppID, version string) error {
	return &apiError{http.StatusNotFound, fmt.Sprintf("%s '%s' does not exist in version %s", capitalize(string(k)), id, version), dcos.ErrNotFound}
}

// checkRole returns an error if the app's role does not exist.
func checkRole(v state.View, a *dcos.App) error {
	if v.CheckRoleOf(a.ID, a.Role) == nil {
		return nil
	}
	return &apiError{http.StatusUnprocessableEntity, fmt.Sprintf("app %s: role %s does not exist: create it first with `dcos role create %[2]s` or PUT /dcos/v1/roles/%[2]s", a.ID, a.Role), dcos.ErrNotFound}
}

func badRequest(format string, args ...any) error {
	return &apiError{http.StatusBadRequest, fmt.Sprintf(format, args...), dcos.ErrInvalid}
}

// errOldVersion is the error for an update that has an old version and other
// fields. It is unclear whether the client wants to restore that version or to
// change the current one.
func errOldVersion(got, current dcos.Version) error {
	return &dcos.InvalidFields{Fields: []dcos.FieldError{{Path: "/version", Rule: fmt.Sprintf(
		"got %s together with other fields, but the current version is %s: send only the version to restore it, or leave it out to change the current one", got, current)}}}
}

// errPrecondition is the error for an app that does not have the version in
// If-Match.
func errPrecondition(id dcos.AppID) error {
	return &apiError{http.StatusPreconditionFailed, fmt.Sprintf("App '%s' no longer has the version in If-Match: read it again", id), dcos.ErrConflict}
}

// writeError writes an error in Marathon's form: a message, and details for an
// invalid document.
func (s *server) writeError(w http.ResponseWriter, _ *http.Request, err error) {
	s.setHeaders(w) // the error may come from a layer above the handler
	status, code, hint := api.StatusOf(err)
	body := client.MarathonError{Message: err.Error()}
	var (
		own    *apiError
		fields *dcos.InvalidFields
		syntax *app.SyntaxError
		locked state.ErrLocked
	)
	switch {
	case errors.As(err, &own):
		status = own.status
	case errors.As(err, &fields):
		body.Message = "Object is not valid"
		if fields.Parse {
			body.Message = "Invalid JSON"
		}
		body.Details = encoded(api.Fields(fields))
	case errors.As(err, &syntax):
		status, body.Message, body.Details = http.StatusBadRequest, "Invalid JSON", encoded(syntax.Text)
	case errors.As(err, &locked):
		body.Message = fmt.Sprintf("%s %s is locked by one or more deployments. Override with the option '?force=true'. View details at '/v2/deployments/<DEPLOYMENT_ID>'.",
			capitalize(string(cmp.Or(locked.Kind, state.KindApp))), locked.App)
		for _, id := range locked.Deployments {
			body.Deployments = append(body.Deployments, client.DeploymentRef{ID: string(id)})
		}
	case status == http.StatusInternalServerError:
		body.Message = "internal error: " + hint
	}
	api.Headers(w, status)
	w.Header().Set("X-Dcos-Error", code) // the body has no field for it
	api.WriteJSON(w, status, body)
}

func encoded(v any) json.RawMessage {
	b, err := json.Marshal(v)
	if err != nil {
		return nil // impossible for strings and lists of strings
	}
	return b
}
