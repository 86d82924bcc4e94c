package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
)

// RebalanceRequest says what a plan of rebalancing is to achieve.
type RebalanceRequest struct {
	// Goals are any of "overcommitted", "hot", "spread" and "pack". Without goals and without
	// Empty, a plan has all four.
	Goals []string `json:"goals,omitempty"`
	// Empty names nodes to empty and to deactivate: by id, host name or address, or as in "zone=b".
	Empty []string `json:"empty,omitempty"`
	// Tight fills nodes to the brim, and moves other instances to make room.
	Tight    bool `json:"tight,omitempty"`
	MaxMoves int  `json:"maxMoves,omitempty"`
	// Digest, if set, must be that of the plan, which is otherwise not started.
	Digest string `json:"digest,omitempty"`
}

// RebalancePlan is a list of moves, and what they achieve.
type RebalancePlan struct {
	Summary string `json:"summary"`
	// Number is set if the plan was started. One that would change nothing is not.
	Number uint64 `json:"number,omitempty"`
	// Digest is the same for plans that do the same.
	Digest string `json:"digest"`
	Moves  []Move `json:"moves" null:"never"`
	// NodesBefore and NodesAfter count the nodes in use.
	NodesBefore int        `json:"nodesBefore"`
	NodesAfter  int        `json:"nodesAfter"`
	Emptied     []NodeName `json:"emptied" null:"never"`
	// Obstacles say which goals are not reached, and why.
	Obstacles []RebalanceObstacle `json:"obstacles" null:"never"`
	// Limited means that the plan would go on if it could have more moves.
	Limited bool `json:"limited,omitempty"`
}

// NodeName names a node.
type NodeName struct {
	ID       string `json:"id"`
	Hostname string `json:"hostname"`
}

// Move replaces an instance by a new one on another node.
type Move struct {
	App  string   `json:"app"`
	Task string   `json:"task"`
	From NodeName `json:"from"`
	To   NodeName `json:"to"`
	// Goal is "overcommitted", "hot", "spread", "empty", "pack", or "room" for another move.
	Goal      string `json:"goal"`
	State     string `json:"state"`               // "pending", "moving", "moved" or "skipped"
	Successor string `json:"successor,omitempty"` // the new task
	Why       string `json:"why,omitempty"`       // it was skipped
}

// RebalanceObstacle is why a goal is not reached on a node.
type RebalanceObstacle struct {
	Node NodeName `json:"node"`
	Goal string   `json:"goal"`
	App  string   `json:"app,omitempty"`
	Text string   `json:"text"` // a whole sentence
}

// RebalancePolicy holds the goals for which the leader starts plans by itself.
type RebalancePolicy struct {
	Goals []string `json:"goals" null:"never"` // see RebalanceRequest
}

// RebalanceStatus is the policy of rebalancing, and how far the newest plan has come.
type RebalanceStatus struct {
	Summary string          `json:"summary"`
	Policy  RebalancePolicy `json:"policy"`
	// Overcommitted and Hot are the nodes that need relief.
	Overcommitted []NodeName `json:"overcommitted" null:"never"`
	Hot           []NodeName `json:"hot" null:"never"`

	Number    uint64 `json:"number"`       // of the plan; 0 if there has been none
	State     string `json:"state"`        // "none", "running", "done" or "cancelled"
	By        string `json:"by,omitempty"` // who started it, unless the policy did
	StartedAt string `json:"startedAt,omitempty"`
	EndedAt   string `json:"endedAt,omitempty"`
	Moved     int    `json:"moved"`
	Skipped   int    `json:"skipped"`
	Moves     []Move `json:"moves" null:"never"`
	// Deactivated are the nodes that the plan empties on request. They take no new tasks.
	Deactivated []NodeName `json:"deactivated" null:"never"`
}

// Rebalancing returns the policy of rebalancing and the newest plan.
func (c *Client) Rebalancing(ctx context.Context) (RebalanceStatus, error) {
	var out RebalanceStatus
	return out, c.get(ctx, "rebalance", nil, &out)
}

// PlanRebalance returns a plan, and changes nothing.
func (c *Client) PlanRebalance(ctx context.Context, in RebalanceRequest) (RebalancePlan, error) {
	q := url.Values{"goal": in.Goals, "empty": in.Empty}
	if in.Tight {
		q.Set("tight", "true")
	}
	if in.MaxMoves != 0 {
		q.Set("maxMoves", strconv.Itoa(in.MaxMoves))
	}
	var out RebalancePlan
	return out, c.get(ctx, "rebalance/plan", q, &out)
}

// StartRebalance makes a plan and starts it. It returns before the moves are made.
func (c *Client) StartRebalance(ctx context.Context, in RebalanceRequest) (RebalancePlan, error) {
	var out RebalancePlan
	return out, c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/rebalance", body: in}, &out)
}

// CancelRebalance ends the plan that is being carried out. What has moved stays where it is.
func (c *Client) CancelRebalance(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/rebalance"}, nil)
}

// SetRebalancePolicy replaces the policy of rebalancing.
func (c *Client) SetRebalancePolicy(ctx context.Context, p RebalancePolicy) error {
	if p.Goals == nil {
		p.Goals = []string{}
	}
	return c.do(ctx, call{method: http.MethodPut, path: "/dcos/v1/rebalance/policy", body: p}, nil)
}
