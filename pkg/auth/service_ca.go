package auth

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// instanceSubject is the common name of every task of a service. Its CA tells the services apart.
const instanceSubject = "dcos-instance"

// validBefore is how long before its issue a task's certificate is valid. The cluster's time never
// goes back, so it stays ahead of all clocks for a while after a leader's was wrong.
const validBefore = 30 * 24 * time.Hour

// derived returns a source of bytes that follow from the CA's key and a label.
func (ca *CA) derived(format string, args ...any) (io.Reader, error) {
	b, err := ca.derive(fmt.Sprintf(format, args...), 256)
	return bytes.NewReader(b), err
}

// serviceCA returns the CA of a service. It is a root of its own, so nodes and other services
// trust nothing that it signs. Every master derives the same one.
func (ca *CA) serviceCA(service dcos.AppID) (*CA, error) {
	random, err := ca.derived("dcos service CA 1 %s", service)
	if err != nil {
		return nil, err
	}
	key, err := NewKey(random)
	if err != nil {
		return nil, err
	}
	serial, err := newSerial(random)
	if err != nil {
		return nil, err
	}
	id := sha256.Sum256(serial.Bytes())
	tmpl := &x509.Certificate{
		SerialNumber: serial, SubjectKeyId: id[:20],
		Subject:   pkix.Name{CommonName: fmt.Sprintf("dcos service %.40s %x", service, id[:4])}, // at most 64 bytes
		NotBefore: ca.cert.NotBefore, NotAfter: ca.cert.NotAfter,
		KeyUsage: x509.KeyUsageCertSign, BasicConstraintsValid: true, IsCA: true, MaxPathLenZero: true,
	}
	cert, err := create(tmpl, tmpl, key.Public(), key)
	return &CA{cert: cert, key: key}, err
}

// ServiceAuthority returns the certificate of a service's CA, in PEM. During a rotation there are two.
func (s *ClusterKeys) ServiceAuthority(service dcos.AppID) (string, error) {
	trusted, _, err := s.serviceTrust(service, 0)
	return trusted, err
}

// serviceTrust returns the CAs that a service trusts, and the cluster's CA from which its signer
// derives. The service's row may be ahead of the keys for a moment, or behind them after a restore.
func (s *ClusterKeys) serviceTrust(service dcos.AppID, row dcos.ServiceTrust) (trusted string, source *CA, err error) {
	if s == nil || row.Trusted()[1] >= len(s.generations()) {
		return "", nil, fmt.Errorf("%w: this master does not have the cluster's keys yet: try again", dcos.ErrUnavailable)
	}
	all := s.generations()
	t := min(max(row, s.past.rotation.Services), dcos.TrustOnly(len(all)-1))
	for _, g := range all[t.Trusted()[0] : t.Trusted()[1]+1] {
		ca, err := g.ca.serviceCA(service)
		if err != nil {
			return "", nil, err
		}
		trusted += ca.PEM()
	}
	return trusted, all[t.Signer()].ca, nil
}

// WasServiceAuthority reports whether a text consists of CAs that a service has or had.
func (s *ClusterKeys) WasServiceAuthority(service dcos.AppID, text string) bool {
	rest := text
	for _, g := range s.generations() {
		if ca, err := g.ca.serviceCA(service); err == nil {
			rest = strings.TrimPrefix(rest, ca.PEM())
		}
	}
	return rest == "" && text != ""
}

// CertifyTask returns dcos.FactKey, FactCertificate and FactAuthority for a task of a service.
// The same arguments give the same texts, and a task keeps its key through all renewals by one
// CA. hosts are its own names; those that no certificate can hold are left out.
func (s *ClusterKeys) CertifyTask(service dcos.AppID, task dcos.TaskID, c *dcos.ServiceCertificates, hosts []string) (map[string]string, error) {
	trusted, source, err := s.serviceTrust(service, c.Trust)
	if err != nil {
		return nil, err
	}
	ca, err := source.serviceCA(service)
	if err != nil {
		return nil, err
	}
	random, err := source.derived("dcos task key 1 %s %s", service, task)
	if err != nil {
		return nil, err
	}
	key, err := NewKey(random)
	if err != nil {
		return nil, err
	}
	tmpl := &x509.Certificate{
		Subject:   pkix.Name{CommonName: instanceSubject},
		NotBefore: c.Issued.Std().Add(-validBefore), NotAfter: min(c.Until, dcos.TimeOf(ca.cert.NotAfter)).Std(),
		KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, h := range slices.Concat(hosts, c.Names) {
		if ip, err := netip.ParseAddr(h); err == nil {
			tmpl.IPAddresses = append(tmpl.IPAddresses, ip.Unmap().AsSlice())
		} else if validHost(h) {
			tmpl.DNSNames = append(tmpl.DNSNames, h)
		}
	}
	serial := sha256.Sum256(fmt.Append(nil, task, int64(c.Issued), hosts))
	if tmpl.SerialNumber, err = newSerial(bytes.NewReader(serial[:])); err != nil {
		return nil, err
	}
	cert, err := create(tmpl, ca.cert, key.Public(), ca.key)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return map[string]string{
		dcos.FactKey:         pemText("PRIVATE KEY", der),
		dcos.FactCertificate: pemText("CERTIFICATE", cert.Raw),
		dcos.FactAuthority:   trusted,
	}, err
}

func pemText(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}
