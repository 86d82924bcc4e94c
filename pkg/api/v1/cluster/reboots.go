package cluster

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/master/cluster/reboot"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) addReboots(rt *endpoint.Router) {
	const pattern = "reboot"
	rt.Get(pattern, "/nodes", endpoint.ShowOne(s.Server, rebootRow), endpoint.Views[client.Reboot]("Show the last rolling reboot"))
	rt.Post(pattern, "/nodes", s.startReboot, endpoint.Does("Drain and reboot machines in turn", (*client.RebootRequest)(nil)))
	rt.Delete(pattern, "/nodes", func(w http.ResponseWriter, r *http.Request) error {
		return s.Change(w, r, state.CancelReboot{}, "reboot no further machine, and end the drains")
	}, endpoint.Does("Cancel the rolling reboot", nil))
}

func (s *server) startReboot(w http.ResponseWriter, r *http.Request) error {
	var in client.RebootRequest
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	return s.ChangePlanned(w, r, func(v state.View) (state.Command, []string, error) {
		cmd, would, err := reboot.Plan(v, reboot.Request(in))
		if slices.ContainsFunc(cmd.Machines, func(m state.Member) bool { return m.Master != 0 }) {
			if err := auth.Allow(api.PrincipalOf(r.Context()), endpoint.Need("/cluster/masters", auth.ActionWrite)); err != nil {
				return nil, nil, fmt.Errorf("reboot a master: %w", err)
			}
		}
		return cmd, would, err
	})
}

func rebootRow(v state.View) client.Reboot {
	out := client.Reboot{State: "none", Machines: []client.RebootMachine{}}
	r, ok := v.Reboot()
	if !ok {
		return out
	}
	switch out.StartedAt, out.Total, out.Done = r.StartedAt.String(), r.Total, r.Done; {
	case r.Left > 0:
		out.State = present.StatusRunning
	case r.Done == r.Total:
		out.State = "done"
	case r.Cancelled:
		out.State = "cancelled"
	default:
		out.State = "incomplete"
	}
	for m := range v.RebootMachines() {
		if m.Overdue {
			out.State = present.StatusStopped
		}
		if m.Phase == state.RebootWaiting {
			if out.Waiting++; m.Why == "" {
				continue
			}
		}
		out.Machines = append(out.Machines, client.RebootMachine{
			ID: m.ID.String(), Name: m.Name, Phase: string(m.Phase), Since: m.Since.String(), Why: m.Why, Overdue: m.Overdue,
		})
	}
	return out
}
