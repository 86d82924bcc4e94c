package link

import (
	"net"
	"os"
	"strconv"
)

// HostsOf returns the names and addresses that a certificate of this machine is
// for.
func HostsOf(advertise string) []string {
	out := []string{"localhost", "127.0.0.1"}
	if name, err := os.Hostname(); err == nil && name != "localhost" {
		out = append(out, name)
	}
	if advertise != "127.0.0.1" {
		out = append(out, advertise)
	}
	return out
}

// HostPort joins a host and a port.
func HostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
