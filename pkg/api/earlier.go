package api

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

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
