package state

import (
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableCertificates holds the certificates of routes.
const TableCertificates Table = 19

var certificateRows = plain[dcos.Certificate]{table: TableCertificates, name: "certificates", key: func(c *dcos.Certificate) string { return c.Name }}

var certificateObject = object{rows: certificateRows.kind()}

// Certificates yields the certificates in the order of their names.
func (v View) Certificates() iter.Seq[*dcos.Certificate] { return certificateRows.in(v.t).All() }
