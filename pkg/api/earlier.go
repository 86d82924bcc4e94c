package api

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// mayGoBack checks the earlier definitions to which commands lead without containing them, as if
// the request's principal wrote them now. The view is the whole one.
func mayGoBack(r *http.Request, v state.View, cmds []state.Command) error {
	for _, c := range cmds {
		a, how := earlier(v, c)
		if a == nil {
			continue
		}
		put := state.PutApp{App: *a}
		if err := cmp.Or(MayListen(r, v, put), MayJoin(r, v, put)); err != nil {
			return fmt.Errorf("%s: %w", how, err)
		}
	}
	return nil
}

// earlier returns the definition that a command brings back, at once or if its deployment fails,
// and words for that. It returns nil if there is none.
func earlier(v state.View, c state.Command) (_ *dcos.App, how string) {
	switch c := c.(type) {
	case state.CancelDeployment:
		if d, ok := v.Deployment(c.ID); ok && !c.Force {
			after, _, _ := v.Try(v.Time(), c)
			return after.Definition(state.Target{Kind: state.KindApp, ID: d.App}).App, "go back to the earlier definition"
		}
	case state.PutApp:
		if c.App.Rollback == nil || onlyScales(v, &c.App) {
			break
		}
		after, _, _ := v.Try(v.Time(), state.PutApp{App: c.App, Force: true})
		if d, ok := after.DeploymentOf(c.App.ID); ok && d.Care != nil && d.Care.Returns {
			good, _ := after.AppVersion(d.App, d.Good)
			return good, "deploy once without rollback and canary, since a failure would bring back the last good version"
		}
	}
	return nil, ""
}
