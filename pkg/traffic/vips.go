package traffic

import "github.com/dcos-go/dcos/pkg/dcos"

// VIP is a port of a virtual IP that leads to a port of an app.
type VIP struct {
	Name     string // as in dcos.VirtualIP
	Port     uint16 // of the virtual IP
	Index    int    // of the app's port
	TCP, UDP bool
}

// VIPs returns the virtual IPs that the ports of an app name.
func VIPs(*dcos.App) []VIP { return nil }
