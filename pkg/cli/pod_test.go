package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

const pair = `{"id": "/pair", "containers": [
	{"name": "one", "exec": {"command": {"shell": "sleep 1000"}}, "resources": {"cpus": 0.1, "mem": 32}},
	{"name": "two", "exec": {"command": {"shell": "sleep 1000"}}, "resources": {"cpus": 0.1, "mem": 32}}]}`

func TestPodsAreAddedShownChangedKilledAndRemoved(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.live()
	out, _ := w.run(cmdline.ExitOK, pair, "marathon", "pod", "add", "--dry-run")
	contains(t, out, "create pod /pair with 1 instance")
	out, errs := w.run(cmdline.ExitOK, pair, "marathon", "pod", "add")
	contains(t, out, "Created deployment")
	contains(t, errs, "/pair: 1 of 1 running")
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "pod", "list")
	contains(t, out, "ID", "INSTANCES", "CONTAINERS", "/pair", "1/1", "STABLE")
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "pod", "show", "pair")
	var pod client.PodStatus
	if err := json.Unmarshal([]byte(out), &pod); err != nil || len(pod.Instances) != 1 {
		t.Fatalf("%v: %s", err, out)
	}
	out, _ = w.run(cmdline.ExitOK, "", "task", "list", "--quiet", "pair")
	if ids := strings.Fields(out); len(ids) != 2 || ids[0] != pod.Instances[0].Containers[0].ContainerID {
		t.Errorf("tasks %q, want the two containers of %+v", out, pod.Instances[0])
	}
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "app", "list")
	if strings.Contains(out, "/pair") {
		t.Errorf("a pod is listed as an app:\n%s", out)
	}
	_, errs = w.run(cmdline.ExitOK, strings.Replace(pair, `"/pair",`, `"/pair", "scaling": {"instances": 2},`, 1), "marathon", "pod", "update", "pair")
	contains(t, errs, "/pair: 2 of 2 running")
	_, errs = w.run(cmdline.ExitOK, "", "marathon", "pod", "scale", "pair", "1")
	contains(t, errs, "/pair: 1 of 1 running")
	w.run(cmdline.ExitUsage, "", "marathon", "pod", "scale", "pair", "many")
	w.run(cmdline.ExitOK, "", "marathon", "pod", "scale", "pair", "2")
	_, errs = w.run(cmdline.ExitOK, "", "marathon", "pod", "restart", "pair")
	contains(t, errs, "/pair: 2 of 2 running")
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "pod", "show", "pair")
	if err := json.Unmarshal([]byte(out), &pod); err != nil {
		t.Fatal(err)
	}
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "pod", "kill", "/pair", pod.Instances[0].ID)
	contains(t, out, pod.Instances[0].ID)
	_, errs = w.run(cmdline.ExitOK, "", "marathon", "pod", "remove", "/pair", "--force")
	contains(t, errs, "/pair has been removed")
	w.run(cmdline.ExitNotFound, "", "marathon", "pod", "show", "pair")
	w.run(cmdline.ExitNotFound, pair, "marathon", "pod", "update", "pair")
}
