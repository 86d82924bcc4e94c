package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// podDoc returns a pod with an init container that writes to a volume, a
// container that reads it and appends its id to a file in a persistent volume,
// and two sidecars.
func podDoc(id string) map[string]any {
	container := func(name, kind, command string) map[string]any {
		c := map[string]any{
			"name": name, "resources": map[string]any{"cpus": 0.1, "mem": 32}, "exec": map[string]any{"command": map[string]any{"shell": command}},
			"volumeMounts": []any{map[string]any{"name": "data", "mountPath": "data"}},
		}
		if kind != "" {
			c["kind"] = kind
		}
		return c
	}
	web := container("web", "", "echo $MESOS_TASK_ID >>kept/lines; cat data/page; while [ ! -e data/fail ]; do sleep 0.1; done; rm data/fail; exit 3")
	web["volumeMounts"] = append(web["volumeMounts"].([]any), map[string]any{"name": "kept", "mountPath": "kept"})
	web["check"] = map[string]any{"exec": map[string]any{"command": map[string]any{"shell": "exit 7"}}, "intervalSeconds": 1, "delaySeconds": 0}
	return map[string]any{
		"id": id, "volumes": []any{map[string]any{"name": "data"}, map[string]any{"name": "kept", "persistent": map[string]any{"size": 16}}},
		"scheduling": map[string]any{"backoff": map[string]any{"backoff": 0.1, "maxLaunchDelay": 1}},
		"containers": []any{
			container("prepare", "init", "echo prepared > data/page; sleep 1"),
			web,
			container("log", "sidecar", "cat data/page; exec sleep 100000"),
			container("watch", "sidecar", "exec sleep 100000"),
		},
	}
}

// podRuns waits until a pod has one instance and all its containers except the
// init container are running. The container with id old must be gone.
func (c *cluster) podRuns(t *testing.T, id string, old string) client.PodInstance {
	t.Helper()
	var out client.PodInstance
	eventually(t, 2*time.Minute, "pod "+id+" is running", func() error {
		s, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) (client.PodStatus, error) { return api.PodStatus(ctx, id) })
		if err != nil {
			return err
		}
		if len(s.Instances) != 1 || s.Status != "STABLE" || len(s.Instances[0].Containers) == 0 {
			return fmt.Errorf("status %s, %d instances", s.Status, len(s.Instances))
		}
		out = s.Instances[0]
		running := 0
		for _, k := range out.Containers {
			if old != "" && k.ContainerID == old {
				return fmt.Errorf("%s still exists", old)
			}
			if k.Status == "TASK_RUNNING" {
				running++
			}
		}
		if running != 3 {
			return fmt.Errorf("%d containers are running, want 3: %+v", running, out.Containers)
		}
		return nil
	})
	return out
}

// webOf returns the container "web" of an instance.
func webOf(i client.PodInstance) client.PodContainerStatus {
	return i.Containers[slices.IndexFunc(i.Containers, func(k client.PodContainerStatus) bool { return k.Name == "web" })]
}

// TestAgentPodContainersLiveAndEndTogether checks that containers see the files of
// the init container, survive the agent, and are all restarted if one fails or
// the pod is updated. The persistent volume must keep its files. Nothing may be
// left when the pod is deleted.
func TestAgentPodContainersLiveAndEndTogether(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	h := c.agents[0]
	def := podDoc("/shop")
	doc, err := json.Marshal(def)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) (client.Pod, error) {
		pod, _, err := api.CreatePod(ctx, doc)
		return pod, err
	}); err != nil {
		t.Fatal(err)
	}
	first := c.podRuns(t, "/shop", "")
	ids := map[string]string{}
	for _, k := range first.Containers {
		ids[k.Name] = k.ContainerID
	}
	if got := mustRun(t, h, "sh", "-c", "cat /var/lib/dcos/agent/sandboxes/*/@log/stdout"); got != "prepared\n" {
		t.Errorf("a sidecar read %q, want prepared from the init container", got)
	}
	before := strings.Fields(mustRun(t, h, "pgrep", "-f", "sleep 100000"))
	old, err := mainPid(h)
	if err != nil {
		t.Fatal(err)
	}
	c.killUnit(t, h)
	c.restarted(t, h, old, time.Minute)
	if again := c.podRuns(t, "/shop", ""); again.ID != first.ID || len(before) != 2 {
		t.Errorf("instance is %s, was %s; sidecars are %v, want 2", again.ID, first.ID, before)
	}
	if after := strings.Fields(mustRun(t, h, "pgrep", "-f", "sleep 100000")); strings.Join(after, " ") != strings.Join(before, " ") {
		t.Errorf("processes are %v, were %v", after, before)
	}

	mustRun(t, h, "sh", "-c", "cd /var/lib/dcos/agent/sandboxes/*/.shared/data && touch fail")
	next := c.podRuns(t, "/shop", ids["web"])
	if after := strings.Fields(mustRun(t, h, "pgrep", "-f", "sleep 100000")); len(after) != 2 || after[0] == before[0] || next.ID != first.ID {
		t.Errorf("processes are %v, were %v; instance is %s, was %s", after, before, next.ID, first.ID)
	}

	def["environment"] = map[string]any{"TURN": "3"}
	if doc, err = json.Marshal(def); err != nil {
		t.Fatal(err)
	}
	if err := c.ask(t.Context(), func(ctx context.Context, api *client.Client) error {
		_, _, err := api.PutPod(ctx, "/shop", doc, client.Write{Force: true})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	last := c.podRuns(t, "/shop", webOf(next).ContainerID)
	want := []string{ids["web"], webOf(next).ContainerID, webOf(last).ContainerID}
	eventually(t, 30*time.Second, "the volume has the lines of all containers, and the check has run", func() error {
		s, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) (client.PodStatus, error) {
			return api.PodStatus(ctx, "/shop")
		})
		if err != nil || len(s.Instances) != 1 {
			return fmt.Errorf("%d instances, %w", len(s.Instances), err)
		}
		r := webOf(s.Instances[0]).CheckResult
		if got := linesOf(t, h); !slices.Equal(got, want) || r == nil || r.Command == nil || r.Command.ExitCode != 7 {
			return fmt.Errorf("the volume contains %v, want %v; check %+v", got, want, r)
		}
		return nil
	})

	if _, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) (string, error) {
		return api.DeletePod(ctx, "/shop", client.Write{})
	}); err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, "nothing of the pod is left", func() error {
		remaining, err := leftOfTasks(t.Context(), h)
		if err == nil && len(remaining) > 0 {
			err = fmt.Errorf("still there: %s", strings.Join(remaining, "\n"))
		}
		return err
	})
}
