package client

import (
	"context"
	"net/http"
	"net/url"
)

type (
	// Framework is an outside scheduler that speaks Mesos' API.
	Framework struct {
		ID    string `json:"id"`
		Name  string `json:"name"`
		State string `json:"state"` // connected, disconnected, removed
		// Why explains a state other than connected, or why it may launch nothing.
		Why string `json:"why,omitempty"`
		// Owner is the dcos user as whom it acts. Principal is what it calls itself.
		Owner        string   `json:"owner"`
		Principal    string   `json:"principal,omitempty"`
		Roles        []string `json:"roles" null:"never"`
		Capabilities []string `json:"capabilities,omitempty"`
		// Hostname and WebUI are what the framework says of itself. WebUI is an http or https URL.
		Hostname string `json:"hostname,omitempty"`
		WebUI    string `json:"webui,omitempty"`
		// Path is the group below which its tasks lie, as far as secrets and logs are concerned.
		Path string `json:"path"`
		// FailoverSeconds is how long it may stay disconnected before it is torn down.
		FailoverSeconds float64 `json:"failoverSeconds"`
		// Tasks counts those that have not ended. Holds is what they and their executors hold.
		Tasks        int       `json:"tasks"`
		Holds        Resources `json:"holds"`
		CreatedAt    string    `json:"createdAt"`
		SubscribedAt string    `json:"subscribedAt"` // the last time
		RemovedAt    string    `json:"removedAt,omitempty"`
	}
	// FrameworkTask is a task as its framework knows it.
	FrameworkTask struct {
		ID   string `json:"id"` // chosen by the framework, which may use it again
		Name string `json:"name"`
		// Status is the state in a word for users: see StateWord. State is Mesos' name for it.
		Status  string `json:"status"`
		State   string `json:"state"`
		Reason  string `json:"reason,omitempty"`
		Message string `json:"message,omitempty"`
		Role    string `json:"role"`
		// Container is the id of the Task that runs it, which gives access to logs and files.
		// The tasks of a custom Executor share one.
		Container string    `json:"container"`
		Executor  string    `json:"executor,omitempty"`
		Node      string    `json:"node"`
		Hostname  string    `json:"hostname,omitempty"`
		Need      Resources `json:"need"`
		Exit      *Exit     `json:"exit,omitempty"`
		// Unacknowledged counts the updates that the framework has not acknowledged.
		Unacknowledged int    `json:"unacknowledged,omitempty"`
		CreatedAt      string `json:"createdAt"`
		StartedAt      string `json:"startedAt,omitempty"`
		EndedAt        string `json:"endedAt,omitempty"`
	}
)

// Frameworks lists the frameworks, with the newest of those that were removed.
func (c *Client) Frameworks(ctx context.Context, q Query) (List[Framework], error) {
	return list[Framework](ctx, c, "frameworks", q)
}

// Framework returns a framework by its id, or by a name that only it has.
func (c *Client) Framework(ctx context.Context, name string) (Framework, error) {
	var out Framework
	return out, c.get(ctx, frameworkPath(name), nil, &out)
}

// FrameworkTasks lists the tasks of a framework, newest first, with the last that have ended.
func (c *Client) FrameworkTasks(ctx context.Context, name string, q Query) (List[FrameworkTask], error) {
	return list[FrameworkTask](ctx, c, frameworkPath(name)+"/tasks", q)
}

// WhyFramework explains why a framework gets no offers, or what it does with them.
func (c *Client) WhyFramework(ctx context.Context, name string) (Why, error) {
	var out Why
	return out, c.get(ctx, frameworkPath(name)+"/why", nil, &out)
}

// TeardownFramework removes a framework for good and kills its tasks. It takes only the id.
func (c *Client) TeardownFramework(ctx context.Context, id string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: "/dcos/v1/" + frameworkPath(id)}, nil)
}

func frameworkPath(name string) string { return "frameworks/" + url.PathEscape(name) }
