package cmdline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// streamingMaster is at index 7, and answers a request for its stream with status and frames.
type streamingMaster struct {
	t      *testing.T
	status int
	frames *io.PipeReader
}

func (m streamingMaster) RoundTrip(r *http.Request) (*http.Response, error) {
	res := &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"index":7}`))}
	if r.URL.Query().Get("limit") == "1" {
		return res, nil
	}
	if r.Header.Get("Last-Event-ID") != "7" {
		m.t.Errorf("%s downloads all rows", r.URL)
	}
	if res.StatusCode = m.status; m.status == http.StatusOK {
		res.Body = m.frames
		context.AfterFunc(r.Context(), func() { m.frames.Close() })
	}
	return res, nil
}

func TestAWaitWakesOnTheStreamOrElsePolls(t *testing.T) {
	t.Parallel()
	const work = 40*time.Second + time.Millisecond // less than a stream may be silent
	for name, c := range map[string]struct {
		status, unrelated int
		polls             bool
	}{
		"a stream": {http.StatusOK, 100, false}, "a busy cluster": {http.StatusOK, maxUnrelated, true},
		"no grant": {http.StatusForbidden, 0, true}, "an older master": {http.StatusNotFound, 0, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			frames, send := io.Pipe()
			defer frames.Close()
			api, err := client.New(client.Config{URL: "http://127.0.0.1", HTTP: &http.Client{Transport: streamingMaster{t, c.status, frames}}})
			if err != nil {
				t.Fatal(err)
			}
			change := func(app string, size int) {
				fmt.Fprintf(send, `data: {"op":"upsert","key":%q,"data":%q}`+"\n\n", app, strings.Repeat("x", size))
			}
			var done atomic.Bool
			go func() {
				end := time.After(work)
				if c.status == http.StatusOK {
					change("/other", c.unrelated)
				}
				<-end
				done.Store(true)
				change("/web", 1)
			}()
			f, looks, began := new(WaitOptions).FollowDeployment(&Env{Err: io.Discard}, "/web"), 0, time.Now()
			f.WakeOn(api, "/web")
			err = f.Until(t.Context(), func(context.Context) (bool, error) { looks++; return done.Load(), nil })
			if late := time.Since(began) - work; err != nil || late > pollPause || (late > 0) != c.polls || (looks > 30) != c.polls {
				t.Errorf("%s: %d looks, %s late: %v", name, looks, late, err)
			}
		})
	}
}

func TestAWaitThatEndsEarlyHasTheWordsAndExitCodeOfItsCause(t *testing.T) {
	t.Parallel()
	const never, stopped = 2 * time.Hour, "Stopped waiting for the work; the cluster keeps working on it. To check: dcos why"
	w := &WaitOptions{Timeout: time.Hour}
	for name, c := range map[string]struct {
		follow      func(*Env, string, string) *Follower
		failure     error
		ctrlC, ends time.Duration
		code        int
		words       string
	}{
		"Ctrl-C":                   {w.Follow, nil, time.Second, time.Second, ExitInterrupted, stopped},
		"Ctrl-C for a workload":    {w.FollowWorkload, nil, time.Second, time.Second, ExitTimeout, stopped},
		"timeout":                  {w.Follow, nil, never, time.Hour, ExitTimeout, "Error: the work has not ended in time; the cluster keeps working on it\nWhy: half way\nTry: dcos why"},
		"no master":                {w.Follow, dcos.ErrUnavailable, never, time.Hour, ExitTimeout, "Why: no master answers"},
		"no master for a workload": {w.FollowWorkload, dcos.ErrUnavailable, never, unreachableAfter, ExitUnreachable, "no master answers"},
		"refusal":                  {w.Follow, dcos.ErrDenied, never, 0, ExitDenied, dcos.ErrDenied.Error()},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer time.AfterFunc(c.ctrlC, cancel).Stop()
			var out strings.Builder
			f, began := c.follow(&Env{Err: &out}, "the work", "dcos why"), time.Now()
			f.Say("half way")
			err := f.Until(ctx, func(context.Context) (bool, error) { return false, c.failure })
			code := QuietExit(ExitCode(err))
			if !errors.As(err, &code) {
				PrintError(f.E, err)
			}
			if int(code) != c.code || time.Since(began) != c.ends || !strings.Contains(out.String(), c.words) {
				t.Errorf("%s: exit code %d after %s:\n%s", name, code, time.Since(began), &out)
			}
		})
	}
}
