package config

import (
	"errors"
	"fmt"
	"net/netip"
)

// DefaultBridgeSubnet is the default value of bridge_subnet.
const DefaultBridgeSubnet = "172.31.254.0/24"

// checkSubnet returns an error if a value of bridge_subnet is invalid.
func checkSubnet(s string) error {
	if s == "none" || s == "" {
		return nil
	}
	p, err := netip.ParsePrefix(s)
	if err != nil || !p.Addr().Is4() || p.Bits() < 8 || p.Bits() > 30 {
		return fmt.Errorf("got %q, expected an IPv4 network from /8 to /30, such as %s, or none", s, DefaultBridgeSubnet)
	}
	if a := p.Addr(); a.IsLoopback() || a.IsMulticast() || a.IsLinkLocalUnicast() || a.IsUnspecified() {
		return errors.New("got an address that is not routable")
	}
	return nil
}

// ClosedRanges returns the ranges in closed_to_teams.
func (c *Config) ClosedRanges() (all []netip.Prefix, _ error) {
	for _, text := range c.ClosedToTeams {
		if p, _ := netip.ParsePrefix(text); p.Addr().Is4() {
			all = append(all, p.Masked())
		} else if text != "none" || len(c.ClosedToTeams) > 1 {
			return nil, fmt.Errorf("got %.64q, expected IPv4 ranges like 10.8.0.0/16, or none alone", text)
		}
	}
	return all, nil
}
