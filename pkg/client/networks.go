package client

import (
	"context"
	"encoding/json"
	"net/http"
)

type (
	// Networks describes the overlay and the ranges of addresses of a cluster.
	Networks struct {
		OverlayRange string `json:"overlayRange"`
		VIPRange     string `json:"vipRange"`
		// BlocksUsed counts the blocks of the overlay's range that have tasks, out of Blocks.
		BlocksUsed int `json:"blocksUsed"`
		Blocks     int `json:"blocks"`
		// Networks are those that an app names or a task is on, by name.
		Networks []NetworkUse `json:"networks"`
		// Problems are what nodes cannot put into force.
		Problems []NetworkProblem `json:"problems"`
	}
	// NetworkUse says who is on a network of the overlay.
	NetworkUse struct {
		Name  string   `json:"name"`
		Apps  []string `json:"apps"`
		Tasks int      `json:"tasks"`
		Nodes int      `json:"nodes"` // that have such tasks
	}
	// NetworkProblem is a sentence of a node, with the next step.
	NetworkProblem struct {
		Node     string `json:"node"`
		Hostname string `json:"hostname"`
		Problem  string `json:"problem"`
	}
	// NetworkRanges is the body of PUT /dcos/v1/networks/ranges. Ranges are in CIDR form, and
	// an empty one stays as it is.
	NetworkRanges struct {
		OverlayRange string `json:"overlayRange,omitempty"`
		VIPRange     string `json:"vipRange,omitempty"`
		// Force moves virtual IPs that are in use to the new range.
		Force bool `json:"force,omitempty"`
	}
)

// Networks describes the overlay.
func (c *Client) Networks(ctx context.Context) (Networks, error) {
	var out Networks
	return out, c.get(ctx, "networks", nil, &out)
}

// SetNetworkRanges changes the ranges of the overlay and of virtual IPs, both or neither.
func (c *Client) SetNetworkRanges(ctx context.Context, in NetworkRanges) error {
	return c.do(ctx, call{method: http.MethodPut, path: "/dcos/v1/networks/ranges", body: in}, nil)
}

// MarshalJSON leaves hostPort out if NoHostPort is set, since 0 asks for any host port.
func (m PortMapping) MarshalJSON() ([]byte, error) {
	type fields PortMapping
	if !m.NoHostPort || m.HostPort != 0 {
		return json.Marshal(fields(m))
	}
	return json.Marshal(struct {
		fields
		HostPort *int `json:"hostPort,omitempty"`
	}{fields: fields(m)})
}

// UnmarshalJSON sets NoHostPort if hostPort is missing or null.
func (m *PortMapping) UnmarshalJSON(b []byte) error {
	type fields PortMapping
	in := struct {
		*fields
		HostPort *int `json:"hostPort"`
	}{fields: (*fields)(m)}
	err := json.Unmarshal(b, &in)
	if m.NoHostPort = in.HostPort == nil; !m.NoHostPort {
		m.HostPort = *in.HostPort
	}
	return err
}
