package auth

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// rotating returns first keys, and a function for what they are at a step of their rotation.
func rotating(t testing.TB) (*ClusterKeys, func(step dcos.KeyStep, grace bool) *ClusterKeys) {
	check := func(s *ClusterKeys, err error) *ClusterKeys {
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	old, next := freshClusterKeys(t), check(ClusterSecret{made: time.Now(), cluster: "c1"}.ClusterKeys())
	return old, func(step dcos.KeyStep, grace bool) *ClusterKeys {
		return check(check(old.WithOffer(next)).Follow(dcos.Rotation{Serial: 1, Generation: 1, CA: Fingerprint(next.CA.cert), Step: step, OldClients: grace}))
	}
}

func TestARetiredCALosesItsConnectionsEvenWithTheBridge(t *testing.T) {
	t.Parallel()
	_, at := rotating(t)
	issue := func(step dcos.KeyStep) *link.Credentials {
		c, err := at(step, true).Issue(dcos.MasterIdentity("c1", 1), nil, time.Now(), rand.Reader)
		must(t, err)
		return c
	}
	var own atomic.Pointer[link.Credentials]
	own.Store(issue(dcos.KeysUse))
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	l := link.NewListener(tcp, link.Config{Credentials: own.Load, Timeout: time.Minute})
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = l.Run(t.Context()) })
	dial := func(c *link.Credentials) (*link.Conn, error) {
		return link.Dial(t.Context(), l.Addr().String(), link.ProtoRaft, link.Config{Credentials: func() *link.Credentials { return c }, Timeout: time.Minute}, link.Expect{})
	}
	accepted := map[dcos.KeyStep]*link.Conn{}
	for _, step := range []dcos.KeyStep{dcos.KeysTrust, dcos.KeysUse} {
		c, err := dial(issue(step))
		must(t, err)
		t.Cleanup(func() { c.Close() })
		accepted[step], err = l.Accept(t.Context(), link.ProtoRaft)
		must(t, err)
	}
	own.Store(issue(dcos.KeysRetire))
	l.CloseUntrusted()
	for step, c := range accepted {
		if _, err := c.Write([]byte{0}); (err == nil) != (step == dcos.KeysUse) {
			t.Errorf("the connection of step %s: %v", step, err)
		}
		c.Close()
	}
	old := issue(dcos.KeysTrust)
	if _, err := dial(old); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("a client of the old CA: %v", err)
	}
	public, err := at(dcos.KeysGrace, true).apiCertificate(nil, []string{"localhost"}, time.Now(), rand.Reader)
	must(t, err)
	old.Certificate.Certificate[1] = public.Certificate[1]
	own.Store(old)
	if _, err := dial(issue(dcos.KeysRetire)); !errors.Is(err, link.ErrPeer) {
		t.Errorf("a server of the old CA: %v", err)
	}
}

func TestTheAPISatisfiesBothCAsThroughoutTheGrace(t *testing.T) {
	t.Parallel()
	old, at := rotating(t)
	keys, hosts, now := at(dcos.KeysGrace, true), []string{"localhost"}, time.Now()
	c, err := old.apiCertificate(nil, hosts, now, rand.Reader)
	must(t, err)
	for range 100 {
		now = now.Add(20 * time.Hour)
		c, err = keys.apiCertificate(c, hosts, now, rand.Reader)
		must(t, err)
		for _, ca := range []*CA{old.CA, keys.CA} {
			o := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: now}
			o.Roots.AddCert(ca.cert)
			o.Intermediates.AppendCertsFromPEM([]byte(pemText(blockCert, c.Certificate[1])))
			_, err := c.Leaf.Verify(o)
			must(t, err)
		}
	}
}

func TestTheOldTokenOfAPoolEndsWithTheGrace(t *testing.T) {
	t.Parallel()
	old, at := rotating(t)
	r := &dcos.Rental{ID: "r", Pool: "p", Phase: dcos.RentalAsked}
	v := rows{pools: []*dcos.Pool{{Name: "p"}}, rentals: map[string][]*dcos.Rental{"p": {r}}}
	token, err := old.PoolToken("p", r)
	must(t, err)
	for _, grace := range []bool{true, false} {
		if _, err := at(dcos.KeysGrace, grace).RentalFor(v, token, ""); (err == nil) != grace {
			t.Errorf("with grace %t: %v", grace, err)
		}
	}
}

func FuzzGenerationsOfKeys(f *testing.F) {
	old, at := rotating(f)
	text, _ := EncodeClusterKeys(at(dcos.KeysUse, true))
	blocks, _ := splitPEM(text)
	f.Add(blocks[blockLineage][0])
	f.Fuzz(func(_ *testing.T, block []byte) {
		if s := *old; s.readLineage([][]byte{block}) == nil {
			_, _ = s.ServiceAuthority("/db")
			_, _ = s.apiCertificate(nil, []string{"localhost"}, s.Expiry(), rand.Reader)
		}
	})
}
