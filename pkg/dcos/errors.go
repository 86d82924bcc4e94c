package dcos

import (
	"errors"
	"fmt"
)

// The kinds of error. Every error that a user can see wraps exactly one of
// them. The API maps them to status codes, the command line to exit codes.
var (
	// ErrInvalid means that the request can never succeed as it is.
	ErrInvalid = errors.New("invalid")
	// ErrNotFound means that the named thing does not exist.
	ErrNotFound = errors.New("not found")
	// ErrConflict means that the request conflicts with the current state.
	ErrConflict = errors.New("conflict")
	// ErrDenied means that the caller is known but lacks the permission.
	ErrDenied = errors.New("denied")
	// ErrUnauthenticated means that the caller is not known.
	ErrUnauthenticated = errors.New("not authenticated")
	// ErrUnavailable means that nothing changed and that a later attempt may
	// succeed.
	ErrUnavailable = errors.New("unavailable")
	// ErrExhausted means that a limit is reached.
	ErrExhausted = errors.New("exhausted")
	// ErrUnknown means that the request may or may not have taken effect. The
	// caller must find out before it tries again.
	ErrUnknown = errors.New("outcome unknown")
	// ErrReset means that the requested changes are no longer kept. The caller
	// must read the whole state.
	ErrReset = errors.New("history no longer kept, read the state again")
)

// NotLeader is the error of a master that does not lead. It wraps
// ErrUnavailable.
type NotLeader struct {
	Leader MasterID // 0 if no leader is known
}

// Error names the leader, if it is known.
func (e NotLeader) Error() string {
	if e.Leader == 0 {
		return "unavailable: no master leads at the moment, try again in a few seconds"
	}
	return fmt.Sprintf("unavailable: this master does not lead, ask master %x", uint64(e.Leader))
}

// Unwrap returns ErrUnavailable.
func (e NotLeader) Unwrap() error { return ErrUnavailable }

// FieldError describes what is wrong with one field of a request.
type FieldError struct {
	Path string // like "/upgradeStrategy/minimumHealthCapacity" or "/constraints(0)"
	Rule string // the message for users
	Code string // Marathon's code, like "error.path.missing"; "" if it has none
	Kind string // that of its reason, for programs; "" if it has none
}

// InvalidFields is an error that names the invalid fields of a request. It
// wraps ErrInvalid.
type InvalidFields struct {
	Parse  bool // the document violates its schema, such as the type of a field
	Fields []FieldError
}

// Error lists all fields.
func (e *InvalidFields) Error() string {
	s := ErrInvalid.Error()
	for i, f := range e.Fields {
		sep := "; "
		if i == 0 {
			sep = ": "
		}
		s += sep + f.Path + ": " + f.Rule
	}
	return s
}

// Unwrap returns ErrInvalid.
func (e *InvalidFields) Unwrap() error { return ErrInvalid }

// RepairCommand repairs one master while a majority of the masters runs.
const RepairCommand = "systemctl stop dcos; dcos master wipe --yes && systemctl start dcos"
