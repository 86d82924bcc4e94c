package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The JSON types of groups.
type (
	// Group is a group of apps and pods, as Marathon's API shows it.
	Group struct {
		ID           string      `json:"id"`
		Apps         []App       `json:"apps" null:"never"`
		Groups       []*Group    `json:"groups" null:"never"`
		Pods         []PodStatus `json:"pods" null:"never"`
		Dependencies []string    `json:"dependencies" null:"never"`
		EnforceRole  bool        `json:"enforceRole"`
		Version      string      `json:"version"`
	}
	// GroupDeployment is a change of several things, in steps. It is kept after its end.
	GroupDeployment struct {
		ID      string `json:"id"`    // "" in the answer to a write that had nothing to change
		Group   string `json:"group"` // contains all that it changes
		Version string `json:"version"`
		State   string `json:"state" enum:"running,succeeded,failed,cancelled,superseded"`
		// Why says what it waits for, or why it has not succeeded.
		Why       string `json:"why,omitempty"`
		By        string `json:"by,omitempty"`
		Rollback  bool   `json:"rollback,omitempty"` // it goes back to earlier definitions
		StartedAt string `json:"startedAt"`
		EndedAt   string `json:"endedAt,omitempty"`
		// CurrentStep counts from 1. It stays where the deployment has ended.
		CurrentStep int `json:"currentStep"`
		TotalSteps  int `json:"totalSteps"`
		// Steps is left out in lists.
		Steps []GroupStep `json:"steps,omitempty"`
	}
	// GroupStep is a set of actions that are carried out side by side.
	GroupStep struct {
		Actions []GroupAction `json:"actions" null:"never"`
	}
	// GroupAction is what a group deployment does to one thing.
	GroupAction struct {
		Action string `json:"action" enum:"create,update,scale,remove,run,await"`
		Kind   string `json:"kind" enum:"app,pod,service,job,group"`
		ID     string `json:"id"` // of a job: its path
		// State is skipped if the deployment ended before its turn, and left if it ended meanwhile.
		State string `json:"state" enum:"pending,running,done,failed,skipped,left"`
		// Why says what it waits for, or why it has failed.
		Why string `json:"why,omitempty"`
		// Stuck is set while it waits for something that time alone may not bring.
		Stuck string `json:"stuck,omitempty" enum:"unplaced,crashing,canary"`
		// Deployment is that of the app, and Run the run of the job, that it has started.
		Deployment string `json:"deployment,omitempty"`
		Run        string `json:"run,omitempty"`
	}
	// GroupRollback asks that a group goes back.
	GroupRollback struct {
		// Version is one of the group's. Without it, the group goes back to the definitions before
		// its last deployment, and keeps the instance counts which that has not set.
		Version string `json:"version,omitempty"`
	}
	// GroupScale asks that the instances of a group's apps are multiplied, and rounded up.
	GroupScale struct {
		Factor *float64 `json:"factor"`
	}
)

// The states of a GroupDeployment.
const (
	GroupRunning    = "running"
	GroupSucceeded  = "succeeded"
	GroupFailed     = "failed"
	GroupCancelled  = "cancelled"
	GroupSuperseded = "superseded"
)

// The states of a GroupAction.
const (
	ActionPending = "pending"
	ActionRunning = "running"
	ActionDone    = "done"
	ActionFailed  = "failed"
	ActionSkipped = "skipped"
	ActionLeft    = "left"
)

// The values of GroupAction.Stuck.
const (
	StuckUnplaced = "unplaced" // instances wait for a node
	StuckCrashing = "crashing" // tasks keep ending
	StuckCanary   = "canary"   // canaries wait for a person
)

// ErrNotDeployed reports that a group deployment has ended without success.
var ErrNotDeployed = errors.New("the deployment did not succeed")

// Err returns ErrNotDeployed, with the reason, if the deployment has ended without success.
func (d *GroupDeployment) Err() error {
	if d.State == GroupRunning || d.State == GroupSucceeded {
		return nil
	}
	return fmt.Errorf("%s: %w: %s", d.Group, ErrNotDeployed, d.Why)
}

// groupPath returns a group's path in URLs: "" for the root.
func groupPath(id string) string {
	return strings.TrimSuffix(strings.TrimPrefix(appPath(id), "/apps"), "/")
}

// Group returns a group with all that is below it. "/" is the root.
func (c *Client) Group(ctx context.Context, id string) (Group, error) {
	var out Group
	return out, c.do(ctx, call{method: http.MethodGet, path: marathonPath + "/groups" + groupPath(id)}, &out)
}

// GroupVersions returns the versions of a group, newest first.
func (c *Client) GroupVersions(ctx context.Context, id string) ([]string, error) {
	var out []string
	return out, c.do(ctx, call{method: http.MethodGet, path: marathonPath + "/groups" + groupPath(id) + "/versions"}, &out)
}

// GroupVersion returns a group as it was at a version.
func (c *Client) GroupVersion(ctx context.Context, id, version string) (Group, error) {
	var out Group
	return out, c.do(ctx, call{method: http.MethodGet, path: marathonPath + "/groups" + groupPath(id) + "/versions/" + url.PathEscape(version)}, &out)
}

// CreateGroup creates a group from a definition in Marathon's JSON.
func (c *Client) CreateGroup(ctx context.Context, doc []byte, w Write) (DeploymentResult, error) {
	out := noDeployment()
	return out, c.do(ctx, w.call(http.MethodPost, "/groups", doc), &out)
}

// PutGroup creates or updates a group. If doc has apps, the group's other apps are removed, and
// likewise with groups.
func (c *Client) PutGroup(ctx context.Context, id string, doc []byte, w Write) (DeploymentResult, error) {
	out := noDeployment()
	return out, c.do(ctx, w.call(http.MethodPut, "/groups"+groupPath(id), doc), &out)
}

// DeleteGroup removes a group with its apps and pods. Persistent volumes, jobs and services stay.
func (c *Client) DeleteGroup(ctx context.Context, id string, w Write) (DeploymentResult, error) {
	out := noDeployment()
	return out, c.do(ctx, w.call(http.MethodDelete, "/groups"+groupPath(id), nil), &out)
}

// ScaleGroup multiplies the instances of all apps below a group, and rounds up.
func (c *Client) ScaleGroup(ctx context.Context, id string, factor float64, w Write) (GroupDeployment, error) {
	return c.changeGroup(ctx, "scale", id, GroupScale{Factor: &factor}, w)
}

// RollBackGroup restores the definitions of a version or, if that is "", those before the group's
// last deployment, which it supersedes if that still runs. No job runs.
func (c *Client) RollBackGroup(ctx context.Context, id, version string, w Write) (GroupDeployment, error) {
	return c.changeGroup(ctx, "rollback", id, GroupRollback{Version: version}, w)
}

func (c *Client) changeGroup(ctx context.Context, verb, id string, body any, w Write) (GroupDeployment, error) {
	var out GroupDeployment
	k := w.call(http.MethodPost, "", body)
	k.path = "/dcos/v1/groups/" + verb + "/" + strings.TrimPrefix(groupPath(id), "/")
	return out, c.do(ctx, k, &out)
}

// GroupDeployments lists the group deployments that are kept, newest first, without their steps.
func (c *Client) GroupDeployments(ctx context.Context, q Query) (List[GroupDeployment], error) {
	return list[GroupDeployment](ctx, c, "group-deployments", q)
}

// GroupDeployment returns a group deployment with its steps. CancelDeployment ends it.
func (c *Client) GroupDeployment(ctx context.Context, id string) (GroupDeployment, error) {
	var out GroupDeployment
	return out, c.get(ctx, "group-deployments/"+url.PathEscape(id), nil, &out)
}

// retryWaitAfter is the pause after which a wait asks a cluster again that did not answer.
const retryWaitAfter = 250 * time.Millisecond

// WaitGroupDeployment waits until a group deployment has ended, and returns it with its Err. progress,
// if not nil, is called with its first and last state, when it has got further, and every second.
// The wait survives lost connections and changes of the leader; it ends with ctx. The id "" stands for
// a deployment that had nothing to change.
func (c *Client) WaitGroupDeployment(ctx context.Context, id string, progress func(GroupDeployment)) (GroupDeployment, error) {
	if id == "" {
		return GroupDeployment{State: GroupSucceeded}, nil
	}
	var last GroupDeployment
	k := call{method: http.MethodGet, path: "/dcos/v1/group-deployments/" + url.PathEscape(id)}
	for {
		var d GroupDeployment
		switch h, err := c.full(ctx, k, &d); {
		case err == nil:
			if last = d; progress != nil {
				progress(d)
			}
			if d.State != GroupRunning {
				return d, d.Err()
			}
			k.query = url.Values{"after": {strings.Trim(h.Get("ETag"), `"`)}}
		case ctx.Err() != nil:
			return last, fmt.Errorf("wait for deployment %s: %w: %w", id, dcos.ErrUnavailable, ctx.Err())
		case !errors.Is(err, dcos.ErrUnavailable) && !errors.Is(err, dcos.ErrUnknown):
			return last, fmt.Errorf("wait for deployment %s: %w", id, err)
		default:
			select {
			case <-time.After(retryWaitAfter):
			case <-ctx.Done():
			}
		}
	}
}
