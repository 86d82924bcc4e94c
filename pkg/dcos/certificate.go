package dcos

// CertificateSource says where a certificate comes from. Of two valid certificates for a
// host, edges use the one with the higher source.
type CertificateSource uint8

// The sources of certificates.
const (
	CertificateOwn      CertificateSource = iota + 1 // the cluster's own CA
	CertificateACME                                  // a CA that speaks ACME
	CertificateUploaded                              // the operator
)

// Certificate is what edges show to the clients of some hosts.
type Certificate struct {
	Name   string            `cbor:"1,keyasint"`
	Source CertificateSource `cbor:"2,keyasint"`
	Hosts  []string          `cbor:"3,keyasint"` // like Route.Host
	// Chain is PEM, with the leaf first. It is empty until the first issue.
	Chain []byte `cbor:"4,keyasint,omitempty"`
	// SealedKey is the private key as PEM, sealed with the cluster's keys.
	SealedKey []byte `cbor:"5,keyasint,omitempty" json:"-"`
	NotAfter  Time   `cbor:"6,keyasint,omitempty"`
	// Challenge is set while a CA checks that the cluster has the hosts.
	Challenge *Challenge `cbor:"7,keyasint,omitempty"`
}

// Challenge is an HTTP-01 challenge of ACME: edges answer a request for
// /.well-known/acme-challenge/TOKEN with Answer.
type Challenge struct {
	Token  string `cbor:"1,keyasint"`
	Answer string `cbor:"2,keyasint"`
}
