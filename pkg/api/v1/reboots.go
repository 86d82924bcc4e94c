package v1

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/master/cluster/reboot"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) addReboots(rt *Router) {
	const pattern = "reboot"
	rt.Get(pattern, "/nodes", showOne(s, rebootRow), views[client.Reboot]("Show the last rolling reboot"))
	rt.Post(pattern, "/nodes", s.startReboot, does("Drain and reboot machines in turn", (*client.RebootRequest)(nil)))
	rt.Delete(pattern, "/nodes", func(w http.ResponseWriter, r *http.Request) error {
		return s.change(w, r, "reboot no further machine, and end the drains", state.CancelReboot{})
	}, does("Cancel the rolling reboot", nil))
}

// showOne answers with something of which the cluster has one.
func showOne[T any](s *server, row func(state.View) T) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		v, err := s.State.View(w, r)
		if err == nil {
			api.WriteJSON(w, http.StatusOK, row(v))
		}
		return err
	}
}

// changePlanned is change for a command that follows from the state.
func (s *server) changePlanned(w http.ResponseWriter, r *http.Request, plan func(state.View) (state.Command, []string, error)) error {
	dry, err := api.DryRun(r)
	if err != nil {
		return err
	}
	var would []string
	_, err = s.State.Decide(r, func(v state.View) (cmd state.Command, err error) {
		if cmd, would, err = plan(v); err == nil {
			err = s.State.Try(r, cmd)
		}
		if err != nil || dry {
			return nil, err
		}
		return cmd, nil
	})
	switch {
	case err != nil:
		return err
	case dry:
		return dryRun(w, would...)
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (s *server) startReboot(w http.ResponseWriter, r *http.Request) error {
	var in client.RebootRequest
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	return s.changePlanned(w, r, func(v state.View) (state.Command, []string, error) {
		cmd, would, err := reboot.Plan(v, reboot.Request(in))
		if slices.ContainsFunc(cmd.Machines, func(m state.Member) bool { return m.Master != 0 }) {
			if err := auth.Allow(api.PrincipalOf(r.Context()), need("/cluster/masters", auth.ActionWrite)); err != nil {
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
		out.State = statusRunning
	case r.Done == r.Total:
		out.State = "done"
	case r.Cancelled:
		out.State = "cancelled"
	default:
		out.State = "incomplete"
	}
	for m := range v.RebootMachines() {
		if m.Overdue {
			out.State = statusStopped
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
