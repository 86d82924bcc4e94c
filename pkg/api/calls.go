package api

import (
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Call is one of the things that a route with Route.Calls can be asked for. The
// server treats it as it would a route with these fields.
type Call struct {
	// Need is required in addition to the route's access, unless it is zero.
	Need  auth.Permission
	Below bool
	// Writes says that the call may do more than read.
	Writes     bool
	DryRun     bool
	Stream     bool
	AnsweredBy Place
	Handler    http.HandlerFunc
	// Subscription marks a Stream that is a framework's. Those have limits of their own.
	Subscription bool
	// Relay, if set, wraps the answer on a master that forwards the call.
	Relay func(http.ResponseWriter) http.ResponseWriter
}

// call returns the row for the call in a request's body, which is in memory, if the
// principal may make it.
func (e *entry) call(r *http.Request, who auth.Principal) (*entry, error) {
	var doc []byte
	if b, ok := r.Body.(*body); ok {
		doc = b.b
	}
	c, err := e.Calls(r, doc)
	if err != nil {
		return nil, err
	}
	row := &entry{dialect: e.dialect, reads: !c.Writes, subscription: c.Subscription, relay: c.Relay, Route: Route{
		Method: e.Method, Pattern: e.Pattern, Access: e.Access, Need: c.Need, Below: c.Below,
		AnsweredBy: c.AnsweredBy, Stream: c.Stream, Handler: c.Handler,
	}}
	if c.Need != (auth.Permission{}) {
		if err := row.allow(who); err != nil {
			return nil, err
		}
	}
	if !c.Writes {
		return row, nil
	}
	dry, err := DryRun(r)
	if dry && !c.DryRun {
		return nil, fmt.Errorf("%w: dryRun: this call does not support it; nothing was changed", dcos.ErrInvalid)
	}
	return row, err
}

// allow returns an error unless a principal has the row's permission.
func (e *entry) allow(who auth.Principal) error {
	if e.Below {
		return auth.AllowBelow(who, e.Need)
	}
	return auth.Allow(who, e.Need)
}
