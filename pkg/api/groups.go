package api

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

// Deployed is the outcome of State.Deploy.
type Deployed struct {
	group.Plan
	View state.View // from which it was planned
	// Item has the deployment and its version. The state keeps none for a dry run, or for a plan
	// without actions.
	Item state.Item
	Dry  bool
}

// Deploy plans a group deployment for what wanted returns, checks it as the request's principal, and
// starts it unless the request is a dry run. It plans again if the state changes in the meantime.
// It sets the plan's warnings in the answer.
func (s State) Deploy(w http.ResponseWriter, r *http.Request, wanted func(state.View) (group.Wanted, error)) (out Deployed, err error) {
	if out.Dry, err = DryRun(r); err != nil {
		return out, err
	}
	for try := 1; ; try++ {
		out.View, err = s.Checked(r, func(v state.View) error {
			want, err := wanted(v)
			if err == nil {
				out.Plan, err = group.Make(v, want)
			}
			if err != nil {
				return err
			}
			return s.CheckPlan(r, v, &out.Plan)
		})
		if err != nil {
			return out, err
		}
		var res state.Result
		if out.Dry || out.Idle() {
			_, res, _ = out.View.Try(s.Time(), out.Start)
			err = NameRival(r, res.Err())
		} else {
			res, err = s.Propose(r, out.Start)
		}
		if err == nil {
			out.Item = res.Items[0]
			Warn(w, out.Warnings...)
			return out, nil
		}
		if !errors.Is(err, state.ErrOutdated) || try == maxDecisions {
			return out, err
		}
	}
}

// CheckPlan returns an error if the request's principal may not start a plan, or if one of its apps
// could not go on with its volumes.
func (s State) CheckPlan(r *http.Request, v state.View, p *group.Plan) error {
	if err := MayChange(r, v, p.Start); err != nil { // first, so that no other error tells about what lies outside
		return err
	}
	for i := range p.Start.Actions {
		if a := &p.Start.Actions[i]; a.Put.App != nil {
			if err := app.CheckVolumes(v, a.Put.App); err != nil {
				return state.ErrAction{Target: a.Target, Err: named(a.Target.ID, err)}
			}
		}
	}
	return s.Admit(r, v, p.Start)
}

// named puts the id of an app before the paths of its field errors.
func named(id dcos.AppID, err error) error {
	if fields := new(dcos.InvalidFields); errors.As(err, &fields) {
		for i := range fields.Fields {
			fields.Fields[i].Path = fmt.Sprintf("/apps/%s%s", id, fields.Fields[i].Path)
		}
	}
	return err
}
