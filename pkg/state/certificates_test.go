package state

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func certificateCluster(t *testing.T) *cluster {
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: Level}})
	return c
}

func uploadedCertificate(until dcos.Time, hosts ...string) dcos.Certificate {
	return dcos.Certificate{Name: "uploaded:shop", Source: dcos.CertificateUploaded, Hosts: hosts, Chain: []byte("c"), SealedKey: []byte("k"), NotAfter: until}
}

func orderedCertificate(host string) dcos.Certificate {
	return dcos.Certificate{Name: "acme:" + host, Source: dcos.CertificateACME, Hosts: []string{host}}
}

func (c *cluster) agreeTo(directory string) {
	c.t.Helper()
	row := dcos.Issuer{Source: dcos.CertificateACME, Directory: directory, SealedKey: []byte("k")}
	if old, ok := c.s.View().Issuer(dcos.CertificateACME); ok {
		row.Revision = old.Revision
	}
	c.must(AgreeToACME{Issuer: row})
}

func TestAnUploadReplacesAnotherOnlyIfNothingIsLost(t *testing.T) {
	t.Parallel()
	c := certificateCluster(t)
	c.must(AddCertificate{Certificate: uploadedCertificate(200, "a.example.com", "b.example.com")})
	if err := c.refusal(dcos.ErrConflict, AddCertificate{Certificate: uploadedCertificate(300, "a.example.com")}); !strings.Contains(err.Error(), "also for b.example.com") {
		t.Error(err)
	}
	c.refuse(dcos.ErrConflict, AddCertificate{Certificate: uploadedCertificate(100, "*.example.com")})
	c.must(AddCertificate{Certificate: uploadedCertificate(300, "*.example.com")})
	c.must(AddCertificate{Certificate: uploadedCertificate(100, "a.example.com"), Replace: true})
	c.refuse(dcos.ErrInvalid, RenewCertificate{Name: "uploaded:shop"})

	keyless, misnamed := uploadedCertificate(400, "a"), uploadedCertificate(400, "a")
	keyless.SealedKey, misnamed.Name = nil, "uploaded:a/b"
	for _, bad := range []dcos.Certificate{keyless, misnamed, uploadedCertificate(400), orderedCertificate("a")} {
		c.refuse(dcos.ErrInvalid, AddCertificate{Certificate: bad})
	}
	c.must(RemoveCertificate{Name: "uploaded:shop"})
	c.refuse(dcos.ErrNotFound, RemoveCertificate{Name: "uploaded:shop"})
}

func TestTheLeaderChangesOnlyTheCertificatesThatItSaw(t *testing.T) {
	t.Parallel()
	c := certificateCluster(t)
	c.must(AddCertificate{Certificate: uploadedCertificate(200, "a")})
	c.must(KeepCertificates{Put: []dcos.Certificate{orderedCertificate("a"), orderedCertificate("b")}})
	seen := slices.Collect(c.s.View().Certificates())
	c.must(PresentChallenge{Name: "acme:a", Challenge: dcos.Challenge{Token: "t", Answer: "t.x"}})
	errs := c.do(KeepCertificates{
		Put:    []dcos.Certificate{*seen[0], orderedCertificate("c")},
		Forget: []CertificateRevision{{seen[1].Name, seen[1].Revision}, {seen[2].Name, seen[2].Revision}},
	})[0].Errs
	if len(errs) != 4 || !errors.Is(errs[0], dcos.ErrConflict) || errs[1] != nil || errs[2] != nil || !errors.Is(errs[3], dcos.ErrConflict) {
		t.Fatalf("errors %v", errs)
	}
	left := slices.Collect(reread(t, c.s.View()).View().CertificatesFrom(dcos.CertificateACME))
	if len(left) != 2 || left[0].Challenge == nil || left[1].Name != "acme:c" {
		t.Errorf("after a snapshot: %+v", left)
	}
}

func TestOnlyAnotherCAEndsAWaitThatTheCAAskedFor(t *testing.T) {
	t.Parallel()
	c := certificateCluster(t)
	limited, astray := orderedCertificate("limited"), orderedCertificate("astray")
	until := c.s.View().Time().Add(time.Hour)
	limited.Setback = dcos.Setback{Kind: dcos.SetbackLimited, Until: until, Told: until}
	astray.Setback = dcos.Setback{Kind: dcos.SetbackName, Until: until}
	c.refuse(dcos.ErrInvalid, PutIssuer{Issuer: dcos.Issuer{Source: dcos.CertificateACME, Directory: "https://one", SealedKey: []byte("k")}})
	c.agreeTo("https://one")
	c.must(KeepCertificates{Put: []dcos.Certificate{limited, astray}})
	c.must(RenewCertificate{Name: astray.Name})
	if row, _ := c.s.View().Certificate(astray.Name); !row.Forced || row.Setback.Until != 0 {
		t.Errorf("after a renewal by hand: %+v", row)
	}
	c.refuse(dcos.ErrConflict, RenewCertificate{Name: limited.Name})
	c.must(StopACME{})
	c.refuse(dcos.ErrConflict, RenewCertificate{Name: astray.Name})
	c.agreeTo("https://one")
	c.refuse(dcos.ErrConflict, RenewCertificate{Name: limited.Name})
	c.agreeTo("https://two")
	c.must(RenewCertificate{Name: limited.Name})
}

func TestTheOwnCAIsMadeAtLevelFourAndNeverReplaced(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "old", Level: 3}})
	c.must(PutMaster{Master: dcos.Master{ID: 7, Name: "m7", Level: 4}})
	own := dcos.Issuer{Source: dcos.CertificateOwn, Root: []byte("r"), SealedKey: []byte("k")}
	c.refuse(dcos.ErrConflict, PutIssuer{Issuer: own})
	c.must(RaiseLevel{Level: 4})
	c.must(PutIssuer{Issuer: own})
	c.refuse(dcos.ErrConflict, PutIssuer{Issuer: own})
	stored, ok := reread(t, c.s.View()).View().Issuer(dcos.CertificateOwn)
	if !ok {
		t.Fatal("a snapshot lacks the CA")
	}
	c.refuse(dcos.ErrConflict, PutIssuer{Issuer: *stored})
}
