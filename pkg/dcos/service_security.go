package dcos

import (
	"iter"
	"strings"
)

// ServiceCertificates describes the certificates of a service's tasks. They are not stored:
// masters derive them from this and the cluster's keys.
type ServiceCertificates struct {
	Issued Time `cbor:"1,keyasint" since:"4"`
	Until  Time `cbor:"2,keyasint" since:"4"`
	// Names are the host names and addresses that all instances share.
	Names []string `cbor:"3,keyasint,omitempty" since:"4"`
	// InUseUntil is when the oldest certificate expires that an instance may still use.
	InUseUntil Time `cbor:"4,keyasint" since:"4"`
	// Trust says which CAs the files have, and InUseTrust which ones all instances have loaded.
	Trust      ServiceTrust `cbor:"540,keyasint,omitempty" json:",omitempty" since:"4"`
	InUseTrust ServiceTrust `cbor:"541,keyasint,omitempty" json:",omitempty" since:"4"`
}

// The facts that give a task of a service its identity, in PEM.
const (
	FactKey         = "tls-key"
	FactCertificate = "tls-cert"
	FactAuthority   = "tls-ca"
)

// Domain returns the DNS name of an app or service: db.shop.dcos for /shop/db.
func (id AppID) Domain() string {
	name := "dcos"
	for part := range strings.SplitSeq(strings.Trim(string(id), "/"), "/") {
		name = part + "." + name
	}
	return name
}

// OwnPrefix begins the keys of ServiceConfig.Secrets that are not options, but secrets that
// the service provides: its logins, and OwnAuthority.
const OwnPrefix = "own:"

// OwnAuthority names the secret with the certificate of a service's CA.
const OwnAuthority = "ca"

// OwnSecret returns the path of a secret that a service provides. It lies beside the service,
// so that the apps of its group can name it.
func OwnSecret(service AppID, name string) SecretID { return SecretID(string(service) + "." + name) }

// OwnSecrets yields the secrets that the service provides, sorted, with their sealed values.
func (c *ServiceConfig) OwnSecrets() iter.Seq2[SecretID, []byte] {
	return func(yield func(SecretID, []byte) bool) {
		for key, id := range c.NamedSecrets() {
			name, own := strings.CutPrefix(key, OwnPrefix)
			if _, sealed, _ := SplitOption(c.Secrets[key]); own && id == OwnSecret(c.Service, name) && !yield(id, sealed) {
				return
			}
		}
	}
}

// HasFact reports whether the file contains a fact.
func (f *File) HasFact(name string) bool {
	for i := range f.Parts {
		if f.Parts[i].Fact == name {
			return true
		}
	}
	return false
}

// HasFact reports whether a file of one of the containers contains a fact. p may be nil.
func (p *Pod) HasFact(name string) bool {
	for i := 0; p != nil && i < len(p.Containers); i++ {
		for j := range p.Containers[i].Files {
			if p.Containers[i].Files[j].HasFact(name) {
				return true
			}
		}
	}
	return false
}
