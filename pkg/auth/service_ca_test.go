package auth

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestACertificateOfAYearOldClusterOpensOnlyItsOwnService(t *testing.T) {
	t.Parallel()
	founded := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	now := founded.AddDate(1, 0, 1)
	keys, err := NewClusterKeys("test", founded, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	issue := func(service dcos.AppID, task dcos.TaskID, at time.Time) map[string]string {
		c := &dcos.ServiceCertificates{Issued: dcos.TimeOf(at), Until: dcos.TimeOf(at.Add(time.Hour)), Names: []string{"192.0.2.1"}}
		facts, err := keys.CertifyTask(service, task, c, []string{"db.dcos", "no name", ""})
		if err != nil {
			t.Fatal(err)
		}
		return facts
	}
	first, renewed := issue("/db", "a", founded), issue("/db", "a", now)
	if !maps.Equal(renewed, issue("/db", "a", now)) || first[dcos.FactKey] == issue("/db", "b", founded)[dcos.FactKey] {
		t.Error("want the same files for the same task, and another key for another one")
	}
	pair, err := tls.X509KeyPair([]byte(renewed[dcos.FactCertificate]), []byte(first[dcos.FactKey]))
	if err != nil {
		t.Fatalf("the new certificate with the first key: %v", err)
	}
	own := first[dcos.FactAuthority]
	for name, c := range map[string]struct {
		ca, host string
		at       time.Time
		good     bool
	}{
		"its name":         {own, "db.dcos", now, true},
		"a shared address": {own, "192.0.2.1", now, true},
		"another name":     {own, "other.dcos", now, false},
		"too late":         {own, "", now.Add(2 * time.Hour), false},
		"another service":  {issue("/other", "a", now)[dcos.FactAuthority], "", now, false},
		"a node":           {pemText("CERTIFICATE", keys.CA.Cert().Raw), "", now, false},
	} {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(c.ca))
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: c.host, CurrentTime: c.at}); (err == nil) != c.good {
			t.Errorf("%s: %v", name, err)
		}
	}
}
