package cluster

import (
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
)

func controllerRows(s *endpoint.Server) []client.Controller {
	rows := []client.Controller{}
	if s.Controllers == nil {
		return rows
	}
	for _, c := range s.Controllers() {
		row := client.Controller{Name: c.Name, Turns: c.Turns, Seconds: c.Took.Seconds(), Orders: c.Orders, Failures: c.Failures}
		if time.Since(c.FailedAt) < time.Minute {
			row.Failure = c.Failure
		}
		rows = append(rows, row)
	}
	return rows
}

// controllers answers GET /dcos/v1/controllers. An error can name anything, so it needs a grant to read everything.
func (s *server) controllers(w http.ResponseWriter, _ *http.Request) error {
	out := client.Controllers{Items: controllerRows(s.Server)}
	if m, ok := s.State.Feed.View().Master(s.Leader()); ok {
		out.Leader = m.Name
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// ControllerMetrics adds the metrics of the controllers that run on this master.
func ControllerMetrics(s *endpoint.Server, x *endpoint.Exposition) {
	for _, c := range controllerRows(s) {
		who := endpoint.Labels("controller", c.Name)
		x.Count("dcos_controller_turns_total", "Turns that a controller of the leader has taken.", float64(c.Turns), who)
		x.Count("dcos_controller_seconds_total", "Time that a controller has taken to decide.", c.Seconds, who)
		x.Count("dcos_controller_failures_total", "Turns in which a controller has met an error.", float64(c.Failures), who)
		x.Add("dcos_controller_orders", "Requests of a controller to machines or providers that are under way.", float64(c.Orders), who)
	}
}
