package issuer

import (
	"cmp"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// waits are the first and the longest wait after failures of each kind. Let's Encrypt allows
// five failed validations an hour, and pauses accounts that keep failing several times a day.
var waits = map[dcos.SetbackKind]struct{ first, longest time.Duration }{
	dcos.SetbackEdges:      {firstWait, 15 * time.Minute},
	dcos.SetbackName:       {firstWait, recheckName},
	dcos.SetbackValidation: {afterRefusal, longestWait},
	dcos.SetbackRefused:    {afterRefusal, longestWait},
	dcos.SetbackLimited:    {firstWait, longestWait},
	dcos.SetbackDown:       {firstWait, recheckCA},
}

const (
	firstWait    = time.Minute
	recheckName  = 30 * time.Minute
	recheckCA    = time.Hour
	afterRefusal = 15 * time.Minute
	longestWait  = 12 * time.Hour
	// longestTold bounds a Retry-After. The longest limits of public CAs last a week.
	longestTold = 8 * 24 * time.Hour

	// The CA is asked about a name that does not seem to lead to the edges after blindAfter,
	// then at doubling intervals up to blindEvery.
	blindAfter = time.Hour
	blindEvery = 24 * time.Hour

	// settle is how long a new certificate is kept whatever the CA says, unless it is short-lived.
	settle = 6 * time.Hour
	// inquireEvery is how often the CA is asked when to renew, unless it says so itself.
	inquireEvery = 6 * time.Hour
	// firstInquiries is the time over which a new leader spreads its questions.
	firstInquiries = time.Hour
)

// hurry shortens a wait, down to least, so that several attempts fit before a certificate expires.
func hurry(wait, least time.Duration, now, expires dcos.Time) time.Duration {
	if expires <= now {
		return wait
	}
	return max(least, min(wait, expires.Sub(now)/8))
}

// setbackAfter returns a setback after one more failure. expires is 0 without a certificate.
func setbackAfter(old dcos.Setback, f *failure, now, expires dcos.Time) dcos.Setback {
	s := dcos.Setback{Kind: f.kind, Why: f.why, Since: cmp.Or(old.Since, now), Count: 1, Told: min(f.told, now.Add(longestTold))}
	if old.Kind == f.kind {
		s.Count += old.Count
	}
	w := waits[f.kind]
	wait := backoff.Delay(w.first, w.longest, int(s.Count)-1)
	s.Until = max(now.Add(hurry(wait, w.first, now, expires)), s.Told)
	return s
}

// leewayOf returns the worst sighting with which the CA is asked. The leader's view of a name
// may differ from the CA's for good, so no sighting keeps it from asking for ever.
func leewayOf(row *dcos.Certificate, now dcos.Time) sighting {
	gap := min(max(row.Invalid.Sub(row.Setback.Since), blindAfter), blindEvery)
	switch {
	case row.Forced:
		return astray
	case row.Invalid != 0 && now.Sub(row.Invalid) < hurry(gap, blindAfter, now, row.NotAfter):
		return confirmed
	case len(row.Chain) == 0 && (row.Setback.Since == 0 || now.Sub(row.Setback.Since) < blindAfter):
		return unsure
	}
	return astray
}

// spread returns a part of a duration that depends on a certificate alone.
func spread(row *dcos.Certificate, d time.Duration) time.Duration {
	return time.Duration(xxhash.Sum64(row.Chain) % uint64(max(d, 1)))
}

// twoThirds is when a certificate is renewed unless its CA names a window.
func twoThirds(row *dcos.Certificate) dcos.Time { return row.NotAfter.Add(-lifetime(row) / 3) }

// renewalOf returns when to renew an ordered certificate. Whatever the window is, time remains
// for more attempts, and orders do not follow each other at once.
func renewalOf(row *dcos.Certificate, w window) dcos.Time {
	at := twoThirds(row)
	if w.start != 0 {
		at = min(w.start.Add(spread(row, w.end.Sub(w.start))), row.NotAfter.Add(-lifetime(row)/10))
	}
	return max(at, row.Obtained.Add(max(min(settle, row.NotAfter.Sub(row.Obtained)/3), 5*time.Second)))
}

func (t *turn) nextInquiry(row *dcos.Certificate) dcos.Time {
	if t.inquiries[row.Name] == 0 {
		t.inquiries[row.Name] = t.now.Add(spread(row, firstInquiries))
	}
	return t.inquiries[row.Name]
}

// inquiryAfter returns when to ask again after an outcome.
func inquiryAfter(row *dcos.Certificate, o *outcome) dcos.Time {
	at := cmp.Or(o.window.askAgain, o.at.Add(inquireEvery))
	if o.failure != nil {
		at = max(at, o.failure.told)
	}
	return min(max(at, o.at.Add(time.Minute)), o.at.Add(24*time.Hour)).Add(spread(row, time.Minute))
}
