package client

import "context"

type (
	// VIP is a virtual IP: one address for the ready instances of all apps that name it.
	VIP struct {
		// Name is what clients connect to: a name in DNS, or a literal address.
		Name string `json:"name"`
		// Address is "" if the virtual IP is not in force. Problem then says why.
		Address string    `json:"address,omitempty"`
		Problem string    `json:"problem,omitempty"`
		Ports   []VIPPort `json:"ports"`
	}
	// VIPPort is a port of a virtual IP.
	VIPPort struct {
		Port     int      `json:"port"`
		Protocol string   `json:"protocol"` // tcp or udp
		Apps     []string `json:"apps"`
		Backends int      `json:"backends"` // the tasks that take new connections
	}
)

// VIPs lists the virtual IPs.
func (c *Client) VIPs(ctx context.Context, q Query) (List[VIP], error) {
	return list[VIP](ctx, c, "vips", q)
}
