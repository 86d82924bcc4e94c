package image

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/dcos-go/dcos/pkg/sleep"
)

// Registries that limit requests say how long to wait (Retry-After). A request
// waits for at most maxWait in total. Once that is used up, and for as long as
// the registry asked for, pulls from it fail without another request. The time
// that a registry can ask for is limited.
const (
	maxWait       = time.Minute
	maxRetryAfter = time.Hour
)

// caller identifies a client to a registry that counts requests.
type caller struct {
	host string
	as   Login
}

// refusal is a registry's answer that it accepts no requests for a while.
type refusal struct {
	host  string
	until time.Time // zero if the registry does not say
	words string
}

// Error implements error.
func (r refusal) Error() string {
	if r.until.IsZero() {
		return r.host + " answers 429 Too Many Requests" + r.words
	}
	return fmt.Sprintf("%s accepts no requests until %s%s", r.host, r.until.UTC().Format(time.RFC3339), r.words)
}

// isBusy reports whether a registry has refused a request for the time being.
func isBusy(err error) bool {
	var answer *transport.Error
	return errors.As(err, new(refusal)) || errors.As(err, &answer) && answer.StatusCode == http.StatusTooManyRequests
}

// refusals holds the refusals that have not expired.
type refusals struct {
	mu  sync.Mutex
	all map[caller]refusal // guarded by mu
}

// get returns the refusal for a caller and how long it still applies.
func (f *refusals) get(who caller) (refusal, time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r, ok := f.all[who]
	if !ok {
		return refusal{}, 0
	}
	left := time.Until(r.until)
	if left <= 0 {
		delete(f.all, who)
	}
	return r, left
}

func (f *refusals) add(who caller, r refusal) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for other, r := range f.all {
		if time.Until(r.until) <= 0 {
			delete(f.all, other)
		}
	}
	f.all[who] = r
}

// retryAfter returns how long a registry asks to wait, or 0 if it does not.
func retryAfter(resp *http.Response) time.Duration {
	text := resp.Header.Get("Retry-After")
	if text == "" || resp.StatusCode != http.StatusTooManyRequests && resp.StatusCode != http.StatusServiceUnavailable {
		return 0
	}
	var after time.Duration
	if n, err := strconv.Atoi(text); err == nil {
		after = time.Duration(min(n, int(maxRetryAfter/time.Second))) * time.Second
	} else if at, err := http.ParseTime(text); err == nil {
		after = time.Until(at)
	} else {
		return 0
	}
	return min(max(after, time.Second), maxRetryAfter)
}

// sendPatiently sends a request. It waits while the registry refuses requests,
// unless that takes too long.
func (g *guard) sendPatiently(r *http.Request) (*http.Response, error) {
	who, left := caller{host: r.URL.Host, as: g.as}, maxWait
	if r.Body != nil && r.Body != http.NoBody {
		left = 0 // the body cannot be sent twice
	}
	for {
		if no, wait := g.refused.get(who); wait > 0 {
			if left -= wait; left < 0 || !sleepInTime(r.Context(), wait) {
				return nil, no
			}
		}
		resp, err := g.inner.RoundTrip(r)
		if err != nil {
			return nil, err
		}
		after := retryAfter(resp)
		if after == 0 {
			return resp, nil
		}
		no := refusal{host: r.URL.Host, until: time.Now().Add(after)}
		if answer := (*transport.Error)(nil); errors.As(transport.CheckError(resp), &answer) {
			no.words = words(answer)
		}
		_ = resp.Body.Close()
		g.refused.add(who, no)
	}
}

// sleepInTime waits for d and reports whether it did: it returns false early if ctx
// would end first.
func sleepInTime(ctx context.Context, d time.Duration) bool {
	if end, ok := ctx.Deadline(); ok && time.Until(end) < d {
		return false
	}
	return sleep.For(ctx, d)
}

const maxWords = 300

// words returns a registry's explanation of an error, as the end of a sentence:
// one line of limited length.
func words(answer *transport.Error) string {
	var all []string
	for _, d := range answer.Errors {
		all = append(all, cmp.Or(d.Message, string(d.Code)))
	}
	if len(all) == 0 && answer.StatusCode == http.StatusTooManyRequests { // plain text from a proxy in front of the registry
		plain := *answer
		plain.Request = nil
		all = append(all, plain.Error())
	}
	text := strings.Join(strings.FieldsFunc(strings.Join(all, "; "), func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }), " ")
	if text == "" {
		return ""
	}
	return fmt.Sprintf(": %.*s", maxWords, text)
}
