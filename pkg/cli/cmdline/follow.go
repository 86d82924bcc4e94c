package cmdline

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Follower paces a command that follows something to its end. The zero value is ready.
type Follower struct {
	looks     int
	lostSince time.Time
}

// Pause waits until the next look, and reports whether ctx goes on. Most changes end soon, so
// the first looks are close together.
func (f *Follower) Pause(ctx context.Context) bool {
	f.looks++
	return sleep.For(ctx, backoff.Delay(FirstPoll, SlowestPoll, f.looks/2))
}

// GivesUp takes the error of each look. It reports whether looking again cannot help, or has
// not helped for UnreachableAfter.
func (f *Follower) GivesUp(err error) bool {
	return !Retryable(err) || Elapsed(&f.lostSince, err != nil, time.Now()) > UnreachableAfter
}

// Elapsed returns for how long is has been true without interruption. from
// stores when that began.
func Elapsed(from *time.Time, is bool, now time.Time) time.Duration {
	if !is {
		*from = time.Time{}
		return 0
	}
	if from.IsZero() {
		*from = now
	}
	return now.Sub(*from)
}

// Retryable reports whether polling again may help.
func Retryable(err error) bool {
	return err == nil || IsNotFound(err) || errors.Is(err, dcos.ErrUnavailable) || errors.Is(err, dcos.ErrExhausted)
}

// Progress shows the user how far the work is: one line that is overwritten on
// a terminal, one line per change elsewhere.
type Progress struct {
	E    *Env
	Last string
}

// Say shows a line, unless it is the last one again.
func (p *Progress) Say(format string, args ...any) {
	text := Printable(fmt.Sprintf(format, args...))
	if text == p.Last {
		return
	}
	p.Last = text
	if p.E.TTY {
		fmt.Fprint(p.E.Err, "\r\x1b[K"+Truncate(text, p.E.Width))
		return
	}
	fmt.Fprintln(p.E.Err, text)
}

// End clears the progress line.
func (p *Progress) End() {
	if p.E.TTY && p.Last != "" {
		fmt.Fprint(p.E.Err, "\r\x1b[K")
	}
}
