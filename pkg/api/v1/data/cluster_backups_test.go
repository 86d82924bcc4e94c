package data

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/data/coverage"
	"github.com/dcos-go/dcos/pkg/master/data/recovery"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

var (
	firstKey, secondKey = crypt.RecoveryKey{1}, crypt.RecoveryKey{2}
	backUpAll           = "PUT /dcos/v1/cluster-backups " + v1test.ToBucket + `,"recoveryKey":"` + firstKey.Text() + `"}`
)

// cover lets the masters work on the cluster's backups, with a target that takes all.
func cover(c *apitest.Cluster) {
	for range 4 {
		v, now := c.View(), dcos.TimeOf(c.Now())
		cmds := append(recovery.Release(v, now), new(coverage.Planner).Step(v, now)...)
		if p, ok := v.BackupPlan(); ok && coverage.StateDue(v, p, now) {
			saved := &dcos.SavedState{Name: backups.Name(now), At: now, Folders: coverage.Folders(v, p)}
			cmds = (&coverage.Attempt{To: coverage.StatePlace(v, p), Asked: p.Asked, Began: now, Saved: saved}).Record(v)
		}
		if len(cmds) > 0 {
			c.Do(cmds...)
		}
		c.Settle()
	}
}

// installStores adds /s, which has backups, and /raw, which has none.
func installStores(t *testing.T, w *v1test.World) {
	t.Helper()
	cfg := v1test.SavingConfig()
	cfg.Spec = strings.Replace(cfg.Spec, "image: db,", "image: db, volumes: {data: {path: /data, size: 1}},", 1)
	w.Settled(t)(service.Install(w.View(), cfg, nil))
	cfg.Service = "/raw"
	cfg.Spec, _, _ = strings.Cut(cfg.Spec, "backup:")
	cfg.Spec = strings.Replace(cfg.Spec, "image: db,", "image: db, gone: save,", 1) // independent instances would be copied
	w.Settled(t)(service.Install(w.View(), cfg, nil))
}

func TestTheClustersBackupsCoverWhatComesLaterAndNameTheRest(t *testing.T) {
	t.Parallel()
	w := v1test.BackupWorld(t)
	do := w.Granted(t, "ann", "/=full")
	do(200, `PUT /dcos/v1/backups/db {"target":{"url":"s3://own","secret":"/key"},"keep":3}`)
	w.Settle()
	w.Granted(t, "bob", "/cluster=full", "/apps=full", "/secrets=full")(403, backUpAll)
	v1test.Says(t, do(422, "PUT /dcos/v1/cluster-backups "+v1test.ToBucket+"}"), "has none yet")
	v1test.Says(t, do(422, `PUT /dcos/v1/cluster-backups {"target":{"url":"/etc"}}`), "snapshot_paths")
	do(204, backUpAll)
	installStores(t, w)
	want := func(id dcos.AppID, key crypt.RecoveryKey, url string, keep uint32) {
		t.Helper()
		cover(w.Cluster)
		if s := w.View().ActiveSeries(id); s == nil || s.Target.Key != key.ID() || s.Target.URL != url || s.Keep != keep || len(s.Backups) == 0 {
			t.Fatalf("%s has %+v", id, s)
		}
	}
	want("/db", firstKey, "s3://own", 3)
	want("/s", firstKey, "s3://backups/data", 7)
	v1test.Tells(t, v1test.Find(t, w.Problems(t), "Some data is in no backup").Cause, "/raw has the package db 1")

	v1test.Says(t, do(409, "DELETE /dcos/v1/backups/s"), "--except /s")
	do(204, "DELETE /dcos/v1/backups/db")
	do(204, `PUT /dcos/v1/cluster-backups {"keep":9,"except":["raw"]}`)
	want("/db", firstKey, "s3://backups/data", 9)
	do(204, `PUT /dcos/v1/recovery-key {"key":"`+secondKey.Text()+`"}`)
	want("/s", secondKey, "s3://backups/data", 9)
	v1test.Says(t, do(200, "GET /metrics"), "dcos_backup_gaps 0")
	if _, err := secret.FolderKey(w.View(), w.Keys, firstKey.ID(), "f"); err != nil {
		t.Errorf("the earlier backups are lost: %v", err)
	}
	do(204, "DELETE /dcos/v1/cluster-backups")
	if cover(w.Cluster); len(coverage.Active(w.View())) > 0 {
		t.Error("series go on without the plan")
	}
}

// rebuilt returns the cluster that comes back from a state under other keys, in another bucket.
func rebuilt(t *testing.T, v state.View, old *auth.ClusterKeys, rehearsal bool, changes ...func(*recovery.Order)) (*apitest.Cluster, *auth.ClusterKeys) {
	t.Helper()
	keys, err := auth.NewClusterKeys("next", time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	o := recovery.Order{
		Recovery: dcos.Recovery{Rehearsal: rehearsal, Awaits: 2}, Target: dcos.BackupPlace{URL: "s3://copy"}, AccessKey: []byte("k"),
		Old: old, New: keys, AdminHash: apitest.User("admin", v1test.Password, nil).PasswordHash, Random: rand.Reader,
		Find: func(state.View, dcos.BackupPlace, string) (recovery.Stored, error) { return recovery.Stored{}, nil },
	}
	for _, change := range changes {
		change(&o)
	}
	if v, err = recovery.Rebuild(v, o); err != nil {
		t.Fatal(err)
	}
	return apitest.From(v), keys
}

func join(c *apitest.Cluster, node string) (parts string) {
	c.Do(state.PutNode{Node: apitest.Node(node)})
	c.Do(state.ReportSurvey{Node: dcos.NodeID(node), Asked: c.View().Index()})
	cover(c)
	for _, p := range recovery.Describe(c.View()).Parts[1:] {
		parts += fmt.Sprintf("%s %s;", p.Of, p.State)
	}
	return parts
}

func TestAClusterComesBackEvenIfItIsLostAgainMeanwhile(t *testing.T) {
	t.Parallel()
	w := v1test.BackupWorld(t)
	do := w.Granted(t, "ann", "/=full")
	w.App(t, strings.ReplaceAll(v1test.WithVolume, "/db", "/idle"))
	installStores(t, w)
	do(204, backUpAll)
	do(200, `PATCH /service/marathon/v2/apps/idle {"instances":0}`)
	cover(w.Cluster)

	c, keys := rebuilt(t, w.View(), w.Keys, false)
	c.Do(state.PutNode{Node: apitest.Node("a")})
	early := recovery.Release(c.View(), c.View().Time())
	if c.Settle(); early != nil || len(slices.Collect(c.View().Volumes())) > 0 || recovery.Describe(c.View()).State != "restoring" {
		t.Fatal("it does not wait for the second node")
	}
	c, keys = rebuilt(t, c.View(), keys, false)
	for id, from := range c.View().Restores() {
		if old := w.View().ActiveSeries(id); from.Place.URL != "s3://copy/data/"+old.ID || from.Name != old.Backups[0].Name {
			t.Errorf("%s comes from %+v", id, from)
		}
	}
	if join(c, "b"); join(c, "c") != "/s restored;/db restored;/idle deferred;" {
		t.Errorf("got %+v", recovery.Describe(c.View()))
	}
	for _, id := range []dcos.AppID{"/db", "/s"} {
		s := c.View().ActiveSeries(id)
		if _, err := secret.FolderKey(c.View(), keys, s.Target.Key, s.ID); err != nil || s.ID == w.View().ActiveSeries(id).ID || len(s.Backups) == 0 || s.Problem != "" {
			t.Errorf("%s goes on with %+v, %v", id, s, err)
		}
	}
}

func TestARehearsalActsOnNothingOutside(t *testing.T) {
	t.Parallel()
	w := v1test.BackupWorld(t)
	do := w.Granted(t, "ann", "/=full")
	installStores(t, w)
	do(204, backUpAll)
	do(204, "PUT /dcos/v1/snapshot/schedule "+v1test.ToBucket+"}")
	cover(w.Cluster)
	w.AddPools(t, v1test.Burst)
	shared, _ := w.View().App("/db")
	w.Do(state.AddReceiver{Receiver: dcos.Receiver{Name: "ops", Sealed: []byte{1}}}, state.AgreeToACME{Issuer: dcos.Issuer{Source: dcos.CertificateACME, Directory: "https://ca.test", SealedKey: []byte{1}}},
		state.PutJob{Job: dcos.Job{ID: "mail", Work: dcos.Work{Task: dcos.App{ID: "/mail", Cmd: "send", Need: shared.App.Need}}, Schedules: []dcos.Schedule{{ID: "s", Cron: "*/10 * * * *", Zone: "UTC", StartingDeadlineSeconds: 900}}}},
		state.PutApp{App: dcos.App{ID: "/nfs", Cmd: "write", Instances: 1, Container: &dcos.Container{Volumes: []dcos.VolumeMount{{ContainerPath: "n", HostPath: "/mnt"}}}}})

	c, _ := rebuilt(t, w.View(), w.Keys, true)
	if join(c, "a"); join(c, "b") != "/raw empty;/s restored;/db restored;" {
		t.Errorf("got %+v", recovery.Describe(c.View()))
	}
	v := c.View()
	_, snapshots := v.SnapshotSchedule()
	_, plan := v.BackupPlan()
	_, refusal := coverage.Set(v, v.Time(), coverage.Settings{Settings: backups.Settings{Target: dcos.BackupPlace{URL: "/mnt"}}}, "r")
	acme, _ := v.Issuer(dcos.CertificateACME)
	def, _ := service.Wanted(v, "/s")
	for what, does := range map[string]bool{
		"alerts": len(slices.Collect(v.Receivers())) > 0, "pools": len(slices.Collect(v.Pools())) > 0, "ACME": !acme.Off, "runs": len(slices.Collect(v.Runs())) > 0,
		"snapshots": snapshots, "backups": plan || refusal == nil || len(coverage.Active(v)) > 0, "logs": def.Config.Backup != nil, "shared files": len(slices.Collect(v.TasksOf("/nfs"))) > 0,
	} {
		if does {
			t.Errorf("it has %s", what)
		}
	}
}
