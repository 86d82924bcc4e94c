package client

import (
	"context"
	"net/http"
	"net/url"
	"strings"
)

// servicePath returns the path of a service's own API. The id keeps its slashes.
func servicePath(id, below string) string {
	return "/service/" + strings.TrimPrefix(appPath(id), "/apps/") + "/v1/" + below
}

func (c *Client) service(ctx context.Context, method, id, below string, q url.Values, body, into any) error {
	return c.do(ctx, call{method: method, path: servicePath(id, below), query: q, body: body}, into)
}

// ServicePlans returns the names of a service's plans.
func (c *Client) ServicePlans(ctx context.Context, id string) ([]string, error) {
	var out []string
	return out, c.service(ctx, http.MethodGet, id, "plans", nil, nil, &out)
}

// ServicePlan returns a plan of a service with the state of its steps.
func (c *Client) ServicePlan(ctx context.Context, id, plan string) (ServicePlan, error) {
	var out ServicePlan
	k := call{method: http.MethodGet, path: servicePath(id, "plans/"+url.PathEscape(plan)), also: http.StatusExpectationFailed}
	return out, c.do(ctx, k, &out)
}

// StartPlan starts a plan of a service.
func (c *Client) StartPlan(ctx context.Context, id, plan string, params map[string]string) (ServiceAnswer, error) {
	if params == nil {
		params = map[string]string{}
	}
	var out ServiceAnswer
	return out, c.service(ctx, http.MethodPost, id, "plans/"+url.PathEscape(plan)+"/start", nil, params, &out)
}

// PlanCommand is what an operator can do to a plan that is under way.
type PlanCommand string

// The commands, by their names in the API.
const (
	PlanStop          PlanCommand = "stop"          // ends the plan
	PlanPause         PlanCommand = "interrupt"     // starts no further step
	PlanResume        PlanCommand = "continue"      // goes on after a pause
	PlanForceRestart  PlanCommand = "restart"       // does steps again
	PlanForceComplete PlanCommand = "forceComplete" // goes on as if steps were complete
	PlanForce         PlanCommand = "force"         // goes on, and stops instances without asking the service
)

// ControlPlan commands a plan. An empty phase or step means all of them.
func (c *Client) ControlPlan(ctx context.Context, id, plan string, do PlanCommand, phase, step string) (ServiceAnswer, error) {
	q := url.Values{}
	if phase != "" {
		q.Set("phase", phase)
	}
	if step != "" {
		q.Set("step", step)
	}
	var out ServiceAnswer
	return out, c.service(ctx, http.MethodPost, id, "plans/"+url.PathEscape(plan)+"/"+string(do), q, nil, &out)
}

// ServicePods returns the instances of a service.
func (c *Client) ServicePods(ctx context.Context, id string) (ServicePods, error) {
	var out ServicePods
	return out, c.service(ctx, http.MethodGet, id, "pod/status", nil, nil, &out)
}

// ServicePod returns an instance of a service, such as node-1.
func (c *Client) ServicePod(ctx context.Context, id, pod string) (ServicePod, error) {
	var out ServicePod
	return out, c.service(ctx, http.MethodGet, id, "pod/"+url.PathEscape(pod)+"/status", nil, nil, &out)
}

// ServicePodInfo returns the tasks of an instance in the SDK's form.
func (c *Client) ServicePodInfo(ctx context.Context, id, pod string) ([]map[string]any, error) {
	var out []map[string]any
	return out, c.service(ctx, http.MethodGet, id, "pod/"+url.PathEscape(pod)+"/info", nil, nil, &out)
}

// RestartServicePod restarts an instance of a service where it is.
func (c *Client) RestartServicePod(ctx context.Context, id, pod string) (ServicePodChange, error) {
	var out ServicePodChange
	return out, c.service(ctx, http.MethodPost, id, "pod/"+url.PathEscape(pod)+"/restart", nil, nil, &out)
}

// ReplaceServicePod gives up an instance of a service with its volumes, and starts
// it again where there is room.
func (c *Client) ReplaceServicePod(ctx context.Context, id, pod string) (ServicePodChange, error) {
	var out ServicePodChange
	return out, c.service(ctx, http.MethodPost, id, "pod/"+url.PathEscape(pod)+"/replace", nil, nil, &out)
}

// ServiceEndpoints returns the names of a service's endpoints.
func (c *Client) ServiceEndpoints(ctx context.Context, id string) ([]string, error) {
	var out []string
	return out, c.service(ctx, http.MethodGet, id, "endpoints", nil, nil, &out)
}

// ServiceEndpoint returns the addresses of an endpoint, or a file for clients.
func (c *Client) ServiceEndpoint(ctx context.Context, id, endpoint string) (ServiceEndpoint, error) {
	var out ServiceEndpoint
	return out, c.service(ctx, http.MethodGet, id, "endpoints/"+url.PathEscape(endpoint), nil, nil, &out)
}

// ServiceClientFile returns a service's file for clients. Unlike ServiceEndpoint it fills in
// the passwords, which needs a grant on /secret-values for each.
func (c *Client) ServiceClientFile(ctx context.Context, id, file string) (ServiceEndpoint, error) {
	var out ServiceEndpoint
	return out, c.do(ctx, call{method: http.MethodGet, path: "/dcos/v1/client-files/" + url.PathEscape(file) + strings.TrimPrefix(appPath(id), "/apps")}, &out)
}

// ServiceConfiguration returns the wanted configuration of a service.
func (c *Client) ServiceConfiguration(ctx context.Context, id string) (ServiceConfiguration, error) {
	var out ServiceConfiguration
	return out, c.service(ctx, http.MethodGet, id, "configurations/target", nil, nil, &out)
}
