package client

import (
	"context"
	"net/http"
	"net/url"
)

// Volume is a persistent volume.
type Volume struct {
	ID       string  `json:"id"`
	App      string  `json:"app,omitempty"` // the app whose instances may use it
	Path     string  `json:"path,omitempty"`
	SizeMiB  float64 `json:"sizeMiB"`
	Node     string  `json:"node"`
	Hostname string  `json:"hostname,omitempty"`
	// Task is the task that uses it; "" means none.
	Task string `json:"task,omitempty"`
	// State is attached, free, away (its node does not accept tasks) or
	// destroying.
	State       string `json:"state"`
	Reservation string `json:"reservation"`
	CreatedAt   string `json:"createdAt"`
	// Role and Name are set for a volume of frameworks: the role for which it is reserved,
	// and its persistence id.
	Role string `json:"role,omitempty"`
	Name string `json:"name,omitempty"`
}

// Volumes lists persistent volumes.
func (c *Client) Volumes(ctx context.Context, q Query) (List[Volume], error) {
	return list[Volume](ctx, c, "volumes", q)
}

// DestroyVolume deletes a volume that no task uses, with the other volumes of
// its instance. With gone the caller confirms that the volume's node is lost
// and stays off; the volumes are then removed from the list immediately.
func (c *Client) DestroyVolume(ctx context.Context, id string, gone bool) error {
	q := url.Values{}
	if gone {
		q.Set("gone", "true")
	}
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/volumes/" + url.PathEscape(id), query: q}, nil)
}
