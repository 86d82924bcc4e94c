package client

import (
	"context"
	"net/http"
	"net/url"
)

type (
	// Team is a top-level group with a role, a network and a group of users of the same name.
	Team struct {
		Name     string    `json:"name"`
		Limit    Limit     `json:"limit"`
		Consumed Resources `json:"consumed"`
		// Members and Grants are empty unless the caller is a member or may list users.
		Members []string `json:"members"`
		Grants  []Grant  `json:"grants"`
		// Outside lists the apps, services and jobs in its group that are not inside its walls.
		Outside   []string `json:"outside,omitempty"`
		CreatedAt string   `json:"createdAt"`
	}
	// TeamSettings is the body of POST /dcos/v1/teams.
	TeamSettings struct {
		Name string `json:"name"`
		// Limit is the quota. What it leaves out stays as it is if the role exists.
		Limit Limit `json:"limit"`
		// Members are users that exist.
		Members []string `json:"members,omitempty"`
		// Grants are added to those that every team has.
		Grants []Grant `json:"grants,omitempty"`
		// Force allows a limit below what is consumed.
		Force bool `json:"force,omitempty"`
	}
	// TeamChange is the body of PATCH /dcos/v1/teams/{team}. All of it happens, or nothing.
	TeamChange struct {
		// Limit replaces the whole quota, unless it is nil.
		Limit *Limit `json:"limit,omitempty"`
		Force bool   `json:"force,omitempty"`
		// Add and Remove are users.
		Add    []string `json:"add,omitempty"`
		Remove []string `json:"remove,omitempty"`
		Grant  []Grant  `json:"grant,omitempty"`
		Revoke []Grant  `json:"revoke,omitempty"`
	}
)

// Teams lists the teams whose roles the caller may see.
func (c *Client) Teams(ctx context.Context, q Query) (List[Team], error) {
	return list[Team](ctx, c, "teams", q)
}

// Team returns a team.
func (c *Client) Team(ctx context.Context, name string) (Team, error) {
	var out Team
	return out, c.get(ctx, "teams/"+url.PathEscape(name), nil, &out)
}

// CreateTeam makes a team with its group, role, quota and grants.
func (c *Client) CreateTeam(ctx context.Context, in TeamSettings) error {
	return c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/teams", body: in}, nil)
}

// UpdateTeam changes the quota, members or grants of a team.
func (c *Client) UpdateTeam(ctx context.Context, name string, in TeamChange) error {
	return c.do(ctx, call{method: http.MethodPatch, path: "/dcos/v1/teams/" + url.PathEscape(name), body: in}, nil)
}

// RemoveTeam takes the team's grants from its members. Its apps, data and quota stay.
func (c *Client) RemoveTeam(ctx context.Context, name string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/teams/" + url.PathEscape(name)}, nil)
}
