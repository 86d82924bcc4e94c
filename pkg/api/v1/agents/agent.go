package agents

import (
	"fmt"
	"log/slog"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Config configures the API of an agent.
type Config struct {
	Node dcos.NodeID
	// Cluster is the cluster's id. It stands for the framework id in Mesos' paths.
	Cluster string
	Logs    endpoint.Logs
	Own     endpoint.Logs // the log of this process; nil if none is kept
	Files   Files         // nil turns the files API off
	Images  Images        // nil if the agent has no images
	Console Console       // nil turns exec and attach off
	Usage   TaskUsage     // nil if usage is not measured
	Figures FigureReader  // nil if none can be read
	Log     *slog.Logger
}

type agentServer struct{ Config }

// Dialect returns the API of an agent, which only masters can reach: the logs of
// its tasks as in dcos-log, version 2, the files of their
// sandboxes as in Mesos, its images, and the usage of its tasks.
func Dialect(c Config) api.Dialect {
	a := &agentServer{c}
	d := api.Dialect{Name: "agent", WriteError: api.WriteProblem, Routes: []api.Route{{
		Method: http.MethodGet, Pattern: "/system/v1/agent/{node}/logs/v2/task/{rest...}",
		Access: api.Permitted, Need: endpoint.Need("/logs", auth.ActionRead), Stream: true,
		Handler: api.Handle(c.Log, api.WriteProblem, a.taskLog),
	}, {
		Method: http.MethodGet, Pattern: "/system/v1/agent/{node}/images",
		Access: api.Permitted, Need: endpoint.Need("/nodes", auth.ActionRead),
		Handler: api.Handle(c.Log, api.WriteProblem, a.images),
	}, {
		Method: http.MethodGet, Pattern: "/system/v1/agent/{node}/usage", Access: api.Permitted, Need: endpoint.Need("/apps", auth.ActionRead),
		Handler: api.Handle(c.Log, api.WriteProblem, a.usage),
	}, {
		Method: http.MethodGet, Pattern: "/system/v1/agent/{node}/usage/{task}", Access: api.Permitted, Need: endpoint.Need("/apps", auth.ActionRead),
		Handler: api.Handle(c.Log, api.WriteProblem, a.taskUsage),
	}}}
	for _, pattern := range []string{"/system/v1/agent/{node}/logs/v2/component", "/system/v1/agent/{node}/logs/v2/component/{unit}"} {
		d.Routes = append(d.Routes, api.Route{
			Method: http.MethodGet, Pattern: pattern, Access: api.Permitted, Need: endpoint.Need("/logs", auth.ActionRead), Stream: true,
			Handler: api.Handle(c.Log, api.WriteProblem, a.ownLog),
		})
	}
	if c.Figures != nil {
		d.Routes = append(d.Routes, api.Route{
			Method: http.MethodPost, Pattern: AgentFiguresPath, Access: api.Permitted, Need: endpoint.Need("/apps", auth.ActionExec),
			Handler: api.Handle(c.Log, api.WriteProblem, a.figures),
		})
	}
	if c.Console != nil {
		d.Routes = append(d.Routes, a.consoleRoutes()...)
	}
	if c.Files != nil {
		d.Routes = append(d.Routes, a.fileRoutes()...)
	}
	return d
}

// here returns dcos.ErrNotFound if a request is meant for another node.
func (a *agentServer) here(r *http.Request) error {
	if node := r.PathValue("node"); node != string(a.Node) {
		return fmt.Errorf("this is node %s, not %.80q: %w", a.Node, node, dcos.ErrNotFound)
	}
	return nil
}
