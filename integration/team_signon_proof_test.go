//go:build proof

package integration

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// A sign-on works through each master. Its session and tokens outlast new keys and a new leader,
// who then notices that the provider has removed the user.
func TestTeamSignOnWithThreeMasters(t *testing.T) {
	c, ctx := newCluster(t, 3, 0), t.Context()
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	ok(err)
	own := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.ParseIP(c.net.OutsideIP())}}
	der, err := x509.CreateCertificate(rand.Reader, own, own, public, private)
	ok(err)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	secure := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}
	l, err := tls.Listen("tcp", c.net.OutsideIP()+":0", secure)
	ok(err)
	p := startIdentityProvider(t, l, secure)
	admin, err := c.on(c.masters[0])
	ok(err)
	_, err = admin.SetSecret(ctx, "/sso/client", []byte(p.ClientSecret))
	ok(err)
	settings := client.SignOn{Issuer: p.Issuer(), ClientID: p.ClientID, Secret: "/sso/client", RecheckSeconds: 1}
	mustContain(t, "the refusal without the provider's CA", fmt.Sprint(admin.SetSignOn(ctx, settings)), "unknown authority")
	settings.CA = string(ca)
	ok(admin.SetSignOn(ctx, settings))
	c.mustDcos(t, "user", "group", "create", "devs", "--grant", "/apps=read", "--link", "engineering")

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(append(ca, c.ca...))
	var token client.AccessToken
	for i, h := range c.masters {
		code := signOnCode.FindString(followSignOn(t, &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}, apiURL(h)+client.SignOnPath))
		next, err := c.on(c.masters[(i+1)%3])
		ok(err)
		login, err := next.LoginOnce(ctx, code)
		ok(err)
		token, err = next.As(login).CreateAccessToken(ctx, client.AccessTokenRequest{Name: h.Name(), All: true})
		ok(err)
	}
	operator, err := admin.CreateAccessToken(ctx, client.AccessTokenRequest{Name: "test", All: true})
	ok(err)
	c.token = operator.Token
	leader, err := c.leader(ctx)
	ok(err)
	c.mustDcos(t, "key", "rotate", "--grace", "0")
	ok(leader.Crash())

	c.http = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}} // the CA is new
	defer c.http.CloseIdleConnections()
	var ann *client.Client
	throughout(t, 10*time.Second, "her token works", func() error {
		return c.ask(ctx, func(ctx context.Context, api *client.Client) error {
			ann = api.As(token.Token)
			_, err := ann.Tasks(ctx, client.Query{})
			return err
		})
	})
	limited, cancel := context.WithTimeout(ctx, patient(time.Minute))
	defer cancel()
	r, err := http.NewRequestWithContext(limited, http.MethodGet, ann.URL()+"/dcos/v1/stream?topics=services", http.NoBody)
	ok(err)
	r.Header.Set("Authorization", "Bearer "+token.Token)
	stream, err := c.http.Do(r)
	ok(err)
	defer stream.Body.Close()
	p.forget()
	_, err = io.Copy(io.Discard, stream.Body)
	ok(err)
	var refusal *client.Error
	if _, err := ann.Me(ctx); stream.StatusCode != http.StatusOK || !errors.As(err, &refusal) || refusal.Status != http.StatusUnauthorized {
		t.Errorf("her stream had the status %d; after its end: %v", stream.StatusCode, err)
	}
}
