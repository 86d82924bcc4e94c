package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// How long a request waits for the replicated state, unless the client gives up
// first.
const (
	readPatience  = 15 * time.Second
	writePatience = 30 * time.Second
)

// State gives the dialects access to the replicated state.
type State struct {
	Proposer state.Proposer
	Feed     state.Feed
	// Past returns the state as it was at an earlier time; nil if no history is
	// kept.
	Past func(ctx context.Context, at dcos.Time) (state.View, error)
	// Now is the clock; nil means time.Now.
	Now func() time.Time
	// HostPaths are the host paths that apps may mount.
	HostPaths []string
	// Privileges are those that chosen apps may ask for.
	Privileges dcos.Privileges
	// CanRun returns an error for a definition that this cluster cannot run, whatever node
	// joins. It may be nil.
	CanRun func(state.View, *dcos.App) error
}

// Time returns the present time.
func (s State) Time() dcos.Time {
	if s.Now == nil {
		return dcos.TimeOf(time.Now())
	}
	return dcos.TimeOf(s.Now())
}

// View returns the state for a read: by default the newest, linearizable; with
// ?stale the one that this master has, with its age in the header X-Dcos-Age; with
// ?t= the one at that time, with the time of its last change in X-Dcos-Time. The
// header X-Dcos-Index holds its index.
func (s State) View(w http.ResponseWriter, r *http.Request) (state.View, error) {
	if AsksForPast(r) {
		return s.past(w, r)
	}
	stale, err := Flag(r.URL.Query(), "stale", false)
	if err != nil {
		return state.View{}, err
	}
	v := s.Feed.View()
	if stale {
		w.Header().Set("X-Dcos-Stale", "true")
		w.Header().Set("X-Dcos-Age", s.Time().Sub(v.Time()).String())
	} else if v, err = newest(r, s.Feed); err != nil {
		return v, err
	}
	w.Header().Set("X-Dcos-Index", strconv.FormatUint(uint64(v.Index()), 10))
	return Cut(r.Context(), v), nil
}

// newest returns the whole of the newest state. It checks the token of a read again: a master
// that was behind may only now have learned that it is revoked.
func newest(r *http.Request, feed state.Feed) (state.View, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readPatience)
	defer cancel()
	v, err := feed.Read(ctx)
	if err != nil {
		return v, fmt.Errorf("read the state: %w", kindOf(err, dcos.ErrUnavailable))
	}
	if recheck, ok := ctx.Value(recheckKey).(func() error); ok {
		if err := recheck(); err != nil {
			return state.View{}, err
		}
	}
	return v, nil
}

// AsksForPast reports whether a request is about an earlier time.
func AsksForPast(r *http.Request) bool { return r.URL.Query().Has("t") }

func (s State) past(w http.ResponseWriter, r *http.Request) (state.View, error) {
	at, err := ParseMoment(r.URL.Query().Get("t"), s.Time())
	if err != nil {
		return state.View{}, err
	}
	if s.Past == nil {
		return state.View{}, fmt.Errorf("%w: this master keeps no history: set history_mb in its configuration", dcos.ErrNotFound)
	}
	ctx, cancel := context.WithTimeout(r.Context(), readPatience)
	defer cancel()
	v, err := s.Past(ctx, at)
	if err != nil {
		return v, fmt.Errorf("read the past: %w", kindOf(err, dcos.ErrUnavailable))
	}
	w.Header().Set("X-Dcos-Index", strconv.FormatUint(uint64(v.Index()), 10))
	w.Header().Set("X-Dcos-Time", v.Time().String())
	return Cut(r.Context(), v), nil
}

// ParseMoment parses an ISO 8601 time with an offset, or a time ago such as -10m,
// -36h or -7d.
func ParseMoment(text string, now dcos.Time) (dcos.Time, error) {
	if ago, ok := strings.CutPrefix(text, "-"); ok {
		factor := int64(1)
		if days, ok := strings.CutSuffix(ago, "d"); ok {
			ago, factor = days+"h", 24
		}
		d, err := time.ParseDuration(ago)
		if err != nil || d < 0 || d > 100*365*24*time.Hour/time.Duration(factor) {
			return 0, fmt.Errorf("%w: %.40q is not a time ago, expected one like -10m, -36h or -7d", dcos.ErrInvalid, text)
		}
		return now.Add(time.Duration(-d.Nanoseconds() * factor)), nil
	}
	at, err := dcos.ParseTime(strings.ReplaceAll(text, " ", "+")) // a plus sign in a query stands for a space
	if err != nil {
		return 0, fmt.Errorf("%w: %.40q is not a time, expected one like 2026-01-31T12:00:00Z, or -10m for ten minutes ago", dcos.ErrInvalid, text)
	}
	return at, nil
}

// Checked returns a state in which a write passes check, or the error of check. It
// tries this master's own state first; if the write passes there, Apply checks it
// again. If not, only a linearizable read may refuse it: a master that has lost the
// lead without knowing may hold an old state.
func (s State) Checked(r *http.Request, check func(state.View) error) (state.View, error) {
	v := s.Local(r)
	err := check(v)
	if err == nil || !errors.Is(err, dcos.ErrNotFound) && !errors.Is(err, dcos.ErrConflict) {
		return v, err
	}
	if v, err = newest(r, s.Feed); err != nil {
		return v, err
	}
	v = Cut(r.Context(), v)
	return v, check(v)
}

// maxDecisions bounds how often Decide decides again.
const maxDecisions = 5

// Decide proposes what decide returns for the present state, and decides again if
// the state has changed in the meantime. It proposes nothing if decide returns nil.
func (s State) Decide(r *http.Request, decide func(state.View) (state.Command, error)) (state.Result, error) {
	for try := 1; ; try++ {
		var cmd state.Command
		_, err := s.Checked(r, func(v state.View) (err error) {
			cmd, err = decide(v)
			return err
		})
		if err != nil || cmd == nil {
			return state.Result{}, err
		}
		res, err := s.Propose(r, cmd)
		if !errors.Is(err, dcos.ErrConflict) || try == maxDecisions {
			return res, err
		}
	}
}

// Propose applies commands as the request's principal. It returns the error of the
// proposal or of the first command that failed. It refuses a dry run, which its
// handler should have answered.
func (s State) Propose(r *http.Request, cmds ...state.Command) (state.Result, error) {
	if err := refuseDryRun(r); err != nil {
		return state.Result{}, err
	}
	if AsksForPast(r) {
		return state.Result{}, fmt.Errorf("%w: t: a write cannot change the past", dcos.ErrInvalid)
	}
	if err := s.Admit(r, s.Feed.View(), cmds...); err != nil {
		return state.Result{}, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), writePatience)
	defer cancel()
	res, err := s.Proposer.Propose(ctx, state.Origin{Principal: PrincipalOf(r.Context()).ID}, cmds...)
	if err != nil {
		return res, kindOf(err, dcos.ErrUnknown)
	}
	return res, NameRival(r, res.Err())
}

// kindOf wraps the error of an ended context in kind.
func kindOf(err, kind error) error {
	if errors.Is(err, dcos.ErrUnavailable) || errors.Is(err, dcos.ErrUnknown) {
		return err
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return fmt.Errorf("%w: %w", kind, err)
	}
	return err
}

// Flag parses a boolean parameter of a query. It returns unset if the parameter is
// missing, and true if it has no value.
func Flag(q url.Values, name string, unset bool) (bool, error) {
	if !q.Has(name) {
		return unset, nil
	}
	text := q.Get(name)
	if text == "" {
		return true, nil
	}
	b, err := strconv.ParseBool(text)
	if err != nil {
		return false, fmt.Errorf("%w: %s=%.40s, expected true or false", dcos.ErrInvalid, name, text)
	}
	return b, nil
}
