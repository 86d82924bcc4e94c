package client

import (
	"context"
	"net/http"
)

// Keys describes the cluster's keys and their newest rotation.
type Keys struct {
	// CA is the SHA-256 of the certificate of the CA that signs.
	CA        string `json:"ca"`
	ExpiresAt string `json:"expiresAt"`
	// NewCA is that of the newest rotation. It differs from CA only in the step trust.
	NewCA     string `json:"newCa,omitempty"`
	Rotations int    `json:"rotations"`
	// FromSecret means that the keys follow from a cluster secret, so a rotation needs a new one.
	FromSecret bool `json:"fromSecret"`
	// Step is none, trust, use, retire, renew, grace, services or done. Text says it in a sentence.
	Step  string `json:"step"`
	Text  string `json:"text"`
	Since string `json:"since,omitempty"`
	// These are set during the grace: until when old logins are valid, and clients may know only old CAs.
	OldLoginsUntil  string `json:"oldLoginsUntil,omitempty"`
	OldClientsUntil string `json:"oldClientsUntil,omitempty"`
	// Waiting has the first of the WaitingCount things that hold up the step.
	Waiting      []KeyWait `json:"waiting"`
	WaitingCount int       `json:"waitingCount"`
	Skipped      []string  `json:"skipped"`
}

// KeyWait is something that holds up a rotation.
type KeyWait struct {
	Kind string `json:"kind"` // master, node, service or cluster
	ID   string `json:"id"`
	Name string `json:"name"`
	Why  string `json:"why"`
	// Command lets the rotation go on without it, if that is possible.
	Command string `json:"command,omitempty"`
}

// KeyRotation asks for new keys.
type KeyRotation struct {
	// GraceSeconds is how long clients may go on with what they have; nil means 7 days.
	GraceSeconds *int64 `json:"graceSeconds,omitempty"`
	// Secret is the new cluster secret, which the command line makes. Without it the keys are random.
	Secret string `json:"secret,omitempty"`
	// OldSecret tells whether the first admin's password still follows from it.
	OldSecret string `json:"oldSecret,omitempty"`
}

// KeySkip names nodes and services by their ids.
type KeySkip struct {
	IDs []string `json:"ids"`
}

// KeyChange is the answer to a change of the rotation.
type KeyChange struct {
	Keys Keys `json:"keys"`
	// Token is the caller's login under the new signing key; "" if it does not depend on that key.
	Token string `json:"token,omitempty"`
}

// Keys returns the state of the cluster's keys.
func (c *Client) Keys(ctx context.Context) (Keys, error) {
	var out Keys
	return out, c.do(ctx, call{method: http.MethodGet, path: "/dcos/v1/keys"}, &out)
}

// RotateKeys begins to replace all keys of the cluster. The masters finish that by themselves.
func (c *Client) RotateKeys(ctx context.Context, in KeyRotation) (KeyChange, error) {
	return c.changeKeys(ctx, "rotate", in)
}

// FinishKeyRotation ends the grace of the rotation.
func (c *Client) FinishKeyRotation(ctx context.Context) (KeyChange, error) {
	return c.changeKeys(ctx, "finish", nil)
}

// SkipInKeyRotation lets the rotation go on without waiting for some nodes or services.
func (c *Client) SkipInKeyRotation(ctx context.Context, ids ...string) (KeyChange, error) {
	return c.changeKeys(ctx, "skip", KeySkip{IDs: ids})
}

func (c *Client) changeKeys(ctx context.Context, verb string, body any) (KeyChange, error) {
	var out KeyChange
	return out, c.do(ctx, call{method: http.MethodPost, path: "/dcos/v1/keys/" + verb, body: body}, &out)
}
