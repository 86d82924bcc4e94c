package state

import (
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableVirtualIPs holds the virtual IPs.
const TableVirtualIPs Table = 21

var virtualIPRows = plain[dcos.VirtualIP]{table: TableVirtualIPs, name: "virtual-ips", key: func(v *dcos.VirtualIP) string { return v.Name }}

var virtualIPObject = object{rows: virtualIPRows.kind()}

// VirtualIP returns a virtual IP by its name.
func (v View) VirtualIP(name string) (*dcos.VirtualIP, bool) { return virtualIPRows.in(v.t).Get(name) }

// VirtualIPs yields the virtual IPs in the order of their names.
func (v View) VirtualIPs() iter.Seq[*dcos.VirtualIP] { return virtualIPRows.in(v.t).All() }
