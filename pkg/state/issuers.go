package state

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableIssuers holds the CAs from which the cluster obtains the certificates of routes.
const TableIssuers Table = 20

var issuerRows = plain[dcos.Issuer]{table: TableIssuers, name: "issuers", key: func(i *dcos.Issuer) string { return i.Source.String() }}

var issuerObject = object{
	rows: issuerRows.kind(),
	commands: []*command{
		define(135, "put-issuer", (*txn).putIssuer, nil).since(4),
		define(136, "agree-to-acme", (*txn).agreeToACME, func(c AgreeToACME) string { return c.Issuer.Directory }).since(4),
		define(137, "stop-acme", (*txn).stopACME, func(StopACME) string { return "" }).since(4),
	},
}

// PutIssuer creates the cluster's own CA, which then never changes, or records how the
// account with the CA of ACME fares. The row names the Revision that it replaces.
type PutIssuer struct {
	Issuer dcos.Issuer `cbor:"1,keyasint"`
}

// AgreeToACME sets the CA of ACME, and records that the principal agrees to its terms. The row
// names the Revision that it replaces. The account is registered again, and waits after
// failures end, except those that this CA has asked for.
type AgreeToACME struct {
	Issuer dcos.Issuer `cbor:"1,keyasint"`
}

// StopACME ends all calls to the CA. The account and the certificates stay.
type StopACME struct{}

func (PutIssuer) isCommand()   {}
func (AgreeToACME) isCommand() {}
func (StopACME) isCommand()    {}

// Issuer returns the CA of a source.
func (v View) Issuer(source dcos.CertificateSource) (*dcos.Issuer, bool) {
	return issuerRows.in(v.t).Get(source.String())
}

func (x *txn) writeIssuer(row dcos.Issuer) {
	row.Revision = x.t.index
	issuerRows.put(x, &row)
}

// replacedIssuer checks a row and returns the one that it replaces, which is empty if there
// is none.
func (x *txn) replacedIssuer(row *dcos.Issuer) (*dcos.Issuer, error) {
	own := row.Source == dcos.CertificateOwn && len(row.Root) > 0
	acme := row.Source == dcos.CertificateACME && row.Directory != ""
	if !own && !acme || len(row.SealedKey) == 0 || len(row.Root) > dcos.MaxCertificateBytes {
		return nil, fmt.Errorf("%w: a CA without a key, a root or a directory", dcos.ErrInvalid)
	}
	old, ok := View{x.t}.Issuer(row.Source)
	if !ok {
		old = &dcos.Issuer{}
	}
	if old.Revision != row.Revision {
		return nil, fmt.Errorf("%w: the settings of the CA have changed in the meantime: try again", dcos.ErrConflict)
	}
	return old, nil
}

func (x *txn) putIssuer(c PutIssuer) error {
	old, err := x.replacedIssuer(&c.Issuer)
	switch {
	case err != nil:
		return err
	case old.Source == dcos.CertificateOwn: // clients trust its root
		return fmt.Errorf("%w: the cluster has a CA of its own already", dcos.ErrConflict)
	case c.Issuer.Source == dcos.CertificateACME && (c.Issuer.Directory != old.Directory || c.Issuer.Off != old.Off):
		return fmt.Errorf("%w: only an operator chooses the CA", dcos.ErrInvalid)
	}
	x.writeIssuer(c.Issuer)
	return nil
}

func (x *txn) agreeToACME(c AgreeToACME) error {
	row := c.Issuer
	old, err := x.replacedIssuer(&row)
	if err != nil {
		return err
	}
	if row.Source != dcos.CertificateACME {
		return fmt.Errorf("%w: the CA does not speak ACME", dcos.ErrInvalid)
	}
	left := func(s dcos.Setback) dcos.Setback {
		if old.Directory == row.Directory && s.Told > x.t.time {
			return s
		}
		return dcos.Setback{}
	}
	row.Agreed, row.AgreedAt, row.AgreedBy = x.t.index, x.t.time, x.principal
	row.Off, row.Account, row.Terms, row.Setback = false, "", "", left(old.Setback)
	x.writeIssuer(row)
	for _, cert := range slices.Collect(View{x.t}.CertificatesFrom(row.Source)) {
		if next := *cert; left(next.Setback) != next.Setback {
			next.Setback, next.Invalid = dcos.Setback{}, 0
			x.putCertificate(next)
		}
	}
	return nil
}

func (x *txn) stopACME(StopACME) error {
	if old, ok := (View{x.t}).Issuer(dcos.CertificateACME); ok && !old.Off {
		row := *old
		row.Off = true
		x.writeIssuer(row)
	}
	return nil
}
