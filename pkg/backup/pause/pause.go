// Package pause is how a backup asks its agent to act on the task whose volumes it reads.
//
// It owns the protocol and its client. Each request has a connection of its own, so a backup goes on
// through a restart of the agent. No request names a task or a command: the agent takes both from
// the launch.
package pause

import (
	"encoding/json"
	"fmt"
	"io"
	"time"
)

const (
	// Socket is the name of the socket in the container's sandbox.
	Socket = ".pause"
	// MaxLimit is the longest pause.
	MaxLimit = 5 * time.Minute
	// maxMessage bounds a request or an answer, in bytes.
	maxMessage = 16 << 10
)

// Op is what a request asks for.
type Op string

// The requests. What one has begun ends when the client closes its side of the connection. OpFreeze
// gets a second answer then.
const (
	OpBefore  Op = "before"
	OpAfter   Op = "after"
	OpFreeze  Op = "freeze"
	OpScratch Op = "scratch"
)

// Request is all that a client sends on a connection, as JSON.
type Request struct {
	Op    Op            `json:"op"`
	Limit time.Duration `json:"limit,omitempty"`
	Path  string        `json:"path,omitempty"` // absolute, or relative to the sandbox
}

// Answer is the agent's answer. That to OpScratch comes with a descriptor.
type Answer struct {
	Error       string `json:"error,omitempty"`
	Unsupported bool   `json:"unsupported,omitempty"`
	Held        bool   `json:"held,omitempty"`
}

// ReadRequest reads a request and checks it.
func ReadRequest(from io.Reader) (r Request, err error) {
	if err := json.NewDecoder(io.LimitReader(from, maxMessage)).Decode(&r); err != nil {
		return r, fmt.Errorf("read the request: %w", err)
	}
	switch r.Op {
	case OpBefore, OpAfter, OpScratch:
	case OpFreeze:
		if r.Limit <= 0 || r.Limit > MaxLimit {
			return r, fmt.Errorf("a pause of %v: expected more than 0, and at most %v", r.Limit, MaxLimit)
		}
	default:
		return r, fmt.Errorf("this agent does not know the request %.20q", r.Op)
	}
	return r, nil
}
