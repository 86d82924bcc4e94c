package client

import (
	"context"
	"net/http"
	"net/url"
)

type (
	// Certificate is a certificate of routes, without its key.
	Certificate struct {
		Name   string   `json:"name"` // its source, a colon, and its host or label
		Source string   `json:"source" enum:"own,acme,uploaded"`
		Hosts  []string `json:"hosts"`
		// Serves lists the hosts of routes for which edges show it now.
		Serves []string `json:"serves"`
		Status string   `json:"status" enum:"valid,ordering,failing,expiring,expired,unused"`
		// Trouble says in one sentence what is wrong and what helps.
		Trouble string `json:"trouble,omitempty"`
		// Issuer, Fingerprint and the times of validity are empty until the first issue.
		Issuer      string `json:"issuer,omitempty"`
		Fingerprint string `json:"fingerprint,omitempty"` // SHA-256, in hexadecimal
		NotBefore   string `json:"notBefore,omitempty"`
		NotAfter    string `json:"notAfter,omitempty"`
		// RenewAt is when the cluster next tries to obtain one; empty if it will not.
		RenewAt string `json:"renewAt,omitempty"`
	}
	// CertificateUpload is the body of POST /dcos/v1/certificates.
	CertificateUpload struct {
		// Name is the label after "uploaded:". By default it is made from the first host.
		Name string `json:"name,omitempty"`
		// Certificate is PEM: the certificate and its chain in any order, and perhaps the key.
		Certificate string `json:"certificate"`
		Key         string `json:"key,omitempty"` // PEM, not encrypted
		// Replace allows it to take the place of one with more hosts or a longer life.
		Replace bool `json:"replace,omitempty"`
	}
	// CertificateRoot is the root of the CA that the cluster has for its routes.
	CertificateRoot struct {
		PEM         string `json:"pem"`
		Fingerprint string `json:"fingerprint"` // SHA-256, in hexadecimal
	}
	// ACME says whether and where the cluster orders certificates.
	ACME struct {
		On           bool   `json:"on"`
		Directory    string `json:"directory,omitempty"`
		Email        string `json:"email,omitempty"`
		PrivateRoot  bool   `json:"privateRoot,omitempty"` // the CA's server is verified by roots of its own
		PrivateNames bool   `json:"privateNames,omitempty"`
		BindingID    string `json:"bindingId,omitempty"`
		AgreedBy     string `json:"agreedBy,omitempty"`
		AgreedAt     string `json:"agreedAt,omitempty"`
		// Account and Terms are addresses, known once the account is registered.
		Account string `json:"account,omitempty"`
		Terms   string `json:"terms,omitempty"`
		Trouble string `json:"trouble,omitempty"` // what holds up all hosts, and what helps
	}
	// ACMESettings is the body of PUT /dcos/v1/acme. As long as the directory stays the same,
	// so do the account and all settings that are left out.
	ACMESettings struct {
		// Agree must be true: the caller agrees to the CA's terms.
		Agree bool `json:"agree"`
		// Directory is by default the present one, and at first that of Let's Encrypt.
		Directory string  `json:"directory,omitempty"`
		Email     *string `json:"email,omitempty"`
		// Root is PEM: the roots that verify the CA's server, in place of the machine's.
		Root *string `json:"root,omitempty"`
		// PrivateNames means that the CA issues for names such as db.internal too.
		PrivateNames *bool `json:"privateNames,omitempty"`
		// BindingID and BindingKey, in base64, bind the account to an external one.
		BindingID  string `json:"bindingId,omitempty"`
		BindingKey string `json:"bindingKey,omitempty"`
		// NewAccount gives up the present account and its key.
		NewAccount bool `json:"newAccount,omitempty"`
	}
)

// Certificates lists the certificates of routes.
func (c *Client) Certificates(ctx context.Context, q Query) (List[Certificate], error) {
	return list[Certificate](ctx, c, "certificates", q)
}

// AddCertificate uploads a certificate with its key.
func (c *Client) AddCertificate(ctx context.Context, in CertificateUpload) (Certificate, error) {
	var out Certificate
	err := c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/certificates", body: in}, &out)
	return out, err
}

// RemoveCertificate removes a certificate and its key. The source may be left out of the name
// if only one certificate has the rest.
func (c *Client) RemoveCertificate(ctx context.Context, name string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: certificatePath(name)}, nil)
}

// RenewCertificate has a certificate replaced now. It does not wait for the new one. name may
// be a host.
func (c *Client) RenewCertificate(ctx context.Context, name string) error {
	return c.do(ctx, call{method: http.MethodPost, path: certificatePath(name) + "/renew"}, nil)
}

func certificatePath(name string) string { return "/dcos/v1/certificates/" + url.PathEscape(name) }

// CertificateRoot returns the root of the CA that the cluster has for its routes. There is
// none until a route needs it.
func (c *Client) CertificateRoot(ctx context.Context) (CertificateRoot, error) {
	var out CertificateRoot
	err := c.get(ctx, "certificate-root", nil, &out)
	return out, err
}

// ACME returns the settings of ACME, without secrets.
func (c *Client) ACME(ctx context.Context) (ACME, error) {
	var out ACME
	err := c.get(ctx, "acme", nil, &out)
	return out, err
}

// SetACME agrees to the terms of a CA, from which the cluster then orders certificates.
func (c *Client) SetACME(ctx context.Context, in ACMESettings) error {
	return c.do(ctx, call{method: http.MethodPut, path: "/dcos/v1/acme", body: in}, nil)
}

// StopACME ends all calls to the CA. The account and the certificates stay.
func (c *Client) StopACME(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/acme"}, nil)
}
