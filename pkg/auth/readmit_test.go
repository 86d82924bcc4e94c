package auth

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

const day = 24 * time.Hour

func backdated(t *testing.T, now time.Time) *ClusterKeys {
	t.Helper()
	s, err := NewBackdatedClusterKeys("c1", now, rand.Reader)
	must(t, err)
	return s
}

func issued(t *testing.T, s *ClusterKeys, node dcos.NodeID, after time.Duration) *link.Credentials {
	t.Helper()
	c, err := s.CA.Issue(dcos.AgentIdentity("c1", node), nil, time.Now().Add(after), rand.Reader)
	must(t, err)
	return c
}

func TestATokenReadmitsOnlyTheSameNode(t *testing.T) {
	t.Parallel()
	s := backdated(t, time.Now())
	own, withoutKey := issued(t, s, "old", -70*day), issued(t, s, "old", -70*day)
	withoutKey.Certificate.PrivateKey = own.Certificate.PrivateKey
	expires := Terms{Until: time.Now().Add(day).UTC().Truncate(time.Minute)}
	for name, c := range map[string]struct {
		had   *link.Credentials
		terms Terms
		state dcos.NodeState
		want  error
	}{
		"its old key":              {own, Terms{}, dcos.NodeActive, nil},
		"another node's key":       {issued(t, s, "other", 0), Terms{}, dcos.NodeLost, dcos.ErrConflict},
		"another cluster's key":    {issued(t, freshClusterKeys(t), "old", 0), Terms{}, dcos.NodeLost, dcos.ErrConflict},
		"only the certificate":     {withoutKey, Terms{}, dcos.NodeLost, dcos.ErrConflict},
		"no key, a lasting token":  {nil, Terms{}, dcos.NodeLost, dcos.ErrConflict},
		"no key, the node works":   {nil, expires, dcos.NodeActive, dcos.ErrConflict},
		"no key, the node is late": {nil, expires, dcos.NodeSuspect, dcos.ErrUnavailable},
		"no key, the node is lost": {nil, expires, dcos.NodeLost, nil},
	} {
		j := serveJoinsOf(t, s, JoinConfig{})
		j.rows.nodes["old"].State = c.state
		token, row, err := c.terms.NewToken(dcos.RoleAgent, caHash(s), rand.Reader)
		must(t, err)
		j.rows.tokens[row.ID] = &row
		if _, err := Join(t.Context(), j.addr, token, Joining{Role: dcos.RoleAgent, ID: "old", Had: c.had}); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestAnAgentRenewsACertificateThatIsNotValidYet(t *testing.T) {
	t.Parallel()
	s := backdated(t, time.Now().Add(400*day)) // the cluster was founded under the wrong clock too
	if _, err := Renew(t.Context(), serveJoinsOf(t, s, JoinConfig{}).addr, issued(t, s, "old", 400*day), Joining{}); err != nil {
		t.Error(err)
	}
}

func TestCertificatesFromAClockThatWasAheadAreReplaced(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s := freshClusterKeys(t)
		k := NewRenewer(issued(t, s, "n1", 400*day), dir, slog.New(slog.DiscardHandler))
		k.renewIfDue(t.Context(), func(context.Context) (*link.Credentials, error) { return issued(t, s, "n1", 0), nil })
		if err := CheckCredentials(k.Credentials(), time.Now()); err != nil {
			t.Errorf("the machine's: %v", err)
		}
		serving, err := ServeCA(func() *ClusterKeys { return s }, func() []string { return []string{"localhost"} }, slog.New(slog.DiscardHandler))
		must(t, err)
		ahead, err := s.CA.IssueServing([]string{"localhost"}, time.Now().Add(400*day), rand.Reader)
		must(t, err)
		serving.cert.Store(ahead)
		<-time.After(servingInterval)
		if c, _ := serving.Certificate(nil); c.Leaf.NotBefore.After(time.Now()) {
			t.Errorf("the API's is valid from %v", c.Leaf.NotBefore)
		}
	})
}
