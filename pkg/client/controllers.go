package client

import "context"

// Controller is one of the leader's control loops. Its figures begin with the leader's term.
type Controller struct {
	Name     string  `json:"name"`
	Turns    uint64  `json:"turns"`
	Seconds  float64 `json:"seconds"` // that all turns have taken
	Orders   int     `json:"orders"`  // requests to machines or providers that are under way
	Failures uint64  `json:"failures"`
	// Failure is the last error, if that is less than a minute old.
	Failure string `json:"failure,omitempty"`
}

// Controllers holds the leader's controllers by name.
type Controllers struct {
	Leader string       `json:"leader"` // the master's name
	Items  []Controller `json:"items" null:"never"`
}

// Controllers returns the leader's controllers. Releases before feature level 5 answer dcos.ErrNotFound.
func (c *Client) Controllers(ctx context.Context) (Controllers, error) {
	var out Controllers
	return out, c.get(ctx, "controllers", nil, &out)
}
