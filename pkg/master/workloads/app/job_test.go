package app

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

var goodJobs = []string{
	`{"id": "a", "run": {"cmd": ":"}}`,
	`{"id": "/shop/migrate", "before": ["web", "/other"], "after": ["../db"], "dependencies": ["a", {"id": "b.c"}], "labels": {"k": "v"},
	  "run": {"args": ["migrate"], "array": "1-9%2", "timeoutSeconds": 5, "maxLaunchDelay": 7, "restart": {"maxRetries": 2, "activeDeadlineSeconds": 9},
	  "docker": {"image": "shop:1", "parameters": [{"key": "workdir", "value": "/app"}], "pullConfig": {"secret": "r"}}, "networks": [{"mode": "container/bridge"}],
	  "env": {"A": "b", "P": {"secret": "p"}}, "secrets": {"p": {"source": "shop/p"}, "r": {"source": "/r"}}, "files": [{"path": "/etc/x", "text": "y"}],
	  "resourceLimits": {"cpus": "unlimited"}, "taskKillGracePeriodSeconds": 2}}`,
	`{"id": "n", "description": "d", "schedules": [{"cron": "0 3 * * *", "timeZone": "Europe/Berlin", "concurrencyPolicy": "FORBID", "enabled": false}],
	  "run": {"ucr": {"image": {"id": "x", "forcePull": true}}, "artifacts": [{"uri": "https://example.com/a.zip"}], "networks": [{"mode": "container", "name": "n"}],
	  "secrets": {"s": {"source": "s"}}, "volumes": [{"containerPath": "/a", "hostPath": "/b", "mode": "RO"}, {"containerPath": "/s", "secret": "s"}],
	  "placement": {"constraints": [{"attribute": "rack", "operator": "EQ", "value": "1"}]}}}`,
}

// readsBack checks that a valid job is the same after it was rendered and parsed.
func readsBack(t *testing.T, job dcos.Job) {
	t.Helper()
	doc, err := json.Marshal(RenderJob(&job))
	if err != nil {
		t.Fatal(err)
	}
	again, err := (&Reading{}).ParseJob("", doc)
	if err != nil || !reflect.DeepEqual(job, again) {
		t.Errorf("%s reads back with %v:\n%+v\n%+v", doc, err, job, again)
	}
}

func TestARenderedJobParsesToTheSameJob(t *testing.T) {
	gangs := []string{
		`{"id": "a", "run": {"cmd": "x", "nodes": 3, "within": "@zone", "mpi": true, "startingDeadlineSeconds": 60}}`,
		`{"id": "a", "run": {"cmd": "x", "array": "5-8", "together": true}}`,
	}
	for _, doc := range append(gangs, goodJobs...) {
		job, err := (&Reading{Strict: true}).ParseJob("", []byte(doc))
		if err == nil {
			err = job.Check()
		}
		if err != nil {
			t.Fatalf("%s: %v", doc, err)
		}
		readsBack(t, job)
	}
}

func TestAJobsNeighboursStartAtItsGroup(t *testing.T) {
	job, err := (&Reading{}).ParseJob("", []byte(goodJobs[1]))
	if err != nil {
		t.Fatal(err)
	}
	got := []any{job.ID, job.Work.Task.ID, job.Before, job.After, job.Work.Retry, job.Work.Task.SecretEnv}
	want := []any{dcos.JobID("shop.migrate"), dcos.AppID("/shop/migrate"), []dcos.AppID{"/shop/web", "/other"}, []dcos.AppID{"/db"}, true, map[string]string{"P": "p"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestErrorsInAJobHaveItsOwnPaths(t *testing.T) {
	for fields, want := range map[string]string{
		`"run": {}`:                       "/run: must have cmd, args, or an image in docker or ucr",
		`"cmd": "x", "run": {"cmd": "x"}`: "/cmd: unknown field here: it belongs in run",
		`"run": {"cmd": "x", "nodes": 2, "array": "1-2"}`:                                                           "/run/nodes: must not be given with array",
		`"run": {"cmd": "x", "nodes": 1001}`:                                                                        "/run/nodes: ",
		`"run": {"cmd": "x", "within": "rack"}`:                                                                     "/run/within: needs nodes or together",
		`"run": {"cmd": "x", "together": true, "mpi": true}`:                                                        "/run/mpi: needs nodes",
		`"run": {"cmd": "x", "cpu": 1}`:                                                                             `/run/cpu: unknown field, did you mean "cpus"?`,
		`"run": {"cmd": "x", "mem": "much"}`:                                                                        "/run/mem: got",
		`"run": {"docker": {"image": "A B"}}`:                                                                       "/run/docker/image: ",
		`"run": {"ucr": {"image": {"id": ""}}}`:                                                                     "/run/ucr/image/id: must not be empty",
		`"run": {"docker": {"image": "a"}, "ucr": {"image": {"id": "a"}}}`:                                          "/run: must not have both",
		`"run": {"cmd": "x", "artifacts": [{}]}`:                                                                    "/run/artifacts(0)/uri: must be given",
		`"run": {"cmd": "x", "array": "1-1000000"}`:                                                                 "/run/array: array 1-1000000 has 1000000 elements",
		`"run": {"cmd": "x", "env": {"A": {"secret": "k"}}}`:                                                        "/run/env/A",
		`"run": {"cmd": "x", "restart": {"policy": "ALWAYS"}}`:                                                      "/run/restart/policy: ",
		`"run": {"cmd": "x", "placement": {"constraints": [{"attribute": "a", "operator": "LIKE", "value": "("}]}}`: "/run/placement/constraints(0): ",
		`"run": {"cmd": "x", "volumes": [{"containerPath": "d", "mode": "RW", "persistent": {"size": 1}}]}`:         "/run/volumes: must not be persistent",
		`"run": {"cmd": "x"}, "schedules": [{"cron": "0 0 31 2 *"}]`:                                                "/schedules(0)/cron: ",
		`"run": {"cmd": "x"}, "schedules": [{"cron": "0 0 * * * 2001"}]`:                                            "never fires",
		`"run": {"cmd": "x"}, "schedules": [{"cron": "0 0 * * *", "timezone": "Mars"}]`:                             "/schedules(0)/timezone: ",
		`"run": {"cmd": "x"}, "schedules": [{"cron": "0 0 * * *"}], "dependencies": ["b"]`:                          "/schedules: must not be given together",
		`"run": {"cmd": "x"}, "dependencies": ["a"]`:                                                                "/dependencies(0): a job cannot depend on itself",
	} {
		_, err := (&Reading{Now: 1_800_000_000_000}).ParseJob("", []byte(`{"id": "a", `+fields+`}`))
		if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", fields, err, want)
		}
	}
}

func TestPartsOfAJobWithoutEffectWarnOrAreRefused(t *testing.T) {
	doc := []byte(`{"id": "a", "run": {"cmd": "x", "networks": [{"mode": "container/bridge", "labels": {"a": "b"}}]}}`)
	var r Reading
	if _, err := r.ParseJob("", doc); err != nil || len(r.Warnings) != 1 || !strings.HasPrefix(r.Warnings[0], "a: /run/networks(0)/labels has no effect") {
		t.Errorf("got %v with %q", err, r.Warnings)
	}
	if _, err := (&Reading{Strict: true}).ParseJob("", doc); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("strictly: %v", err)
	}
}

func TestWorkLikeAnAppKeepsWhatARunCanHave(t *testing.T) {
	web, err := Parse([]byte(`{"id": "/shop/web", "cmd": "serve", "cpus": 2, "mem": 64, "resourceLimits": {"cpus": 3, "mem": "unlimited"},
		"env": {"A": "1", "B": "2", "P": {"secret": "p"}}, "secrets": {"p": {"source": "shop/p"}}, "constraints": [["hostname", "UNIQUE"], ["rack", "IS", "1"]],
		"healthChecks": [{"protocol": "TCP"}], "routes": [{"host": "shop.example.com"}],
		"container": {"docker": {"image": "shop:1"}, "volumes": [{"containerPath": "d", "mode": "RW", "persistent": {"size": 1}}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	work, err := (&Reading{Strict: true}).ParseWork(web.ID, &web, []byte(`{"args": ["console"], "cpus": 4, "env": {"B": null, "C": "3"}}`))
	if err == nil {
		err = work.Check()
	}
	if err != nil {
		t.Fatal(err)
	}
	a := work.Task
	got := []any{a.Cmd, a.Args, a.Env, a.SecretEnv, a.Container.Image, len(a.Container.Volumes), len(a.HealthChecks), a.Constraints, a.Need.CPUs, a.Limits.CPUs, a.Limits.Mem}
	want := []any{"", []string{"console"}, map[string]string{"A": "1", "C": "3"}, web.SecretEnv, "shop:1", 0, 0, web.Constraints[1:], resource.Whole(4), resource.Scalar(0), web.Limits.Mem}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func FuzzParseJob(f *testing.F) {
	for _, doc := range goodJobs {
		f.Add([]byte(doc))
	}
	f.Fuzz(func(t *testing.T, doc []byte) {
		var r Reading
		_, _ = r.ParseSchedule("", doc) // must not panic
		_, _ = r.ParseWork("/run", nil, doc)
		job, err := r.ParseJob("", doc)
		if err != nil && !errors.Is(err, dcos.ErrInvalid) {
			t.Fatal(err)
		}
		if err == nil {
			readsBack(t, job)
		}
	})
}
