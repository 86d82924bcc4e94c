package cmdline

import (
	"context"
	"errors"
	"fmt"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Exit codes, one per kind of error.
const (
	ExitOK          = 0
	ExitFailed      = 1
	ExitUsage       = 2
	ExitNotFound    = 3
	ExitDenied      = 4
	ExitConflict    = 5
	ExitTimeout     = 6 // the cluster keeps working on it
	ExitUnreachable = 7
	// 8 is installer.NeedsOperator.
	ExitNoProgram = 127 // as in shells
)

// QuietExit ends a command with an exit code and prints nothing: the command
// has already reported the outcome.
type QuietExit int

// Error implements error. Its text is never printed.
func (q QuietExit) Error() string { return fmt.Sprintf("exit code %d", int(q)) }

// NeedsOperator marks an error that a restart cannot fix. Its exit code tells
// the service manager not to restart the process.
type NeedsOperator struct{ Err error }

// Error returns the message of the wrapped error.
func (s NeedsOperator) Error() string { return s.Err.Error() }

// Unwrap returns the wrapped error.
func (s NeedsOperator) Unwrap() error { return s.Err }

// UsageError is a mistake in the command line itself.
type UsageError struct{ Err error }

// Error returns the message of the wrapped error.
func (u UsageError) Error() string { return u.Err.Error() }

// Unwrap returns the wrapped error.
func (u UsageError) Unwrap() error { return u.Err }

// Usagef returns a UsageError.
func Usagef(format string, args ...any) error { return UsageError{Err: fmt.Errorf(format, args...)} }

// ExitCode returns the exit code for an error, which must not be nil.
func ExitCode(err error) int {
	var usage UsageError
	var stays NeedsOperator
	switch {
	case errors.As(err, &stays):
		return installer.NeedsOperator
	case errors.As(err, &usage), errors.Is(err, config.ErrInvalid):
		return ExitUsage
	case errors.Is(err, dcos.ErrNotFound):
		return ExitNotFound
	case errors.Is(err, dcos.ErrDenied), errors.Is(err, dcos.ErrUnauthenticated):
		return ExitDenied
	case errors.Is(err, dcos.ErrConflict):
		return ExitConflict
	case errors.Is(err, context.DeadlineExceeded):
		return ExitTimeout
	case errors.Is(err, dcos.ErrUnavailable):
		return ExitUnreachable
	}
	return ExitFailed
}
