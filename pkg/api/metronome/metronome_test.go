package metronome_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/metronome"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

type world struct {
	*apitest.Cluster
	t *testing.T
	h http.Handler
}

func newWorld(t *testing.T) *world {
	t.Helper()
	t.Parallel()
	w := &world{Cluster: apitest.New(), t: t}
	w.Do(state.PutNode{Node: apitest.Node("n1")})
	return w.as(apitest.Admin())
}

func (w *world) as(who api.Authenticator) *world {
	routes := metronome.Routes(metronome.Config{State: w.State(), Leader: func() dcos.MasterID { return 1 }, Log: apitest.Quiet()})
	return &world{w.Cluster, w.t, apitest.Handler(who, routes)}
}

// ask makes a request, given as method, path and body. Its answer must have the status, and
// match the patterns.
func (w *world) ask(status int, request string, patterns ...string) string {
	w.t.Helper()
	words := append(strings.SplitN(request, " ", 3), "")
	res := apitest.Do(w.h, words[0], "/service/metronome"+words[1], words[2], "Content-Type: application/json")
	got := res.Body.String() + strings.Join(res.Header().Values("Warning"), "\n")
	if res.Code != status {
		w.t.Fatalf("%s: %d %s, want %d", request, res.Code, got, status)
	}
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(got) {
			w.t.Errorf("%s: %s does not match %s", request, got, p)
		}
	}
	return res.Body.String()
}

// start starts a run, and lets it go as far as it gets.
func (w *world) start(job string) string {
	w.t.Helper()
	var run client.JobRun
	if err := json.Unmarshal([]byte(w.ask(201, "POST /v1/jobs/"+job+"/runs", `"status":"INITIAL"`, `"completedAt":null`)), &run); err != nil {
		w.t.Fatal(err)
	}
	w.Settle()
	return run.ID
}

// end lets the running tasks end.
func (w *world) end(how dcos.TaskState) {
	for k := range w.View().Tasks() {
		if k.State == dcos.TaskRunning {
			w.Status(k.ID, how)
		}
	}
	w.Settle()
}

const (
	plainJob = `POST /v1/jobs {"id":"shop.a","run":{"cmd":"work","cpus":0.5,"mem":32,"disk":0}}`
	stamp    = `"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}\+0000"`
)

func TestAJobIsWrittenWithItsDefaults(t *testing.T) {
	w := newWorld(t)
	want := `{"id":"shop.a","labels":{},"dependencies":[],"schedules":[],"run":{"cmd":"work","cpus":0.5,"mem":32,"disk":0,"gpus":0,"env":{},"secrets":{},` +
		`"placement":{"constraints":[]},"artifacts":[],"maxLaunchDelay":3600,"volumes":[],"restart":{"policy":"NEVER"},"networks":[]}}` + "\n"
	for _, got := range []string{w.ask(201, plainJob), w.ask(200, "GET /v1/jobs/shop.a"), w.ask(200, "PUT /v1/jobs/shop.a "+want), w.ask(200, "DELETE /v1/jobs/shop.a")} {
		if got != want {
			t.Errorf("got  %swant %s", got, want)
		}
	}
}

func TestARunThatFailsIsTriedAgainUntilItsDeadline(t *testing.T) {
	w := newWorld(t)
	w.ask(201, `POST /v1/jobs {"id":"a","run":{"cmd":"exit 1","restart":{"policy":"ON_FAILURE","activeDeadlineSeconds":60}}}`)
	run := w.start("a")
	w.end(dcos.TaskFailed)
	w.ask(200, "GET /v1/jobs/a/runs/"+run, `"status":"ACTIVE"`, `"TASK_FAILED".*"TASK_RUNNING"`)
	for range 60 {
		w.end(dcos.TaskFailed)
	}
	w.ask(200, "GET /v1/jobs/a?embed=history", `"successCount":0,"failureCount":1`, `"failedFinishedRuns":\[\{"id":"`+run+`".*"tasks":\["[^"]+","[^"]+"`)
}

func TestAFinishedRunIsOnlyInTheHistory(t *testing.T) {
	w := newWorld(t)
	w.ask(201, plainJob)
	w.ask(200, "GET /v1/jobs?embed=activeRuns,historySummary", `"networks":\[\]\},"historySummary":\{"successCount":0,"failureCount":0,"lastSuccessAt":null`)
	run := w.start("shop.a")
	w.ask(200, "GET /v1/jobs?embed=activeRuns&embed=schedules", `"activeRuns":\[\{"id":"`+run+`","jobId":"shop.a","status":"ACTIVE","createdAt":`+stamp)
	w.end(dcos.TaskFinished)
	w.ask(200, "GET /v1/jobs/shop.a/runs", `^\[\]`)
	w.ask(404, "GET /v1/jobs/shop.a/runs/"+run, `^\{"jobSpec":"shop.a","id":"`+run+`","message":`)
	w.ask(200, "GET /v1/jobs/shop.a?embed=history&embed=activeRuns", `"activeRuns":\[\]`, `"successCount":1,"failureCount":0,"lastSuccessAt":`+stamp, `"finishedAt":`+stamp)
	w.ask(200, "GET /v1/metrics", `"metronome.runs.succeeded.counter":\{"count":1\}`)
}

func TestAJobWithARunIsRemovedOnlyTogetherWithIt(t *testing.T) {
	w := newWorld(t)
	w.ask(201, plainJob)
	w.start("shop.a")
	w.ask(409, "DELETE /v1/jobs/shop.a", "under way")
	w.ask(200, "DELETE /v1/jobs/shop.a?stopCurrentJobRuns=true")
	w.Settle()
	if left := slices.Collect(w.View().TasksOn("n1")); len(left) > 0 {
		t.Errorf("%s still runs", left[0].ID)
	}
	w.ask(404, "GET /v1/jobs/shop.a", `^\{"id":"shop.a","message":"Job not found"\}`)
}

func TestARunWithoutRoomWaitsInTheQueueUntilItIsStopped(t *testing.T) {
	w := newWorld(t)
	w.ask(201, `POST /v1/jobs {"id":"big","run":{"cmd":"work","cpus":100}}`)
	run := w.start("big")
	w.ask(200, "GET /v1/queue", `^\[\{"jobId":"big","runs":\[\{"runId":"`+run+`"\}\]\}\]`)
	w.ask(200, "GET /v1/jobs/big/runs/"+run, `"status":"STARTING".*"tasks":\[\]`)
	changes, err := w.Watch(t.Context(), w.View().Index())
	if err != nil {
		t.Fatal(err)
	}
	settled := make(chan struct{})
	go func() { // the answer waits for the scheduler
		defer close(settled)
		for _, err := range changes {
			if err != nil {
				t.Error(err)
			}
			break
		}
		w.Settle()
	}()
	w.ask(200, "POST /v1/jobs/big/runs/"+run+"/actions/stop", `"status":"FAILED"`, `"completedAt":`+stamp)
	<-settled
	w.ask(200, "GET /v1/queue", `^\[\]`)
	w.ask(200, "GET /v1/jobs/big?embed=historySummary", `"failureCount":1`)
}

func TestADisabledScheduleStartsNoRuns(t *testing.T) {
	w := newWorld(t)
	w.ask(201, plainJob)
	// It fires twice within the time that Settle looks ahead.
	const schedule = `{"id":"often","cron":"5,10 * * * *","enabled":%t}`
	w.ask(201, "POST /v1/jobs/shop.a/schedules "+fmt.Sprintf(schedule, true), `"timezone":"UTC","startingDeadlineSeconds":900,"concurrencyPolicy":"ALLOW","enabled":true,"nextRunAt":"2026-01-31T12:05:00.000\+0000"`)
	w.ask(200, "PUT /v1/jobs/shop.a/schedules/often "+fmt.Sprintf(schedule, false), `"enabled":false\}`)
	w.Settle() // with a new scheduler, as after a restart
	w.ask(200, "GET /v1/jobs/shop.a/runs", `^\[\]`)
	w.ask(200, "PUT /v1/jobs/shop.a/schedules/often "+fmt.Sprintf(schedule, true))
	w.Settle()
	w.ask(200, "GET /v1/jobs/shop.a/runs", `"ACTIVE".*"ACTIVE"`)
}

func TestOnlyVersionZeroChangesTheScheduleWithTheJob(t *testing.T) {
	w := newWorld(t)
	const job = ` {"id":"a","run":{"cmd":"work"},"schedules":[{"id":"%s","cron":"0 3 * * *"}]}`
	w.ask(201, "POST /v0/scheduled-jobs"+fmt.Sprintf(job, "one"))
	w.ask(200, `PUT /v1/jobs/a {"id":"ignored","run":{"cmd":"other"}}`, `^\{"id":"a".*"id":"one"`)
	w.ask(200, "PUT /v1/jobs/a"+fmt.Sprintf(job, "two"), `"id":"one"`, "/schedules has no effect")
	w.ask(409, `POST /v1/jobs/a/schedules {"id":"two","cron":"0 4 * * *"}`)
	w.ask(422, `PUT /v1/jobs/a/schedules/one {"id":"one","cron":"0 0 31 2 *"}`, `"path":"/cron"`)
	w.ask(200, "PUT /v0/scheduled-jobs/a"+fmt.Sprintf(job, "two"))
	w.ask(404, "GET /v1/jobs/a/schedules/one", `^\{"id":"one","message":`)
	if body := w.ask(200, "DELETE /v1/jobs/a/schedules/two"); body != "" {
		t.Errorf("the answer is %q", body)
	}
	w.ask(200, "GET /v1/jobs/a/schedules", `^\[\]`)
}

func TestTheOperatorEQReadsBackAsIS(t *testing.T) {
	w := newWorld(t)
	w.ask(201, `POST /v1/jobs {"id":"a","run":{"cmd":"work","placement":{"constraints":[{"attribute":"disk","operator":"EQ","value":"ssd"}]}}}`)
	w.ask(200, "GET /v1/jobs/a", `\{"attribute":"disk","operator":"IS","value":"ssd"\}`)
}

func TestErrorsHaveMetronomesShapes(t *testing.T) {
	w := newWorld(t)
	w.ask(201, plainJob)
	w.ask(201, `POST /v1/jobs {"id":"b","dependencies":[{"id":"shop.a"}],"run":{"cmd":"work"}}`)
	before := w.View().Index()
	w.ask(409, plainJob, `^\{"message":"[^"]+"\}`)
	w.ask(400, `POST /v1/jobs {"id":`, `"requestPath":"/service/metronome/v1/jobs"`)
	w.ask(400, "GET /v1/jobs/No_Id", `"requestPath"`)
	w.ask(400, "GET /v1/jobs?embed=all", `"requestPath"`)
	w.ask(404, "GET /v2/jobs", `"message":.*"requestPath"`)
	w.ask(422, `POST /v1/jobs {"id":"c","colour":1,"run":{"cmd":"work"}}`, `^\{"message":"Object is not valid","details":\[\{"path":"/colour","errors":`)
	w.ask(422, `PUT /v1/jobs/shop.a {"dependencies":[{"id":"b"}],"run":{"cmd":"work"}}`, `^\{"message":"[^"]+itself[^"]+"\}`)
	w.ask(422, `POST /v1/jobs/b/schedules {"id":"s","cron":"0 3 * * *"}`, "dependencies")
	w.ask(409, "DELETE /v1/jobs/shop.a", "depends on")
	w.ask(404, `PUT /v1/jobs/c {"run":{"cmd":"work"}}`, "Job not found")
	w.ask(404, "POST /v1/jobs/c/runs", "Job not found")
	if w.View().Index() > before+4 || len(slices.Collect(w.View().Jobs())) != 2 { // the state itself has refused four
		t.Errorf("index %d, before %d", w.View().Index(), before)
	}
}

func TestAJobNeedsTheGrantsOfAnApp(t *testing.T) {
	admin := newWorld(t)
	w := admin.as(api.Trusted(auth.Principal{ID: "ann", Kind: auth.KindUser, Grants: []dcos.Grant{{Path: "/apps", Actions: []string{auth.ActionFull}}}}))
	const withSecret = ` {"id":"a","run":{"cmd":"work","env":{"P":{"secret":"p"}},"secrets":{"p":{"source":"/p"}}}}`
	for _, query := range []string{"", "?dryRun"} {
		w.ask(403, "POST /v1/jobs"+query+withSecret, "secret /p")
		w.ask(403, "POST /v1/jobs"+query+` {"id":"a","run":{"cmd":"work","networks":[{"mode":"container","name":"bank"}]}}`, "network bank")
		w.ask(422, "POST /v1/jobs"+query+` {"id":"a","run":{"cmd":"work","volumes":[{"containerPath":"e","hostPath":"/etc","mode":"RO"}]}}`, "/run/volumes")
	}
	admin.ask(200, "POST /v1/jobs?dryRun"+withSecret, `"would":\["create job a"\]`, "secret /p does not exist")
	admin.ask(201, "POST /v1/jobs"+withSecret)
	w.ask(403, "PUT /v1/jobs/a"+strings.Replace(withSecret, "work", "env", 1))
	w.ask(201, `POST /v1/jobs/a/schedules {"cron":"0 3 * * *"}`) // like scaling, it does not change what runs
}

func TestItTellsWhoItIs(t *testing.T) {
	w := newWorld(t)
	w.ask(200, "GET /ping", "^pong$")
	w.ask(200, "GET /info", `"libVersion":"1`, `"version":"0\.6`)
	w.ask(200, "GET /leader", `"leader":"10.0.0.1:8443"`)
}
