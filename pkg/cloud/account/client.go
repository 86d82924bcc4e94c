// Package account has what the providers for clouds share: the way to a cloud's API, the reader
// of a stored login, and the quoting of a cloud's words. It knows no vendor.
package account

import (
	"crypto/tls"
	"encoding/base64"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/dcos-go/dcos/pkg/outbound/proxy"
	"github.com/dcos-go/dcos/pkg/outbound/trust"
)

const (
	maxAnswer = 64 << 20 // bytes
	maxQuote  = 300      // characters
	longWord  = 16       // bytes
)

// Client returns a client for a cloud's API. It uses the machine's proxy, trusts the machine's
// authorities and those in ca, follows no redirects and limits the size of answers. Only a
// request's context limits its time.
func Client(ca string) (*http.Client, error) {
	base := &http.Transport{
		Proxy: http.ProxyFromEnvironment, OnProxyConnectResponse: proxy.Check,
		DialContext:         (&net.Dialer{Timeout: 10 * time.Second}).DialContext,
		TLSHandshakeTimeout: 15 * time.Second, MaxResponseHeaderBytes: 256 << 10,
		MaxIdleConnsPerHost: 8, IdleConnTimeout: 4 * time.Second, // before a server closes it under a request
	}
	to := trust.Current(base)
	if ca != "" {
		roots := trust.Roots()
		if !roots.AppendCertsFromPEM([]byte(ca)) {
			return nil, errors.New("the pool's ca has no certificate: give one in PEM, which starts with -----BEGIN CERTIFICATE-----")
		}
		base.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
		to = base
	}
	return &http.Client{
		Transport:     limited{to},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

type limited struct{ to http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (l limited) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := l.to.RoundTrip(r)
	if err == nil {
		noteRetryAfter(r.Context(), answer)
		answer.Body = http.MaxBytesReader(nil, answer.Body, maxAnswer)
	}
	return answer, err
}

// Unsent returns the cause if a request has failed before any of it was sent, and otherwise nil.
func Unsent(err error) error {
	if op := (*net.OpError)(nil); errors.As(err, &op) && (op.Op == "dial" || op.Op == proxy.Op) {
		return op
	}
	if untrusted := (*tls.CertificateVerificationError)(nil); errors.As(err, &untrusted) {
		return untrusted
	}
	return nil
}

// Quote makes one short, printable line of a cloud's words. It hides the secrets, also in base64,
// and their long words, since an answer may repeat a part of a request.
func Quote(text string, secrets ...string) string {
	var hide []string
	for _, s := range secrets {
		if strings.TrimSpace(s) == "" {
			continue
		}
		hide = append(hide, strings.TrimSpace(s), base64.StdEncoding.EncodeToString([]byte(s)))
		for part := range strings.FieldsFuncSeq(s, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`"'\=:,`, r) }) {
			if len(part) >= longWord {
				hide = append(hide, part)
			}
		}
	}
	slices.SortFunc(hide, func(a, b string) int { return len(b) - len(a) })
	for _, s := range hide {
		text = strings.ReplaceAll(text, s, "(secret)")
	}
	words := strings.FieldsFunc(strings.ToValidUTF8(text, " "), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	line := []rune(strings.TrimSuffix(strings.Join(words, " "), "."))
	if len(line) > maxQuote {
		return string(line[:maxQuote]) + "..."
	}
	return string(line)
}
