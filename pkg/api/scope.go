package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// share is the part of the tree of groups on which a request has its route's permission. A
// request that has it on the whole tree has none.
type share struct {
	need    auth.Permission
	granted dcos.Scope
	// sees also holds what a writer may only read, so that a refusal can say what is missing.
	sees dcos.Scope
}

// admit returns the context of a request whose principal has the row's permission.
func (e *entry) admit(ctx context.Context, who auth.Principal) (context.Context, error) {
	if !e.Below || !auth.HasGroups(e.Need.Path) {
		return ctx, e.allow(who)
	}
	granted := auth.ScopeOf(who, e.Need)
	if len(granted) == 0 || granted.All() {
		return ctx, auth.Allow(who, e.Need)
	}
	own := &share{need: e.Need, granted: granted, sees: granted}
	if e.Need.Action != auth.ActionRead {
		own.sees = dcos.NewScope(slices.Concat(granted, auth.ScopeOf(who, auth.Permission{Path: e.Need.Path, Action: auth.ActionRead}))...)
	}
	return context.WithValue(ctx, shareKey, own), nil
}

// AsMaster returns a request with all grants, for what a master does by its own rules because a
// user has asked. Its commands are still proposed in that user's name.
func AsMaster(r *http.Request) *http.Request {
	who := PrincipalOf(r.Context())
	who.Grants = []dcos.Grant{{Path: "/", Actions: []string{auth.ActionFull}}}
	return r.WithContext(context.WithValue(context.WithValue(r.Context(), shareKey, nil), principalKey, who))
}

func shareOf(ctx context.Context) *share {
	own, _ := ctx.Value(shareKey).(*share)
	return own
}

// Cut returns the part of a view that a request may see on its route.
func Cut(ctx context.Context, v state.View) state.View {
	if own := shareOf(ctx); own != nil {
		return v.Within(own.sees)
	}
	return v
}

// Local returns what the request may see of this master's own state, without asking the leader.
func (s State) Local(r *http.Request) state.View { return Cut(r.Context(), s.Feed.View()) }

// MayReach returns dcos.ErrDenied unless the request has its route's permission on an app, job
// or group. The answer does not depend on whether that exists.
func MayReach(r *http.Request, id dcos.AppID) error {
	own := shareOf(r.Context())
	if own == nil || own.granted.Has(id) {
		return nil
	}
	return fmt.Errorf("%w: you have no grant for %s; use an id in %s, or ask an administrator", dcos.ErrDenied, own.need.On(id), own.granted[0])
}

// MayReachTask returns dcos.ErrDenied unless the request's principal has a permission on the app of
// a task. It needs no state, since agents keep sandboxes for longer than masters keep tasks.
func MayReachTask(r *http.Request, need auth.Permission, id dcos.TaskID) error {
	if app := id.App(); !app.OfFramework() {
		need = need.On(app)
	}
	return auth.Allow(PrincipalOf(r.Context()), need)
}

// TaskAfter returns the segment of a path that follows a prefix, or "". MayReachTask then asks for
// the permission on all apps.
func TaskAfter(prefix, path string) dcos.TaskID {
	rest, ok := strings.CutPrefix(path, prefix)
	segments := strings.Split(rest, "/")
	if !ok || slices.Contains(segments, "..") {
		return ""
	}
	return dcos.TaskID(segments[0])
}

// MayChange returns an error if commands change what lies outside the grants of the request's
// principal. State.Admit includes it.
func MayChange(r *http.Request, v state.View, cmds ...state.Command) error {
	if shareOf(r.Context()) == nil {
		return nil
	}
	ids, err := Cut(r.Context(), v).Touches(state.All{Commands: cmds})
	for _, id := range ids {
		if err := MayReach(r, id); err != nil {
			return err
		}
	}
	return err
}
