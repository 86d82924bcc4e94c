package routing

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestGroupGetsOnlyTheKeysForItsOwnHosts(t *testing.T) {
	w := writer{Publisher: &Publisher{groups: make(map[string]*group), stale: newStale()}}
	for _, host := range []string{"shop.example.com", "*.example.org"} {
		w.count(dcos.Route{Group: "g", Host: host}, 1)
	}
	for _, row := range []struct {
		host   string
		source dcos.CertificateSource
		want   bool
	}{
		{"shop.example.com", dcos.CertificateACME, true},
		{"*.example.com", dcos.CertificateUploaded, true},
		{"*.example.org", dcos.CertificateOwn, true},
		{"x.example.org", dcos.CertificateUploaded, true},
		{"x.example.org", dcos.CertificateACME, false},
		{"bank.example.com", dcos.CertificateUploaded, false},
		{"*.shop.example.com", dcos.CertificateUploaded, false},
	} {
		if got := w.groups["g"].needs(&dcos.Certificate{Hosts: []string{row.host}, Source: row.source}); got != row.want {
			t.Errorf("%s from %v: %v", row.host, row.source, got)
		}
	}
}
