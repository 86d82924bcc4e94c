package client

import (
	"context"
	"net/http"
	"net/url"
)

type (
	// Role is a share of the cluster's resources, such as "eng" or, below it,
	// "eng/search". Consumed includes all roles below it. It counts everything
	// reserved, used or not, and what live tasks use outside of reservations.
	Role struct {
		ID        string    `json:"id"`
		Weight    float64   `json:"weight"`
		Limit     Limit     `json:"limit"`
		Guarantee Resources `json:"guarantee"`
		Consumed  Resources `json:"consumed"`
		Reserved  Resources `json:"reserved"`
		// Implicit means that the role has no settings of its own: work names
		// it, and it has weight 1.
		Implicit bool `json:"implicit,omitempty"`
		// Share is the largest part of any of the cluster's resources that the
		// role consumes, from 0 to 1.
		Share float64 `json:"share"`
		// FairShare is the part that its weight gives it if all roles with work
		// want more than there is. It is 0 for a role without work.
		FairShare float64 `json:"fairShare"`
		// Kept is the part of its guarantee that it does not consume, and that
		// is kept free.
		Kept Resources `json:"kept"`
		// WaitingTasks is how many tasks of apps and runs wait for a node, and
		// Waiting is what they need together. Both include the roles below.
		WaitingTasks int       `json:"waitingTasks"`
		Waiting      Resources `json:"waiting"`
		// Work is nil if no framework has this very role and nothing waits in it,
		// and for users who may not list apps.
		Work *RoleWork `json:"work,omitempty"`
	}
	// RoleWork names who wants resources in a role, without the roles below it.
	RoleWork struct {
		Frameworks []RoleFramework `json:"frameworks,omitempty"`
		// Waiting has the first 20 apps and runs with tasks that wait.
		Waiting []string `json:"waiting,omitempty"`
	}
	// RoleFramework is a framework that has subscribed to a role.
	RoleFramework struct {
		ID   string `json:"id"`
		Name string `json:"name"`
	}
	// Limit bounds amounts. Fields that are not set have no limit.
	Limit struct {
		CPUs *float64 `json:"cpus,omitempty"`
		Mem  *float64 `json:"mem,omitempty"`
		Disk *float64 `json:"disk,omitempty"`
		GPUs *int64   `json:"gpus,omitempty"`
	}
	// RoleSettings is the body of PUT /dcos/v1/roles/{role}. A weight of 0
	// means 1.
	RoleSettings struct {
		Weight    float64   `json:"weight,omitempty"`
		Limit     Limit     `json:"limit"`
		Guarantee Resources `json:"guarantee"`
		// Force allows a limit below what is consumed, and a guarantee that the
		// cluster cannot meet.
		Force bool `json:"force,omitempty"`
	}
)

// Roles lists roles.
func (c *Client) Roles(ctx context.Context, q Query) (List[Role], error) {
	return list[Role](ctx, c, "roles", q)
}

// PutRole creates a role or changes its settings.
func (c *Client) PutRole(ctx context.Context, role string, in RoleSettings) error {
	return c.do(ctx, call{method: http.MethodPut, path: rolePath(role), body: in}, nil)
}

// RemoveRole deletes a role that nothing refers to.
func (c *Client) RemoveRole(ctx context.Context, role string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: rolePath(role)}, nil)
}

func rolePath(role string) string {
	return "/dcos/v1/roles/" + (&url.URL{Path: role}).EscapedPath()
}
