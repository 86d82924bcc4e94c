package alert

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/smtp"
	"net/textproto"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/outbound/trust"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	sendTimeout = 10 * time.Second
	// mailTimeout is longer, because servers delay their answers on purpose.
	mailTimeout = 25 * time.Second
	maxAnswers  = 256 << 10 // of a mail server, with its certificates
)

// A refusal is an error in our own words, which may be shown.
type refusal string

// Error implements error.
func (r refusal) Error() string { return string(r) }

// send makes one attempt. Its error may be shown.
func (s *Sender) send(ctx context.Context, v state.View, to *dcos.Receiver, alerts []dcos.Alert, mailed map[string]uint64) error {
	limit := sendTimeout
	if to.Kind == dcos.ReceiverMail {
		limit = mailTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	cluster, _ := v.Cluster() // it has a receiver
	err := s.deliver(ctx, &message{cluster: cluster, to: to, alerts: alerts, now: clock(), mailed: mailed})

	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.counts[to.Name]
	switch {
	case err == nil:
		n.Sent++
	case errors.As(err, new(partly)):
		n.Failed++
	case ctx.Err() != nil:
		n.Failed, err = n.Failed+1, fmt.Errorf("it has not answered within %.0f seconds", limit.Seconds())
	default:
		n.Failed, err = n.Failed+1, refusal(line(explain(err), maxLine))
	}
	s.counts[to.Name] = n
	return err
}

// explain puts an error into words. Those of the libraries quote URLs and answers.
func explain(err error) string {
	var own refusal
	var name *net.DNSError
	var op *net.OpError
	var cert *tls.CertificateVerificationError
	switch {
	case errors.As(err, &own):
		return string(own)
	case errors.As(err, &name):
		return "the master cannot resolve the name " + name.Name
	case errors.As(err, &cert):
		return "the master does not trust its certificate (" + cert.Err.Error() + ")"
	case errors.As(err, &op):
		return "the connection fails (" + op.Err.Error() + ")"
	}
	return "it hangs up, or speaks another protocol: check its port, and whether it uses TLS"
}

func (s *Sender) deliver(ctx context.Context, m *message) error {
	var to address
	if plain, err := s.c.Open(m.to.Sealed); err != nil || json.Unmarshal(plain, &to) != nil {
		return refusal("its address was sealed with other keys than this cluster's")
	}
	switch {
	case to.Mail != nil:
		return s.mail(ctx, to.Mail, m)
	case m.to.Kind == dcos.ReceiverSlack:
		return s.call(ctx, to.URL, m.slack())
	case m.to.Kind == dcos.ReceiverAlertmanager:
		return s.call(ctx, to.URL, m.alertmanager())
	}
	return s.call(ctx, to.URL, nil)
}

// call posts a document, or makes a GET without one.
func (s *Sender) call(ctx context.Context, url string, document any) (err error) {
	method, body := http.MethodGet, []byte(nil)
	if document != nil {
		method = http.MethodPost
		if body, err = json.Marshal(document); err != nil {
			return err
		}
	}
	r, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if r.Close = true; document != nil { // calls are rare, and an idle connection may be dead
		r.Header.Set("Content-Type", "application/json")
	}
	answer, err := s.web.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode/100 != 2 {
		return refusal(fmt.Sprintf("it answers with status %d %s", answer.StatusCode, http.StatusText(answer.StatusCode)))
	}
	return nil
}

type limitedConn struct {
	net.Conn
	from io.Reader
}

// Read implements io.Reader.
func (c limitedConn) Read(p []byte) (int, error) { return c.from.Read(p) }

func (s *Sender) mail(ctx context.Context, way *client.Mail, m *message) error {
	raw, err := s.dialer.DialContext(ctx, "tcp", way.Server)
	if err != nil {
		return err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	c, err := greet(limitedConn{raw, io.LimitReader(raw, maxAnswers)}, way)
	if err != nil {
		return refused("the connection", err)
	}
	if err := c.Mail(way.From); err != nil {
		return refused("the sender "+way.From, err)
	}
	return submit(c, way, m)
}

// submit sends a mail to the recipients that lack it. One whom the server refuses, for now or
// for good, does not keep it from the others.
func submit(c *smtp.Client, way *client.Mail, m *message) error {
	var accepted []string
	var forNow, forGood error
	id := m.id()
	has := func(to string) bool { return m.mailed[to] == id }
	for _, to := range slices.DeleteFunc(slices.Clone(way.To), has) {
		var answer *textproto.Error
		switch err := c.Rcpt(to); {
		case err == nil:
			accepted = append(accepted, to)
		case errors.As(err, &answer) && answer.Code/100 == 5:
			forGood = refused("the recipient "+to, err)
		default:
			forNow = refused("the recipient "+to, err)
		}
	}
	if len(accepted) > 0 {
		w, err := c.Data()
		if err == nil {
			_, err = io.WriteString(w, m.mail(way))
			err = errors.Join(err, w.Close())
		}
		if err != nil {
			return refused("the message", err)
		}
	}
	for _, to := range accepted {
		m.mailed[to] = id
	}
	_ = c.Text.PrintfLine("QUIT") // waiting for the answer would delay the record
	if forNow == nil && forGood != nil && slices.ContainsFunc(way.To, has) {
		return partly{refusal(explain(forGood) + ", and has accepted others")}
	}
	return cmp.Or(forNow, forGood)
}

// partly is the error of a mail that some recipients will never get. It is not sent again.
type partly struct{ refusal }

// greet returns a session that is encrypted and logged in as asked.
func greet(conn net.Conn, way *client.Mail) (*smtp.Client, error) {
	host, _, _ := net.SplitHostPort(way.Server) // it has been dialled
	secure := func() *tls.Config {
		return &tls.Config{ServerName: host, RootCAs: trust.Roots(), MinVersion: tls.VersionTLS12}
	}
	if way.TLS == tlsImplicit {
		conn = tls.Client(conn, secure())
	}
	c, err := smtp.NewClient(conn, host)
	if err != nil {
		return nil, err
	}
	if err := c.Hello(domainOf(way.From)); err != nil {
		return nil, err
	}
	if way.TLS == tlsStart {
		if ok, _ := c.Extension("STARTTLS"); !ok {
			return nil, refusal("the mail server offers no STARTTLS (--tls none sends without encryption)")
		}
		if err := c.StartTLS(secure()); err != nil {
			return nil, err
		}
	}
	if way.User == "" {
		return c, nil
	}
	login := smtp.PlainAuth("", way.User, way.Password, host)
	if _, offered := c.Extension("AUTH"); !slices.Contains(strings.Fields(offered), "PLAIN") {
		login = &loginAuth{way.User, way.Password}
	}
	return c, refused("the login", c.Auth(login))
}

// refused names what a mail server has refused. It leaves other errors, and nil, as they are.
func refused(what string, err error) error {
	if answer, ok := errors.AsType[*textproto.Error](err); ok {
		return refusal(fmt.Sprintf("the mail server refuses %s with code %d", what, answer.Code))
	}
	return err
}

// loginAuth holds the answers of the mechanism LOGIN, for servers without PLAIN.
type loginAuth []string

// Start implements smtp.Auth.
func (*loginAuth) Start(*smtp.ServerInfo) (string, []byte, error) { return "LOGIN", nil, nil }

// Next implements smtp.Auth.
func (a *loginAuth) Next(_ []byte, more bool) (answer []byte, err error) {
	switch {
	case more && len(*a) == 0:
		err = refusal("the mail server asks for more than a user and a password")
	case more:
		answer, *a = []byte((*a)[0]), (*a)[1:]
	}
	return answer, err
}
