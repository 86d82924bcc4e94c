package v1

import (
	"errors"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	toBucket   = `{"target":{"url":"s3://backups","secret":"/key"}`
	withVolume = `{"id":"/db","cmd":"serve","cpus":0.1,"portDefinitions":[{"port":0,"labels":{"VIP_0":"/db:80"}}],
		"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","persistent":{"size":1}}]}}`
	savingSpec = `
level: 4
pods: {node: {image: db, cpus: 0.1, commands: {save: [save], fetch: [fetch]}}}
backup: {save: [{command: save}], seed: {node: fetch}, continuous: [node]}`
)

func backupWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.granted(t, "keeper", "/=full")(200, `PUT /dcos/v1/secrets/key {"generate":true}`)
	w.app(t, withVolume)
	w.Settle()
	return w
}

// settled returns a function that applies the result of a decision and lets the cluster work.
func (w *world) settled(t *testing.T) func(state.Command, error) {
	return func(c state.Command, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		w.Do(c)
		w.Settle()
	}
}

func savingConfig() dcos.ServiceConfig {
	return dcos.ServiceConfig{Service: "/s", Package: "db", Version: "1", Spec: savingSpec}
}

func TestBackupsFollowTheirScheduleAndKeepTheNewest(t *testing.T) {
	t.Parallel()
	w := backupWorld(t)
	w.settled(t)(service.Install(w.View(), savingConfig(), nil))
	do := w.granted(t, "ann", "/=full")
	for _, id := range []dcos.AppID{"/db", "/s"} {
		do(200, "PUT /dcos/v1/backups"+string(id)+" "+toBucket+`,"schedule":"*/7 * * * *","keep":2}`)
		w.Settle()
		if s := w.View().ActiveSeries(id); s.Begun < 5 || s.Begun > 6 || len(s.Backups) != 2 || s.Problem != "" {
			t.Fatalf("after half an hour: %+v", s)
		}
		says(t, do(200, "GET /metrics"), `dcos_backups{service="`+string(id)+`"} 2`)
	}
	says(t, do(200, `PUT /dcos/v1/backups/db?dryRun {"keep":1}`), "remove the 2 backups")
	says(t, do(409, "DELETE /dcos/v1/secrets/key"), "is used by")

	old := w.View().ActiveSeries("/s")
	w.settled(t)(service.Uninstall(w.View(), "/s", false))
	w.settled(t)(service.Install(w.View(), savingConfig(), nil))
	do(404, "POST /dcos/v1/backups/s")
	do(200, "PUT /dcos/v1/backups/s "+toBucket+`,"keep":1}`)
	w.Settle()
	if kept, _ := w.View().Series(old.ID); w.View().ActiveSeries("/s").ID == old.ID || !slices.Equal(kept.Backups, old.Backups) {
		t.Errorf("a namesake has touched %+v", kept)
	}
	do(200, "DELETE /service/marathon/v2/apps/db")
	w.Settle()
	if w.app(t, withVolume); w.View().ActiveSeries("/db") == nil {
		t.Error("an app that is back at its volumes has no backups")
	}
}

func TestBackupsThatFailOrAreMissedNeedAttention(t *testing.T) {
	t.Parallel()
	w := backupWorld(t)
	do := w.granted(t, "ann", "/=full")
	w.app(t, strings.NewReplacer("/db", "/huge", "0.1", "999").Replace(withVolume))
	do(200, "PUT /dcos/v1/backups/huge "+toBucket+"}")
	do(200, "PUT /dcos/v1/backups/db "+toBucket+`,"keep":1}`)
	w.Settle()
	good := w.View().ActiveSeries("/db").Backups
	w.Do(state.SetNodeState{Node: "n1", Boot: apitest.Node("n1").Boot, State: dcos.NodeLost})
	do(200, "POST /dcos/v1/backups/db")
	w.Settle()
	for id, want := range map[string]string{"/huge": "was missed: it has no volumes", "/db": "failed: the machine of volume"} {
		if p := find(t, w.problems(t), "The backups of "+id+" have a problem"); !strings.Contains(p.LastError, want) {
			t.Errorf("%+v", p)
		}
		says(t, do(200, "GET /dcos/v1/why"+id), want)
	}
	if s := w.View().ActiveSeries("/db"); len(good) != 1 || !slices.Equal(s.Backups, good) || s.Begun < 3 {
		t.Errorf("want %v, and further attempts: %+v", good, s)
	}
}

func TestBackupsWithASkippedStepAreNotSealed(t *testing.T) {
	t.Parallel()
	w := backupWorld(t)
	w.settled(t)(service.Install(w.View(), savingConfig(), nil))
	do := w.granted(t, "ann", "/=full")
	do(200, "PUT /dcos/v1/backups/s "+toBucket+`,"keep":1,"schedule":"never"}`)
	w.Settle()
	before := w.View().ActiveSeries("/s")
	do(200, "POST /dcos/v1/backups/s")
	start, _, _ := (&backups.Saver{Services: service.Backups{}}).Reconcile(w.View(), nil, before.ID, w.State().Time())
	w.Do(start...)
	says(t, do(409, `POST /dcos/v1/restores {"of":"s","as":"t"}`), "about to make room")
	w.settled(t)(service.Control(w.View(), "/s", service.Skip, service.PlanBackup, "save", ""))
	if s := w.View().ActiveSeries("/s"); !slices.Equal(s.Backups, before.Backups) || !strings.Contains(s.Problem, "skipped") {
		t.Errorf("got %+v", s)
	}
	if _, err := service.Control(w.View(), "/s", service.Retry, service.PlanBackup, "", ""); !errors.Is(err, dcos.ErrConflict) {
		t.Errorf("another try of the plan: %v", err)
	}
}

func TestBackupsAreRestoredApartFromTheirOrigin(t *testing.T) {
	t.Parallel()
	w := backupWorld(t)
	do := w.granted(t, "ann", "/=full")
	do(200, "PUT /dcos/v1/backups/db "+toBucket+`,"keep":1}`)
	w.Settle()
	do(201, `POST /dcos/v1/restores {"of":"db","as":"copy"}`)
	do(200, "POST /dcos/v1/backups/db")
	w.Settle()
	if row, ok := w.View().App("/copy"); !ok || row.App.Cmd != "serve" || len(row.App.Ports[0].Labels) > 0 || len(w.View().Homes("/copy")) != 1 {
		t.Errorf("got %+v", row)
	}
	if s := w.View().ActiveSeries("/db"); len(s.Backups) != 2 {
		t.Errorf("the backup that was being restored has not stayed: %+v", s)
	}
	cfg := savingConfig()
	cfg.Restore = &dcos.BackupSource{Place: dcos.BackupPlace{URL: "s3://b/s", Secret: "/key"}, Name: "1", At: 1}
	w.settled(t)(service.Install(w.View(), cfg, nil))
	if row, _ := w.View().App("/s/node-0"); row.App.Seeded() || len(row.App.Secrets) > 0 {
		t.Errorf("a restored instance still has its source: %+v", row.App)
	}
}

func TestBackupsRefuseBadInputAndMissingGrants(t *testing.T) {
	t.Parallel()
	w := backupWorld(t)
	w.settled(t)(service.Install(w.View(), savingConfig(), nil))
	do := w.granted(t, "ann", "/=full")
	noKey, noData := w.granted(t, "bob", "/apps=full", "/packages=full"), w.granted(t, "eve", "/apps=write", "/secrets=full")
	do(200, "PUT /dcos/v1/backups/db "+toBucket+"}")
	do(200, "PUT /dcos/v1/backups/s "+toBucket+"}")
	w.Settle()
	index := w.View().Index()
	const set, restore = "PUT /dcos/v1/backups/db ", "POST /dcos/v1/restores "
	for request, want := range map[string]string{
		set + `{"target":{"url":"/srv"}}`:                          "host_paths",
		set + `{"target":{"url":"s3://backups/../x"}}`:             "s3://BUCKET",
		set + `{"target":{"url":"s3://other"}}`:                    "needs a secret",
		set + `{"target":{"secret":"/none"}}`:                      "does not exist",
		set + `{"target":{"endpoint":"https://u:p@s3.test"}}`:      "without a login",
		set + `{"target":{"ca":"x"}}`:                              "PEM",
		set + `{"schedule":"daily at 3"}`:                          "five fields",
		set + `{"keep":-1}`:                                        "keep",
		restore + `{"of":"db"}`:                                    "needs the id",
		restore + `{"of":"db","as":"x","package":"p"}`:             "one of the two",
		restore + `{"of":"db","as":"x","at":"noon"}`:               "in the past",
		restore + `{"of":"db","as":"x","app":{"cmd":"cc"}}`:        "persistent volumes",
		restore + `{"from":{"url":"/srv/x"},"name":"..","as":"x"}`: "name of a backup",
	} {
		says(t, do(422, request), want)
	}
	for _, request := range []string{set + `{"target":{"endpoint":"https://s3.test"}}`, restore + `{"of":"db","as":"x"}`} {
		says(t, noKey(403, request), "secret /key")
		says(t, noData(403, request), "exec on /apps")
	}
	update := state.PutService{Add: new(savingConfig())}
	if err := api.MayJoin(httptest.NewRequestWithContext(t.Context(), "POST", "/", nil), w.View(), update); err == nil || !strings.Contains(err.Error(), "secret /key") {
		t.Errorf("an update without the grant: %v", err)
	}
	if w.View().Index() != index {
		t.Error("the state has changed")
	}
}
