package cmdline

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/outbound/proxy"
)

// Explanation is an error in three parts for the user: what went wrong, why,
// and what to do next. why and next may be empty.
type Explanation struct {
	What, Why, Next string
	Err             error
}

// Error returns what went wrong.
func (t Explanation) Error() string { return t.What }

// Unwrap returns the cause, which holds the kind of error.
func (t Explanation) Unwrap() error { return t.Err }

// Explain splits an error into what went wrong, why, and what to do next.
func Explain(err error) Explanation {
	if t, ok := errors.AsType[Explanation](err); ok {
		return t
	}
	refusal := &client.Error{}
	var cert *tls.CertificateVerificationError
	var op *net.OpError
	switch {
	case errors.As(err, &cert):
		return Explanation{"the certificate of the cluster is not trusted", cert.Err.Error(), "set up the cluster again to check its CA certificate: dcos cluster setup URL", err}
	case errors.As(err, &refusal):
		return refusedBy(err, refusal)
	case errors.As(err, &op) && op.Op == proxy.Op:
		return Explanation{"the cluster cannot be reached through the proxy", op.Err.Error(), "without the proxy: set NO_PROXY to the addresses of the masters", err}
	case errors.As(err, &op) && op.Op == "dial":
		return Explanation{"the cluster cannot be reached", op.Error(), "is it running? `dcos cluster list` shows its address, `dcos cluster setup https://ADDRESS` connects to another master, `dcos dev` starts a cluster on this machine", err}
	case errors.Is(err, context.DeadlineExceeded):
		return Explanation{strings.TrimSpace(err.Error()), "", "the cluster keeps working on it; check again later, or wait longer with --timeout", err}
	}
	return Explanation{What: strings.TrimSpace(err.Error()), Err: err}
}

// refusedBy explains a refusal by the server, with one line per field.
func refusedBy(err error, e *client.Error) Explanation {
	out := Explanation{What: e.Message, Next: e.Hint, Err: err}
	var why []string
	for _, f := range e.Fields {
		why = append(why, f.Path+": "+strings.Join(f.Words(), ", "))
	}
	if len(e.Deployments) > 0 {
		why = append(why, "blocked by deployment "+strings.Join(e.Deployments, ", "))
		if out.Next == "" {
			out.Next = "wait until it has finished: dcos marathon deployment list"
		}
	}
	out.Why = strings.Join(why, "\n     ")
	if len(e.Fields) > 0 { // Cosmos lists the fields in its message too
		out.What, _, _ = strings.Cut(out.What, ": "+e.Fields[0].Path+": ")
	}
	if len(e.Fields) > 0 && out.What == "Invalid JSON" { // Marathon's message for a field of the wrong type
		out.What = "the definition is not valid"
	}
	switch {
	case errors.Is(err, dcos.ErrUnauthenticated):
		out.Next = "log in: dcos auth login"
	case e.Code == "no_leader":
		out.Next = "again in a few seconds; `dcos cluster status` shows which masters answer; if a majority of them is lost, see docs/ops/lost-quorum.md (dcos master recover)"
	}
	return out
}

// PrintError writes what has failed, why, and what to try.
func PrintError(e *Env, err error) {
	t := Explain(err)
	fmt.Fprintf(e.Err, "Error: %s\n", Printable(t.What))
	if t.Why != "" {
		fmt.Fprintf(e.Err, "Why: %s\n", Printable(t.Why))
	}
	if t.Next != "" {
		fmt.Fprintf(e.Err, "Try: %s\n", Printable(t.Next))
	}
	if _, ok := errors.AsType[UsageError](err); ok {
		fmt.Fprintln(e.Err, "Run the command with --help to see its usage.")
	}
}

// ExplainFlag replaces the parser's message for a flag's value by what the flag
// expects.
func ExplainFlag(err error) error {
	var invalid *pflag.InvalidValueError
	if !errors.As(err, &invalid) {
		return err
	}
	var expected string
	switch invalid.GetFlag().Value.Type() {
	case "int":
		expected = "a whole number"
		if _, err := strconv.ParseInt(invalid.GetValue(), 0, 0); errors.Is(err, strconv.ErrRange) {
			expected = "a whole number of at most 18 digits"
		}
	case "duration":
		expected = "a duration such as 3s"
	case "bool":
		expected = "true or false"
	default:
		return err
	}
	return fmt.Errorf("--%s %.100q: expected %s", invalid.GetFlag().Name, invalid.GetValue(), expected)
}

// ExplainExclusive rewords cobra's error for flags that exclude each other, which has no
// type. It is not a UsageError, because released versions exit with 1 for it.
func ExplainExclusive(err error) error {
	_, rest, _ := strings.Cut(err.Error(), "] are set none of the others can be; [")
	names, ok := strings.CutSuffix(rest, "] were all set")
	if !ok {
		return err
	}
	return fmt.Errorf("--%s cannot be used together", strings.ReplaceAll(names, " ", " and --"))
}

// Printable replaces control characters, so that text from others cannot
// control the terminal.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' && r != '\n' || r == 0x7f || r >= 0x80 && r < 0xa0 {
			return '\ufffd'
		}
		return r
	}, s)
}

// WasInterrupted reports whether the user interrupted the command. There is
// nothing to print then.
func WasInterrupted(ctx context.Context, err error) bool {
	return ctx.Err() != nil && errors.Is(err, context.Canceled)
}

// ExitInterrupted is the exit code that shells use for an interrupted command.
const ExitInterrupted = 130

// FileError makes an error a usage error if the file that the user named does
// not exist or cannot be read.
func FileError(err error) error {
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrPermission) {
		return UsageError{Err: err}
	}
	return err
}

// Conflict returns an error of the kind dcos.ErrConflict.
func Conflict(what string) error {
	return fmt.Errorf("%s: %w", what, dcos.ErrConflict)
}

// NotFound returns an error of the kind dcos.ErrNotFound that tells what to do
// next.
func NotFound(what, next string) error {
	return Explanation{What: what, Next: next, Err: fmt.Errorf("%s: %w", what, dcos.ErrNotFound)}
}

// IsNotFound reports whether something does not exist, as opposed to being
// unreachable.
func IsNotFound(err error) bool { return errors.Is(err, dcos.ErrNotFound) }
