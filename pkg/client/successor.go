package client

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Successor is a CA that a rotation has brought, with the signature of the CA before it.
type Successor struct {
	Certificate []byte `json:"certificate"` // DER
	Signature   []byte `json:"signature"`
}

// following sends requests, and comes to trust the CA that a trusted one names as its successor.
type following struct {
	now     atomic.Pointer[trust]
	rotated func(ca []byte) // may be nil
}

type trust struct {
	ca        []byte // PEM; nil for the system's, which are not followed
	transport *http.Transport
}

// RoundTrip implements http.RoundTripper.
func (f *following) RoundTrip(r *http.Request) (*http.Response, error) {
	had := f.now.Load()
	res, err := had.transport.RoundTrip(r)
	if err == nil || had.ca == nil || !errors.As(err, new(x509.UnknownAuthorityError)) {
		return res, err
	}
	newest := successorOf(had.ca, had.fetchSuccessors(r.Context(), r.URL.Host))
	if newest == nil {
		return nil, err
	}
	// The old CA stays for this client's life: masters do not change at the same instant.
	next := &trust{ca: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: newest.Raw}), transport: had.transport.Clone()}
	conf := next.transport.TLSClientConfig
	conf.RootCAs = conf.RootCAs.Clone()
	conf.RootCAs.AddCert(newest)
	if f.now.CompareAndSwap(had, next) && f.rotated != nil {
		f.rotated(next.ca)
	}
	had.transport.CloseIdleConnections()
	again := r.Clone(r.Context()) // the handshake has failed, so nothing was sent
	if r.GetBody != nil {
		if again.Body, err = r.GetBody(); err != nil {
			return nil, err
		}
	} else if r.Body != nil && r.Body != http.NoBody {
		return nil, err
	}
	return f.now.Load().transport.RoundTrip(again)
}

// fetchSuccessors returns what a server that is not trusted claims, nil after any error.
func (t *trust) fetchSuccessors(ctx context.Context, host string) []byte {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+host+"/dcos/v1/keys/successors", http.NoBody)
	if err != nil {
		return nil
	}
	unverified := t.transport.Clone()
	unverified.TLSClientConfig.InsecureSkipVerify, unverified.DisableKeepAlives = true, true //nolint:gosec // the request has no login, and the answer is signed
	res, err := unverified.RoundTrip(r)
	if err != nil {
		return nil
	}
	defer res.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(res.Body, 64<<10)) // a part is no valid answer
	return text
}

// successorOf returns the last CA of an answer to which signatures lead from a trusted one, or nil.
func successorOf(ca, answer []byte) (newest *x509.Certificate) {
	var all []Successor
	if json.Unmarshal(answer, &all) != nil {
		return nil
	}
	var trusted []*x509.Certificate
	for block, rest := pem.Decode(ca); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && c.IsCA {
			trusted = append(trusted, c)
		}
	}
	for _, s := range all {
		named := func(by *x509.Certificate) bool {
			return by.CheckSignature(x509.ECDSAWithSHA256, append([]byte(dcos.SuccessorPrefix), s.Certificate...), s.Signature) == nil
		}
		if c, err := x509.ParseCertificate(s.Certificate); err == nil && slices.ContainsFunc(trusted, named) {
			newest, trusted = c, []*x509.Certificate{c}
		}
	}
	return newest
}
