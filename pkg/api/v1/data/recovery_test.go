package data

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/data/recovery"
	"github.com/dcos-go/dcos/pkg/state"
)

// covered returns a world in which the cluster's backups have saved /a.
func covered(t *testing.T, instances int) (*storeWorld, *dcos.BackupSeries) {
	t.Helper()
	w := newStoreWorld(t, fmt.Sprint(`"instances":`, instances))
	w.do(204, backUpAll)
	cover(w.Cluster)
	return w, w.View().ActiveSeries("/a")
}

// owes checks what the next instances of /a get, each as FOLDER/BACKUP/NUMBER.
func owes(t *testing.T, c *apitest.Cluster, want ...string) {
	t.Helper()
	var got []string
	for _, r := range backups.Owed(c.View(), "/a") {
		got = append(got, fmt.Sprint(r.Source.Place.URL, "/", r.Source.Name, "/", r.Number))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func firstOf(target string, s *dcos.BackupSeries) string {
	return target + "/data/" + s.ID + "/" + s.Backups[0].Name + "/"
}

func foundAt(url string) func(*recovery.Order) { return func(o *recovery.Order) { o.Target.URL = url } }

func TestAScaledDownAppComesBackWithTheDataThatItWasUsing(t *testing.T) {
	t.Parallel()
	w, s := covered(t, 2)
	for _, h := range w.View().Homes("/a") {
		if h.Instance == s.Saved[0] {
			w.do(200, fmt.Sprintf("DELETE /service/marathon/v2/apps/a/tasks/%s?scale=true", h.Volumes[0].Task))
		}
	}
	w.Settle()
	c, keys := w.Cluster, w.Keys
	for range 2 {
		c, keys = rebuilt(t, c.View(), keys, false)
		owes(t, c, firstOf("s3://copy", s)+"1", firstOf("s3://copy", s)+"0")
	}
	join(c, "b")
	join(c, "c")
	next := c.View().ActiveSeries("/a")
	c, _ = rebuilt(t, c.View(), keys, false, foundAt("s3://third"))
	owes(t, c, firstOf("s3://third", next)+"0", firstOf("s3://third", s)+"0")
}

func TestGoingBackTakesEarlierDataAndOutlastsTheNextLoss(t *testing.T) {
	t.Parallel()
	w, s := covered(t, 1)
	w.do(204, `PUT /dcos/v1/recovery-key {"key":"`+secondKey.Text()+`"}`)
	cover(w.Cluster)
	c, keys := rebuilt(t, w.View(), w.Keys, false, func(o *recovery.Order) { o.Then, o.Backup = true, s.Backups[0].Name })
	owes(t, c, firstOf("s3://copy", s)+"0")
	c, _ = rebuilt(t, c.View(), keys, false)
	owes(t, c, firstOf("s3://copy", s)+"0")
}

func TestAnAppThatWasAddedAgainKeepsItsBackupThroughTwoLosses(t *testing.T) {
	t.Parallel()
	w, s := covered(t, 1)
	w.do(200, "DELETE /service/marathon/v2/apps/a")
	w.Settle()
	w.Settled(t)(state.PutApp{App: *s.App}, nil)
	c, keys := rebuilt(t, w.View(), w.Keys, false)
	if c, _ = rebuilt(t, c.View(), keys, false); c.View().Recovery().Parts[0].Backup != s.Backups[0].Name {
		t.Errorf("got %+v", c.View().Recovery())
	}
}

// NFS by default lets root read no folder of another user.
func TestAFolderThatIsClosedToTheMasterStopsNoRestore(t *testing.T) {
	t.Parallel()
	w, s := covered(t, 1)
	c, _ := rebuilt(t, w.View(), w.Keys, false, foundAt("/mnt"), func(o *recovery.Order) {
		o.AccessKey, o.Find = nil, func(state.View, dcos.BackupPlace, string) (recovery.Stored, error) {
			return recovery.Stored{}, dcos.ErrDenied
		}
	})
	owes(t, c, firstOf("/mnt", s)+"0")
}

func TestARestoreNamesABackupWhoseFilesChanged(t *testing.T) {
	t.Parallel()
	w, _ := covered(t, 1)
	c, _ := rebuilt(t, w.View(), w.Keys, false, func(o *recovery.Order) {
		o.Find = func(state.View, dcos.BackupPlace, string) (recovery.Stored, error) {
			return recovery.Stored{Name: "29990101T000000Z", Instances: []uint32{0}, Changed: true}, nil
		}
	})
	if notes := fmt.Sprint(c.View().Recovery().Notes); !strings.Contains(notes, "files of /a changed while backup 29990101T000000Z was made") {
		t.Errorf("got %s", notes)
	}
}

func TestAStoppedAppHoldsUpNoBackupOfARestoredCluster(t *testing.T) {
	t.Parallel()
	w, _ := covered(t, 1)
	w.scale(0)
	c, _ := rebuilt(t, w.View(), w.Keys, false)
	join(c, "b")
	join(c, "c")
	s := server{&endpoint.Server{Config: endpoint.Config{State: c.State()}}}
	if row := s.clusterBackupsRow(c.View()); strings.Contains(fmt.Sprint(row.Pending), "/a") || row.Parts[1].Backup == "" {
		t.Errorf("got %+v", row)
	}
}

func TestARestoredClusterKeepsTheSettingsOfItsSeries(t *testing.T) {
	t.Parallel()
	w, _ := covered(t, 1)
	w.do(200, `PUT /dcos/v1/backups/a {"trialStart":false}`)
	w.do(200, `PUT /dcos/v1/secrets/own {"generate":true}`)
	w.App(t, v1test.WithVolume)
	w.do(200, `PUT /dcos/v1/backups/db {"target":{"url":"s3://backups/db","secret":"/own"}}`)
	cover(w.Cluster)
	for url, secret := range map[string]string{"s3://backups": "own", "s3://copy": "key"} {
		c, _ := rebuilt(t, w.View(), w.Keys, false, foundAt(url))
		if s := c.View().ActiveSeries("/a"); !s.Inherits || !backups.Trials(s).NoStart {
			t.Errorf("it inherits: %t, and has the trials %+v", s.Inherits, s.Trials)
		}
		if to := c.View().ActiveSeries("/db").Target; path.Base(string(to.Secret)) != secret {
			t.Errorf("got %+v", to)
		}
	}
}

func TestACopyDoesNotTakeTheNetworkVolumeOfItsOriginal(t *testing.T) {
	t.Parallel()
	w, _ := covered(t, 1)
	w.do(200, `PUT /service/marathon/v2/apps/a {"container":{"type":"MESOS","volumes":[{"containerPath":"n","mode":"RW","external":{"name":"v","options":{"dvdi/driver":"nas"}}},
		{"containerPath":"d","mode":"RW","persistent":{"size":1}},{"containerPath":"e","mode":"RW","persistent":{"size":1}}]}}`)
	w.do(200, "POST /dcos/v1/backups/a")
	w.Settle()
	v1test.Says(t, w.do(409, `POST /dcos/v1/restores {"of":"a","as":"copy"}`), "--app")
}

func TestTheClustersBackupsTakeTurnsOnAMachine(t *testing.T) {
	t.Parallel()
	w, most := v1test.BackupWorld(t), 0
	for i := range 8 {
		w.App(t, strings.ReplaceAll(v1test.WithVolume, "/db", fmt.Sprint("/db", i)))
	}
	w.Reports = func(*dcos.App, *dcos.Status) {
		most = max(most, len(slices.DeleteFunc(slices.Collect(w.View().AllSeries()), func(s *dcos.BackupSeries) bool { return s.Attempt == nil })))
	}
	w.Granted(t, "ann", "/=full")(204, backUpAll)
	if cover(w.Cluster); most != 4 {
		t.Errorf("%d ran at once", most)
	}
	for s := range w.View().AllSeries() {
		if len(s.Backups) != 1 {
			t.Errorf("got %+v", s)
		}
	}
}

func TestOnlyAPodWithSeveralUsersIsSavedAndRestoredByRoot(t *testing.T) {
	t.Parallel()
	const container = `{"name":%q,"user":%q,"image":{"kind":"DOCKER","id":"db"},"resources":{"cpus":0.1,"mem":32},"volumeMounts":[{"name":"d","mountPath":"/d"}]}`
	for second, want := range map[string]string{"7": "7", "8": "0"} {
		w, users := newStoreWorld(t, `"instances":0`), map[string]bool{}
		w.Reports = func(def *dcos.App, _ *dcos.Status) {
			if def.IsCommand() {
				users[def.Pod.Containers[0].User] = true
			}
		}
		w.do(201, fmt.Sprintf(`POST /service/marathon/v2/pods {"id":"/p","volumes":[{"name":"d","persistent":{"size":1}}],"containers":[`+container+","+container+"]}", "x", "7", "y", second))
		w.do(204, backUpAll)
		cover(w.Cluster)
		w.do(200, "POST /dcos/v1/backup-trials/p")
		w.do(201, `POST /dcos/v1/restores {"of":"p","as":"q"}`)
		if w.Settle(); len(users) != 1 || !users[want] {
			t.Errorf("got the users %v, want %s", users, want)
		}
	}
}
