package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// podPath returns a pod's path in URLs. It keeps the slashes.
func podPath(id string) string { return "/pods/" + strings.TrimPrefix(appPath(id), "/apps/") }

// Pods returns the definitions of all pods.
func (c *Client) Pods(ctx context.Context) ([]Pod, error) {
	var out []Pod
	return out, c.do(ctx, call{method: http.MethodGet, path: marathonPath + "/pods"}, &out)
}

// PodStatuses returns all pods with their instances.
func (c *Client) PodStatuses(ctx context.Context) ([]PodStatus, error) {
	var out []PodStatus
	return out, c.do(ctx, call{method: http.MethodGet, path: marathonPath + "/pods/::status"}, &out)
}

// Pod returns a pod's definition.
func (c *Client) Pod(ctx context.Context, id string) (Pod, error) {
	var out Pod
	return out, c.do(ctx, call{method: http.MethodGet, path: marathonPath + podPath(id)}, &out)
}

// PodStatus returns a pod with its instances.
func (c *Client) PodStatus(ctx context.Context, id string) (PodStatus, error) {
	var out PodStatus
	return out, c.do(ctx, call{method: http.MethodGet, path: marathonPath + podPath(id) + "::status"}, &out)
}

// PodVersions returns the versions of a pod, newest first.
func (c *Client) PodVersions(ctx context.Context, id string) ([]string, error) {
	var out []string
	return out, c.do(ctx, call{method: http.MethodGet, path: marathonPath + podPath(id) + "::versions"}, &out)
}

// PodVersion returns a pod's definition at a version.
func (c *Client) PodVersion(ctx context.Context, id, version string) (Pod, error) {
	var out Pod
	return out, c.do(ctx, call{method: http.MethodGet, path: marathonPath + podPath(id) + "::versions/" + url.PathEscape(version)}, &out)
}

// CreatePod creates a pod from a definition in Marathon's JSON. It returns the
// pod and the id of the deployment that starts it.
func (c *Client) CreatePod(ctx context.Context, doc []byte) (Pod, string, error) {
	return c.writePod(ctx, Write{}.call(http.MethodPost, "/pods", doc))
}

// PutPod creates or replaces a pod. It returns the pod and the id of the
// deployment that applies the change.
func (c *Client) PutPod(ctx context.Context, id string, doc []byte, w Write) (Pod, string, error) {
	return c.writePod(ctx, w.call(http.MethodPut, podPath(id), doc))
}

// ScalePod changes the number of instances of a pod and returns the id of the
// deployment. It returns dcos.ErrConflict if the pod is changed at the same
// time.
func (c *Client) ScalePod(ctx context.Context, id string, instances int, w Write) (string, error) {
	var def map[string]any // keeps fields that this version does not know
	h, err := c.full(ctx, call{method: http.MethodGet, path: marathonPath + podPath(id)}, &def)
	if err != nil {
		return "", err
	}
	def["scaling"] = map[string]any{"instances": instances}
	if rule, scaled := def["autoscale"].(map[string]any); scaled { // 0 alone would leave a sleeping pod as it is
		rule["suspended"] = instances == 0
	}
	w.IfMatch = strings.Trim(h.Get("ETag"), `"`)
	_, deployment, err := c.writePod(ctx, w.call(http.MethodPut, podPath(id), def))
	return deployment, err
}

// RestartPod replaces all instances of a pod.
func (c *Client) RestartPod(ctx context.Context, id string, w Write) (DeploymentResult, error) {
	out := noDeployment()
	return out, c.do(ctx, w.call(http.MethodPost, podPath(id)+"::restart", struct{}{}), &out)
}

// DeletePod deletes a pod and returns the id of the deployment that stops its
// instances.
func (c *Client) DeletePod(ctx context.Context, id string, w Write) (string, error) {
	_, deployment, err := c.writePod(ctx, w.call(http.MethodDelete, podPath(id), nil))
	return deployment, err
}

// writePod sends a change of a pod. Marathon returns the id of the deployment
// in a header.
func (c *Client) writePod(ctx context.Context, k call) (Pod, string, error) {
	var out Pod
	h, err := c.full(ctx, k, &out)
	return out, h.Get("Marathon-Deployment-Id"), err
}

// KillPodInstances kills instances of a pod and returns them. Each continues
// with new containers; with wipe, new instances replace them.
func (c *Client) KillPodInstances(ctx context.Context, id string, instances []string, wipe bool) ([]KilledInstance, error) {
	k := Write{}.call(http.MethodDelete, podPath(id)+"::instances", instances)
	if wipe {
		k.query.Set("wipe", strconv.FormatBool(wipe))
	}
	var out []KilledInstance
	return out, c.do(ctx, k, &out)
}

// Stable returns the number of instances that are running and, as far as is
// known, healthy.
func (p PodStatus) Stable() int {
	n := 0
	for _, i := range p.Instances {
		if i.Status == "STABLE" {
			n++
		}
	}
	return n
}

// Containers replaces each instance of a pod by its containers, which have
// their own logs, files and exit codes. Other tasks are returned unchanged.
func Containers(tasks []Task) []Task {
	out := make([]Task, 0, len(tasks))
	for _, k := range tasks {
		for _, c := range k.Containers {
			one := k
			one.ID, one.State, one.Status, one.Need, one.Exit, one.Containers = c.ID, c.State, c.Status, c.Need, c.Exit, nil
			if c.Task != "" {
				one.Name, one.Title = c.Task, c.Title
			}
			out = append(out, one)
		}
		if len(k.Containers) == 0 {
			out = append(out, k)
		}
	}
	return out
}
