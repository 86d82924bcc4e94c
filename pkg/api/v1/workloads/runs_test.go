package workloads_test

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	v1 "github.com/dcos-go/dcos/pkg/api/v1"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// withJob returns a cluster with a node and the job shop.a, and a client of it.
func withJob(t *testing.T, who api.Authenticator) (*apitest.Cluster, *client.Client) {
	t.Helper()
	c := apitest.New()
	job, err := (&app.Reading{}).ParseJob("", []byte(`{"id":"shop.a","run":{"cmd":"work"},"schedules":[{"cron":"0 3 * * *"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	c.Do(state.PutNode{Node: apitest.Node("n1")}, state.PutJob{Job: job})
	server := httptest.NewServer(apitest.Handler(who, v1.Routes(v1.Config{
		State: c.State(), Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 1 }, Log: apitest.Quiet(),
	})))
	t.Cleanup(server.Close)
	to, err := client.New(client.Config{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(to.Close)
	return c, to
}

func TestARunIsWatchedUntilItsExitCode(t *testing.T) {
	t.Parallel()
	c, to := withJob(t, apitest.Admin())
	run, err := to.StartRun(t.Context(), client.RunRequest{Job: "/shop/a"})
	if err != nil {
		t.Fatal(err)
	}
	for run, err = range to.WatchRun(t.Context(), run.ID) {
		if err != nil {
			t.Fatal(err)
		}
		if k, ok := c.View().Task(dcos.TaskID(run.Tasks[0].ID)); ok && run.Tasks[0].State == "running" {
			c.Status(k.ID, dcos.TaskFailed)
		}
		c.Settle()
	}
	if run.State != "failed" || run.ExitCode == nil || *run.ExitCode != 3 || run.Tasks[0].Hostname != "n1.example" {
		t.Errorf("the run has ended as %+v", run)
	}
	if k, err := to.Task(t.Context(), run.Tasks[0].ID); err != nil || k.Job != "shop.a" || k.Run != run.ID || k.Node != "n1" {
		t.Errorf("its task is %+v, %v", k, err)
	}
}

func TestRunsAreListedNewestFirstPageByPage(t *testing.T) {
	t.Parallel()
	_, to := withJob(t, apitest.Admin())
	var want, got []string
	for _, in := range []client.RunRequest{{Job: "shop.a"}, {Like: "shop.a"}, {Job: "shop.a", Array: "1-2"}} {
		run, err := to.StartRun(t.Context(), in)
		if err != nil {
			t.Fatal(err)
		}
		want = slices.Insert(want, 0, run.ID)
	}
	for _, q := range []client.Query{{Limit: 1}, {Limit: 1, Object: "/shop/a"}} {
		runs, err := client.All(t.Context(), to.Runs, q)
		if err != nil {
			t.Fatal(err)
		}
		for _, run := range runs {
			got = append(got, run.ID)
		}
	}
	if want = append(want, want[0], want[2]); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTheRowOfAJobFollowsItsRunsOnTheStream(t *testing.T) {
	t.Parallel()
	c, to := withJob(t, apitest.Admin())
	for e, err := range to.Stream(t.Context(), client.Topics{Names: []string{"jobs"}}) {
		switch {
		case err != nil:
			t.Fatal(err)
		case e.Op == "snapshot":
			if rows, err := client.Rows[client.JobStatus](e); err != nil || rows[0].State != "scheduled" || rows[0].Next[0] != "2026-02-01T03:00:00.000Z" {
				t.Fatalf("the rows are %+v, %v", rows, err)
			}
			c.Do(state.StartRun{ID: dcos.NewRunID(1, ""), Job: "shop.a"})
		case e.Op == "upsert" && strings.Contains(string(e.Data), `"state":"waiting"`):
			c.Settle()
		case e.Op == "upsert":
			c.Do(state.DeleteJob{ID: "shop.a", Stop: true})
		case e.Op == "delete" && e.Key == "shop.a":
			return
		}
	}
}

func TestARunNeedsTheGrantsOfAnApp(t *testing.T) {
	t.Parallel()
	c, to := withJob(t, api.Trusted(auth.Principal{ID: "ann", Kind: auth.KindUser, Grants: []dcos.Grant{{Path: "/apps", Actions: []string{auth.ActionFull}}}}))
	web, err := app.Parse([]byte(`{"id":"/web","cmd":"serve","env":{"P":{"secret":"p"}},"secrets":{"p":{"source":"/p"}}}`))
	if err != nil {
		t.Fatal(err)
	}
	c.Do(state.PutApp{App: web})
	for want, in := range map[string]client.RunRequest{
		"secret /p":    {Like: "/web", Run: []byte(`{"args":["env"]}`)},
		"/logs":        {Attached: true, Run: []byte(`{"cmd":"work"}`)},
		"network bank": {Run: []byte(`{"cmd":"work","networks":[{"name":"bank"}]}`)},
		"/run/volumes": {Run: []byte(`{"cmd":"work","volumes":[{"containerPath":"e","hostPath":"/etc","mode":"RO"}]}`)},
	} {
		start := func(to *client.Client) error { _, err := to.StartRun(t.Context(), in); return err }
		_, dry := to.Try(start)
		for _, err := range []error{dry, start(to)} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want a refusal with %q", err, want)
			}
		}
	}
}
