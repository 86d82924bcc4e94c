package data

import (
	"fmt"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

const goesOn = `"residency":{"taskLostBehavior":"RESTORE_AFTER_TIMEOUT","relaunchEscalationTimeoutSeconds":60}`

// storeWorld has the app /a with two volumes, and records the commands of `dcos store` that succeed.
type storeWorld struct {
	*v1test.World
	t     *testing.T
	do    func(int, string, ...string) *httptest.ResponseRecorder
	ran   []string
	fails string // the command that does not
}

func newStoreWorld(t *testing.T, fields string) *storeWorld {
	t.Helper()
	w := &storeWorld{World: v1test.NewWorld(t), t: t}
	w.do = w.Granted(t, "ann", "/=full")
	w.do(200, `PUT /dcos/v1/secrets/key {"generate":true}`)
	w.Do(state.PutNode{Node: apitest.Node("n2")}, state.PutNode{Node: apitest.Node("n3")})
	w.App(t, `{"id":"/a","cmd":"serve","cpus":0.1,"constraints":[["hostname","UNIQUE"]],`+fields+`,"container":{"type":"MESOS","docker":{"image":"db"},"volumes":[
		{"containerPath":"d","mode":"RW","persistent":{"size":1}},{"containerPath":"e","mode":"RW","persistent":{"size":1}}]}}`)
	w.Reports = func(def *dcos.App, s *dcos.Status) {
		line := "copy"
		switch {
		case def.CutOff() && s.State == dcos.TaskRunning:
			s.Health = dcos.NewHealth(dcos.HealthResults{Seen: 1})
		case def.IsCommand() && s.State == dcos.TaskFinished:
			line = strings.NewReplacer("/opt/dcos/bin/dcos store ", "", "/opt/dcos/", "").Replace(strings.Join(def.Pod.Containers[0].Args, " "))
			s.Message = dcos.BackupsLocked
		default:
			return
		}
		if w.fails != "" && strings.HasPrefix(line, w.fails) {
			s.State, s.Reason, s.Message, s.Exit, s.Health = dcos.TaskFailed, dcos.ReasonCommand, "it is damaged", &dcos.Exit{Code: 1}, 0
		} else {
			w.ran = append(w.ran, line)
		}
	}
	w.Settle()
	return w
}

// runs lets the cluster work, and checks the commands with a prefix that have run since the last call.
func (w *storeWorld) runs(prefix string, want ...string) {
	w.t.Helper()
	w.Settle()
	got := slices.DeleteFunc(w.ran, func(line string) bool { return !strings.HasPrefix(line, prefix) })
	if w.ran = nil; !slices.Equal(got, want) {
		w.t.Fatalf("ran %q, want %q: %s", got, want, w.do(200, "GET /dcos/v1/why/a").Body)
	}
}

func (w *storeWorld) backUp() *dcos.BackupSeries {
	w.t.Helper()
	w.do(200, "PUT /dcos/v1/backups/a "+v1test.ToBucket+`,"keep":1,"schedule":"never"}`)
	w.do(200, "POST /dcos/v1/backups/a")
	w.runs("seal", "seal volumes")
	return w.View().ActiveSeries("/a")
}

func (w *storeWorld) lose(n dcos.NodeID) {
	w.Do(state.SetNodeState{Node: n, Boot: apitest.Node(string(n)).Boot, State: dcos.NodeLost})
}

func (w *storeWorld) runsOn(home dcos.ReservationID) bool {
	return slices.ContainsFunc(slices.Collect(w.View().TasksOf("/a")), func(k *dcos.Task) bool { return k.State == dcos.TaskRunning && k.Hold.Reservation == home })
}

func TestALostInstanceGoesOnFromItsOwnPartOfTheBackup(t *testing.T) {
	t.Parallel()
	for number := range 2 {
		w := newStoreWorld(t, `"instances":2,`+goesOn)
		before, homes := w.backUp(), w.View().Homes("/a")
		old := homes[slices.IndexFunc(homes, func(h state.Home) bool { return h.Instance == before.Saved[number] })]
		w.lose(old.Node)
		w.runs("fill", fmt.Sprintf("fill %d.d volume 4", number), fmt.Sprintf("fill %d.e volume 4", number))
		contains(t, v1test.Find(t, w.Problems(t), "/a has gone on").LastError, "without the changes of the last")
		w.Do(state.PutNode{Node: apitest.Node(string(old.Node))})
		if after := w.backUp(); after.ID != before.ID || !slices.Equal(after.Saved, before.Saved) {
			t.Errorf("got %+v after %+v", after, before)
		}
		if _, kept := w.View().HomeAt(old.ID); !kept || w.runsOn(old.ID) || !w.runsOn(w.View().RefillsOf("/a")[0].Home) {
			t.Errorf("the old data is gone or used: %+v", w.View().Homes("/a"))
		}
		if w.Settled(t)(state.DropVolume{ID: old.Volumes[0].ID}, nil); len(w.View().RefillsOf("/a")) > 0 {
			t.Error("the record has outlasted the old volumes")
		}
	}
}

func TestALostInstanceNeverStartsWithoutAllItsData(t *testing.T) {
	t.Parallel()
	w := newStoreWorld(t, goesOn)
	old := w.View().Homes("/a")[0]
	w.lose(old.Node)
	w.runs("")
	v1test.Says(t, w.do(200, "GET /dcos/v1/why/a"), "there is no backup of it")
	w.Settled(t)(state.PutNode{Node: apitest.Node(string(old.Node))}, nil)
	w.backUp()

	w.fails = "fill 0.e"
	for range 2 { // the second machine is lost too
		w.lose(w.View().Homes("/a")[0].Node)
		w.runs("", "fill 0.d volume 2")
	}
	half := w.View().Homes("/a")[0]
	w.do(200, "POST /dcos/v1/backups/a")
	w.runs("")
	if _, err := w.View().Movable(half.Volumes[0].ID); err == nil || w.runsOn(half.ID) {
		t.Error("half of the data can be used")
	}
	v1test.Find(t, w.Problems(t), "The restore of /a fails")
	v1test.Says(t, w.do(200, "GET /dcos/v1/restores"), "it is damaged")
	v1test.Says(t, w.do(409, "DELETE /dcos/v1/restores/a"), "WAIT_FOREVER")

	w.Settled(t)(state.PutNode{Node: apitest.Node(string(old.Node))}, nil)
	if _, kept := w.View().HomeAt(half.ID); kept || !w.runsOn(old.ID) || len(w.View().RefillsOf("/a")) > 0 {
		t.Errorf("the machine that came back in time is passed over: %+v", w.View().Homes("/a"))
	}
}

// emptied returns a world whose app had three instances, and now has none, and only a backup.
func emptied(t *testing.T) (*storeWorld, *dcos.BackupSeries) {
	t.Helper()
	w := newStoreWorld(t, `"instances":3`)
	s := w.backUp()
	w.scale(0)
	for _, h := range w.View().Homes("/a") {
		w.Do(state.DropVolume{ID: h.Volumes[0].ID})
	}
	w.Settled(t)(backups.Refill(w.View(), 0, "/a", dcos.BackupSource{Place: s.Place(), Name: s.Backups[0].Name}, []uint32{0, 1, 2}))
	return w, s
}

func (w *storeWorld) scale(n int) {
	w.do(200, fmt.Sprintf(`PUT /service/marathon/v2/apps/a?force=true {"instances":%d}`, n))
	w.Settle()
}

func TestTheDataOfABackupWaitsUntilAnInstanceWantsIt(t *testing.T) {
	t.Parallel()
	w, first := emptied(t)
	if w.runs(""); len(maps.Collect(w.View().Restores())) > 0 {
		t.Error("a restore is under way without instances")
	}
	for n := range 2 {
		w.scale(n + 1)
		w.runs("", fmt.Sprintf("fill %d.d volume 6", n), fmt.Sprintf("fill %d.e volume 6", n))
		if s := w.backUp(); s.ID != first.ID || len(s.Backups) != 2 || s.Backups[0].Name != first.Backups[0].Name {
			t.Fatalf("got %+v", s)
		}
	}
	v1test.Says(t, w.do(200, "GET /dcos/v1/why/a"), "the data of number 2")
	v1test.Says(t, w.do(200, "DELETE /dcos/v1/restores/a?dryRun"), "1 instance of /a")
	w.fails = "fill"
	w.scale(3)
	half := w.View().RefillsOf("/a")[0].Home
	w.do(204, "DELETE /dcos/v1/restores/a")
	w.runs("")
	if homes := w.View().Homes("/a"); len(homes) != 3 || slices.ContainsFunc(homes, func(h state.Home) bool { return h.ID == half || !w.runsOn(h.ID) }) {
		t.Errorf("after giving up: %+v", homes)
	}
}

func TestAnEarlierBackupCanTakeThePlaceOfADamagedOne(t *testing.T) {
	t.Parallel()
	w, s := emptied(t)
	const damaged = "20990101T000000Z"
	w.Settled(t)(backups.Refill(w.View(), 0, "/a", dcos.BackupSource{Place: s.Place(), Name: damaged}, []uint32{0, 1, 2}))
	w.Do(state.PutRecovery{Recovery: dcos.Recovery{At: 1, Parts: []dcos.RecoveredPart{{Of: "/a", Backup: damaged}}}})
	earlier := `POST /dcos/v1/restores {"of":"/a","as":"/a","name":"` + s.Backups[0].Name + `"}`
	w.fails = "fill 1.e"
	w.scale(3)
	w.ran, w.fails = nil, ""
	w.do(201, earlier)
	v1test.Says(t, w.do(200, "GET /dcos/v1/restores"), s.Backups[0].Name)
	w.runs("fill", "fill 1.d volume 6", "fill 1.e volume 6")
	v1test.Says(t, w.do(200, "GET /dcos/v1/recovery"), s.Backups[0].Name)
	v1test.Says(t, w.do(409, earlier), "overwrites nothing")
}

func TestAnAppWhoseRestoreIsGivenUpCountsAsEmpty(t *testing.T) {
	t.Parallel()
	w, s := emptied(t)
	name := s.Backups[0].Name
	w.Settled(t)(backups.Refill(w.View(), 0, "/a", dcos.BackupSource{Place: s.Place(), Name: name}, []uint32{0, 1, 2}))
	w.Do(state.PutRecovery{Recovery: dcos.Recovery{At: 1, Parts: []dcos.RecoveredPart{{Of: "/a", Backup: name}}}})
	w.do(204, "DELETE /dcos/v1/restores/a")
	v1test.Says(t, w.do(200, "GET /dcos/v1/recovery"), `"empty"`)
}

func TestRestoredMastersFillNoVolumeThatWasUsedSince(t *testing.T) {
	t.Parallel()
	for used, want := range map[bool][]string{true: nil, false: {"fill 0.d volume 6", "fill 0.e volume 6"}} {
		w, _ := emptied(t)
		w.fails = "fill"
		w.scale(1)
		home := w.View().Homes("/a")[0]
		w.fails = ""
		w.Do(w.View().AfterRestore()...)
		w.runs("")
		for n := range w.View().Nodes() {
			answer := state.ReportSurvey{Node: n.ID, Asked: w.View().Index()}
			for _, vol := range home.Volumes {
				d := dcos.DiskVolume{ID: vol.ID, Size: vol.Size}
				if used {
					d.Epoch, d.Instance = home.Epoch, home.Instance
				}
				if n.ID == home.Node {
					answer.Inventory.Volumes = append(answer.Inventory.Volumes, d)
				}
			}
			w.Do(answer)
		}
		w.runs("", want...)
		if now := w.View().Homes("/a")[0]; (now.Volumes[0].ID == home.Volumes[0].ID) != used || !w.runsOn(now.ID) || len(w.View().RefillsOf("/a")) != 2 {
			t.Errorf("used: %t: %+v", used, now)
		}
	}
}

func TestAPodCanGoOnFromItsBackup(t *testing.T) {
	t.Parallel()
	w := newStoreWorld(t, `"instances":0`)
	doc := w.do(201, `POST /service/marathon/v2/pods {"id":"/p","scheduling":{`+goesOn+`},"volumes":[{"name":"d","persistent":{"size":1}}],
		"containers":[{"name":"c","resources":{"cpus":0.1,"mem":32},"exec":{"command":{"shell":"serve"}},"volumeMounts":[{"name":"d","mountPath":"d"}]}]}`)
	if a, err := new(app.Reading).ParsePod(doc.Body.Bytes()); err != nil || !a.Residency.Restore {
		t.Errorf("%s: %v", doc.Body, err)
	}
}

func TestHooksAndRulesReachTheSteps(t *testing.T) {
	t.Parallel()
	w := newStoreWorld(t, `"instances":2`)
	w.do(200, "PUT /dcos/v1/backups/a "+v1test.ToBucket+`,"before":"dump","rules":{"keepDaily":2,"keepMonthly":1}}`)
	w.runs("s", "snapshot 0.d=volume 0.e=volume1", "snapshot 1.d=volume 1.e=volume1", "seal volumes")
	v1test.Says(t, w.do(200, `PUT /dcos/v1/backups/a?dryRun {"rules":{"keepDaily":0}}`), "7 backups, and the last of each of 1 month")
	w.Settled(t)(service.Install(w.View(), v1test.SavingConfig(), nil))
	for request, want := range map[string]string{
		`a {"rules":{"keepWeekly":-1}}`: "weekly", `a {"rules":{"trials":"often"}}`: "trials", `a {"after":"\u0000"}`: "NUL", "s " + v1test.ToBucket + `,"after":"x"}`: "is a service",
	} {
		v1test.Says(t, w.do(422, "PUT /dcos/v1/backups/"+request), want)
	}
	w.do(200, "PUT /dcos/v1/backups/s "+v1test.ToBucket+"}")
	w.Settle()
	for _, id := range []dcos.AppID{"/a", "/s"} {
		s := *w.View().ActiveSeries(id)
		if !s.Locked || s.Problem != "" {
			t.Errorf("in a target that forbids deleting: %+v", s)
		}
		s.Backups = append([]dcos.Backup{{Name: "20010101T030000Z", At: 1}, {Name: "20010102T030000Z", At: 2}}, s.Backups...)
		s.Keep, s.Rules, s.Due = 1, &dcos.BackupRules{Months: 2}, 1
		w.ran = nil
		w.Settled(t)(state.PutBackups{Series: s}, nil)
		w.runs("prune", "prune "+w.View().ActiveSeries(id).Backups[1].Name+" 20010102T030000Z")
	}
	v1test.Says(t, w.do(404, `POST /dcos/v1/restores {"of":"s","as":"t","at":"2001-02-01T00:00:00Z"}`), "no longer kept")
}

func TestTrialsRestoreEachInstanceAndLeaveNothing(t *testing.T) {
	t.Parallel()
	w := newStoreWorld(t, `"instances":3,"requirePorts":true,"portDefinitions":[{"port":31080}],"healthChecks":[{"protocol":"TCP"}]`)
	w.backUp()
	try := func(prefix string, want ...string) dcos.BackupTrial {
		t.Helper()
		w.do(200, "POST /dcos/v1/backup-trials/a")
		w.runs(prefix, want...)
		v := w.View()
		volumes := slices.DeleteFunc(slices.Collect(v.Volumes()), func(vol *dcos.Volume) bool { return vol.Dropped })
		if len(slices.Collect(v.Apps())) != 1 || len(volumes) != 6 || len(slices.Collect(v.Refills())) > 0 {
			t.Errorf("something is left: %+v", v.ActiveSeries("/a").Trials)
		}
		return v.ActiveSeries("/a").Trials.Last
	}
	for _, w.fails = range []string{"fill", "copy"} {
		try("copy")
		contains(t, v1test.Find(t, w.Problems(t), "A trial restore of /a").LastError, "it is damaged")
	}
	w.fails = ""
	if last := try("copy", "copy", "copy", "copy"); last.Failure+last.NotStarted != "" {
		t.Errorf("got %+v", last)
	}
	v1test.Says(t, w.do(200, "GET /metrics"), `dcos_backup_trial_failing{service="/a"} 0`)
	w.do(200, `PUT /dcos/v1/backups/a {"trialStart":false}`)
	contains(t, try("", "try volume").NotStarted, "its settings")
	w.Reports = nil // so no check passes
	w.do(200, `PUT /dcos/v1/backups/a {"trialStart":true}`)
	contains(t, try("").Failure, "did not get healthy")
}

func TestTrialsOfAServiceFollowTheirSchedule(t *testing.T) {
	t.Parallel()
	w, cfg := newStoreWorld(t, `"instances":0`), v1test.SavingConfig()
	cfg.Spec = strings.Replace(cfg.Spec, "cpus:", "volumes: {data: {path: /data, size: 1}}, cpus:", 1)
	w.Settled(t)(service.Install(w.View(), cfg, nil))
	w.do(200, "PUT /dcos/v1/backups/s "+v1test.ToBucket+`,"rules":{"trials":"5-59/10 * * * *"}}`)
	w.do(409, "POST /dcos/v1/backup-trials/s")
	w.runs("try", "try volume", "try volume", "try volume")
	w.do(200, `PUT /dcos/v1/backups/s {"rules":{"trials":"never"}}`)
	w.runs("try")
}

func contains(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}
