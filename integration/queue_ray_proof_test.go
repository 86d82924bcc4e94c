//go:build proof

package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

const rayImage = "rayproject/ray:2.61.0-py311"

// rayOptions are sizes with which several workers share a host.
const rayOptions = `{"service": {"idle_seconds": 8}, "head": {"mem": 3072}, "workers": {"cpus": 1, "mem": 1536, "max": 3},
	"gpu_workers": {"cpus": 1, "mem": 1024, "max": 1}}`

// rayCluster has two agents, whose size does not depend on this machine's.
func rayCluster(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t, 1, 0)
	for _, h := range c.more(t, "a1", "a2") {
		c.agents = append(c.agents, h)
		_, err := install(t.Context(), h, slices.Concat(c.joinArgs["agent"], c.mirror(), []string{"--set", "resources=cpus:4;mem:8192"})...)
		must(t, err)
	}
	must(t, c.waitHealthy(t.Context()))
	c.offer(t, rayImage)
	return c
}

// rayService is an installed package ray.
type rayService struct {
	*cluster
	id string
}

// head runs a script beside the head, where it has the token.
func (r rayService) head(t *testing.T, script string) (string, error) {
	t.Helper()
	return r.dcosWithin(t, patient(5*time.Minute), "task", "exec", r.id[1:]+"/head-0", "--", "sh", "-ec", script)
}

func (r rayService) mustHead(t *testing.T, script string) string {
	t.Helper()
	out, err := r.head(t, script)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// submit starts a program as a job, with nothing but the file for clients.
func (r rayService) submit(t *testing.T, name, program string) {
	t.Helper()
	env := r.mustDcos(t, "service", "endpoints", r.id, "client.env")
	env = regexp.MustCompile(`'?<secret [^>]*>'?`).ReplaceAllLiteralString(env, "$(cat /etc/ray/token)")
	r.mustHead(t, fmt.Sprintf("unset RAY_AUTH_MODE RAY_AUTH_TOKEN_PATH; set -a\n%s\nmkdir /tmp/job-%s; cd /tmp/job-%[2]s; cat >main.py <<'END'\n%s\nEND\n"+
		"ray job submit --no-wait --submission-id %[2]s --working-dir . -- python main.py", env, name, program))
}

// printed waits for a line of a job, and returns its words.
func (r rayService) printed(t *testing.T, job, first string) (words []string) {
	t.Helper()
	eventually(t, 5*time.Minute, "the job prints "+first, func() error {
		out, err := r.head(t, "cat /tmp/ray/session_latest/logs/job-driver-"+job+".log")
		if strings.Contains(out, "Traceback") {
			t.Fatalf("the job has failed:\n%s", out)
		}
		if words = strings.Fields(regexp.MustCompile(`(?m)^` + first + `\b.*`).FindString(out)); len(words) == 0 {
			_ = pause(t.Context(), time.Second)
			return errors.Join(err, errors.New(out))
		}
		return nil
	})
	return words
}

// workers returns the tasks of the workers that have not ended, by the names of their instances.
func (r rayService) workers(ctx context.Context) (map[string]client.Task, error) {
	all, err := answer(ctx, r.cluster, func(ctx context.Context, api *client.Client) (client.List[client.Task], error) {
		return api.Tasks(ctx, client.Query{})
	})
	out := map[string]client.Task{}
	for _, k := range all.Items {
		if name, ok := strings.CutPrefix(k.App, r.id+"/"); ok && name != "head-0" && k.EndedAt == "" {
			out[name] = k
		}
	}
	return out, err
}

// has waits until there are so many workers, and returns them.
func (r rayService) has(t *testing.T, n int) (all map[string]client.Task) {
	t.Helper()
	eventually(t, 3*time.Minute, fmt.Sprintf("there are %d workers", n), func() (err error) {
		if all, err = r.workers(t.Context()); err == nil && len(all) != n {
			_ = pause(t.Context(), time.Second)
			err = fmt.Errorf("there are %+v", all)
		}
		return err
	})
	return all
}

// tellsOnFailure logs what Ray's autoscaler has done if the test fails.
func (r rayService) tellsOnFailure(t *testing.T) {
	if t.Failed() {
		why, _ := r.dcos(t, "why", r.id)
		logs, _ := r.dcos(t, "service", "log", r.id)
		t.Logf("%s\n%s", why, logs)
		own, _ := r.head(t, "cd /tmp/ray/session_latest/logs; tail -n 40 monitor.log monitor.err job-driver-* raylet.err")
		t.Log(own)
	}
}

func TestQueueRayGrowsItsWorkersAndGivesThemBackBesideAWebApp(t *testing.T) {
	server, s := buildWebapp(t), storefrontOn(t, rayCluster(t))
	for _, h := range s.agents {
		must(t, h.Copy(server, webappPath))
	}
	s.deploy(t, "shop", 2, 0, s.agents...)
	load := s.load(t)
	r := rayService{s.cluster, "/ray"}
	defer r.tellsOnFailure(t)
	s.packageInstall(t, "ray", rayOptions)
	s.says(t, "why ray", "head-0 asks for 0 instances of worker")
	r.has(t, 0)

	for header, want := range map[string]string{"Accept: */*": "401 Unauthorized", "Authorization: Bearer wrong": "403 Forbidden"} {
		out, err := r.head(t, `wget -O - --header '`+header+`' --post-data '{"entrypoint": "true"}' http://head-0.ray.dcos:8265/api/jobs/ 2>&1`)
		if err == nil || !strings.Contains(out, want) {
			t.Errorf("a job with %q: got %v, want %s:\n%s", header, err, want, out)
		}
	}

	program, err := os.ReadFile("testdata/ray/demand.py")
	must(t, err)
	r.submit(t, "demand", string(program))
	if got, want := strings.Join(r.printed(t, "demand", "task"), " "), "task cpus 1.0 limit 1536 shm 1536 memory 1076.0 objects 460.0"; got != want {
		t.Errorf("the worker's sizes: %s, want %s", got, want)
	}
	r.mustHead(t, "touch /tmp/task")

	r.printed(t, "demand", "group")
	three := r.has(t, 3) // on two hosts
	r.mustHead(t, "touch /tmp/group")

	held := r.printed(t, "demand", "held")[2:]
	for name, k := range r.has(t, 2) {
		if !slices.Contains(held, name) || k.ID != three[name].ID {
			t.Errorf("%s runs as %s, want only %v, which hold an actor and an object, of %+v", name, k.ID, held, three)
		}
	}
	throughout(t, 15*time.Second, "the workers with the actor and the object stay", func() error {
		all, err := r.workers(t.Context())
		if err == nil && len(all) != 2 {
			err = fmt.Errorf("there are %+v", all)
		}
		return err
	})
	r.mustHead(t, "touch /tmp/held")
	if got := strings.Join(r.printed(t, "demand", "kept"), " "); got != "kept 2 100" {
		t.Errorf("got %q, want the actor's count of 2 and the object's 100 MiB", got)
	}

	s.awaitOutput(t, `(?s)gpu-worker-\d+.*(GPU|gpus)`, "why", "ray") // no host has one
	r.mustHead(t, "touch /tmp/gpu")
	r.has(t, 0)
	if failures := load.goesOn(t, 60); len(failures) > 0 {
		t.Errorf("requests failed:\n%s", strings.Join(failures, "\n"))
	}
}

func TestQueueRayServesATeamAndBeginsAnewWithItsHead(t *testing.T) {
	c := rayCluster(t)
	member := c.teamMember(t, "lab")
	r := rayService{c, "/lab/ray"}
	defer r.tellsOnFailure(t)
	options := strings.Replace(rayOptions, `"max": 3`, `"min": 1, "max": 3`, 1)
	member.mustDcos(t, "package", "install", "ray", "--app-id", "lab/ray", "--yes", "--options", c.file(t, options))
	const program = "import ray\nprint('sum', sum(ray.get([ray.remote(lambda n: n * n).remote(n) for n in range(10)])))"
	works := func(job string) {
		t.Helper()
		r.submit(t, job, program)
		if got := r.printed(t, job, "sum"); got[1] != "285" {
			t.Errorf("got %q, want 285", got)
		}
	}
	works("first")
	before := r.has(t, 1)

	c.mustDcos(t, "service", "pod", "restart", "lab/ray", "head-0")
	eventually(t, 5*time.Minute, "the new head has a worker of its own", func() error {
		all, err := r.workers(t.Context())
		for name, k := range all {
			if len(all) == 1 && k.ID != before[name].ID && before[name].ID == "" && k.State == "running" {
				return nil
			}
		}
		_ = pause(t.Context(), time.Second)
		return errors.Join(err, fmt.Errorf("there are %+v", all))
	})
	works("second")

	c.mustDcos(t, "package", "uninstall", "ray", "--app-id", "lab/ray", "--yes")
	r.has(t, 0)
}
