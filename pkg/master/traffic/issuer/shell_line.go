package issuer

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/outbound/proxy"
	"github.com/dcos-go/dcos/pkg/outbound/trust"
)

// maxAnswers bounds the bytes that one job reads from the CA.
const maxAnswers = 4 << 20

type dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

func noRedirects(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// transportTo returns the way to a CA: through the machine's proxy, and trusting the CA's own
// roots or else the machine's.
func transportTo(ca *dcos.Issuer, dial dialer) http.RoundTripper {
	t := &http.Transport{
		Proxy: http.ProxyFromEnvironment, OnProxyConnectResponse: proxy.Check, DialContext: dial, ForceAttemptHTTP2: true,
		TLSHandshakeTimeout: 15 * time.Second, MaxResponseHeaderBytes: 64 << 10, IdleConnTimeout: 30 * time.Second,
	}
	if len(ca.Root) == 0 {
		return trust.Current(t)
	}
	t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
	t.TLSClientConfig.RootCAs.AppendCertsFromPEM(ca.Root)
	return t
}

// line carries the requests of one job, one at a time. It adds what the library lacks: a limit
// for answers, and Retry-After in refusals.
type line struct {
	to     http.RoundTripper
	read   int
	status int       // of the last answer
	told   dcos.Time // no request leaves before
}

var errTooMuch = errors.New("its answers are too large")

// RoundTrip implements http.RoundTripper.
func (l *line) RoundTrip(r *http.Request) (*http.Response, error) {
	var refusal error
	switch {
	case r.URL.Scheme != "https":
		refusal = errors.New("it names an address without https")
	case l.read > maxAnswers:
		refusal = errTooMuch
	case now() < l.told:
		refusal = errors.New("it has asked for a pause")
	}
	if refusal != nil {
		if r.Body != nil {
			_ = r.Body.Close() // it is in memory
		}
		return nil, refusal
	}
	answer, err := l.to.RoundTrip(r)
	if err != nil {
		l.status = 0
		return nil, err
	}
	if l.status = answer.StatusCode; l.busy() {
		l.told = retryAfter(answer.Header.Get("Retry-After"), now())
	}
	answer.Body = &countedBody{ReadCloser: answer.Body, read: &l.read}
	return answer, nil
}

func (l *line) busy() bool {
	return l.status == http.StatusTooManyRequests || l.status == http.StatusServiceUnavailable
}

// retryAfter returns the time that a header names, or 0.
func retryAfter(header string, now dcos.Time) dcos.Time {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return now.Add(time.Duration(seconds) * time.Second)
	}
	if at, err := http.ParseTime(header); err == nil {
		return max(dcos.TimeOf(at), 0)
	}
	return 0
}

type countedBody struct {
	io.ReadCloser
	read *int
}

// Read implements io.Reader.
func (b *countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if *b.read += n; *b.read > maxAnswers {
		return n, errTooMuch
	}
	return n, err
}

// explain puts the error of a job into words. Of an answer it quotes only a problem document:
// the library's errors contain whole pages, of whatever server the directory names.
func (l *line) explain(err error, late bool) *failure {
	var own *failure
	var unreached *url.Error
	var unknown x509.UnknownAuthorityError
	problem, told := problemIn(err)
	problem.Status = cmp.Or(problem.Status, l.status) // a document may lack it, and the library does not always add it
	down := &failure{kind: dcos.SetbackDown, told: l.told}
	switch {
	case errors.As(err, &own):
		return own
	case told && (problem.Status < http.StatusInternalServerError || problem.Resource != nil):
		return l.refusal(problem)
	case late:
		down.why = fmt.Sprintf("the CA has not finished within %.0f minutes", jobTimeout.Minutes())
	case l.busy():
		down.why, down.everyone = fmt.Sprintf("the CA is busy or out of service (status %d)", l.status), true
	case told:
		down.why = "the CA has a fault (" + tidy(problem.Detail) + ")"
	case errors.As(err, &unknown):
		down.why, down.everyone = "the CA's server has a certificate that the leader does not trust (--root names the root of a private CA)", true
	case errors.As(err, &unreached):
		down.why, down.everyone = "the CA cannot be reached ("+tidy(unreached.Err.Error())+")", true
	case strings.Contains(err.Error(), "no solvers available"):
		return &failure{kind: dcos.SetbackRefused, why: "the CA does not offer to validate the host by HTTP, or a wildcard by DNS"}
	default:
		down.why = fmt.Sprintf("the CA does not answer as ACME requires (the last status was %d)", l.status)
	}
	return down
}

func problemIn(err error) (acme.Problem, bool) {
	var problem acme.Problem
	if ofOrder, ok := errors.AsType[*acme.Problem](err); ok {
		if ofOrder == nil { // the order has failed without a reason
			return problem, false
		}
		return *ofOrder, true
	}
	return problem, errors.As(err, &problem)
}

func (l *line) refusal(p acme.Problem) *failure {
	words := p.Detail
	if len(p.Subproblems) > 0 {
		words += ": " + p.Subproblems[0].Detail
	}
	if words == "" {
		words = strings.TrimPrefix(p.Type, acme.ProblemTypeNamespace)
	}
	f := &failure{kind: dcos.SetbackRefused, why: "the CA refuses", told: l.told}
	switch {
	case p.Type == acme.ProblemTypeRateLimited || p.Status == http.StatusTooManyRequests:
		f.kind, f.why = dcos.SetbackLimited, "the CA limits the rate of orders"
	case p.Type == acme.ProblemTypeAccountDoesNotExist:
		f.kind, f.why, f.accountGone = dcos.SetbackDown, "the CA has forgotten the account", true
	case p.Type == acme.ProblemTypeBadNonce:
		f.kind, f.why = dcos.SetbackDown, "the CA has a fault"
	case p.Resource != nil && p.Type != acme.ProblemTypeCAA:
		f.kind, f.why = dcos.SetbackValidation, "the CA has not found its challenge"
	}
	f.why += " (" + tidy(words) + ")"
	return f
}
