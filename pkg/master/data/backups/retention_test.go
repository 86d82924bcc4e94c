package backups

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAYearOfBackupsLeavesTheLastOfEachPeriod(t *testing.T) {
	t.Parallel()
	v, _, _ := state.New().View().Try(1000, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	turn := turn{view: v, s: dcos.BackupSeries{Keep: 3, Rules: &dcos.BackupRules{Days: 4, Weeks: 3, Months: 6}}}
	for at := time.Date(2025, 1, 6, 3, 0, 0, 0, time.UTC); at.Before(time.Date(2026, 1, 7, 0, 0, 0, 0, time.UTC)); at = at.Add(12 * time.Hour) {
		if at.Month() == time.October { // a month without backups uses none up
			continue
		}
		turn.now = dcos.TimeOf(at)
		want := len(turn.s.Backups) + 1 - len(Going(v, &turn.s, turn.now))
		turn.s.Attempt = attemptAt(v, &turn.s, turn.now)
		if turn.record("backup verified: 9 bytes, changed: false added: 2 instant: paused paused: 30ms"); len(turn.s.Backups) != want {
			t.Fatalf("at %s, %d were announced to stay: %v", at, want, turn.s.Backups)
		}
	}
	var got []string
	for i, b := range turn.s.Backups {
		if got = append(got, b.Name[4:11]); b.Alone != (i < 8) || b.Added != 2 || b.Instant != dcos.InstantPaused || b.PausedMillis != 30 {
			t.Errorf("backup %d: %+v", i, b)
		}
	}
	if want := strings.Fields("0731T15 0831T15 0930T15 1130T15 1228T15 1231T15 0103T15 0104T15 0105T15 0106T03 0106T15"); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyWhatStaysInItsContainerIsStartedInATrial(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*dcos.Container){
		"":                func(*dcos.Container) {},
		"an image":        func(c *dcos.Container) { c.Image = "" },
		"host paths":      func(c *dcos.Container) { c.Volumes = []dcos.VolumeMount{{HostPath: "/run/db", ReadOnly: true}} },
		"network volumes": func(c *dcos.Container) { c.Volumes = []dcos.VolumeMount{{Network: &dcos.NetworkVolume{}}} },
		"capabilities":    func(c *dcos.Container) { c.Parameters = []dcos.Parameter{{Key: "cap-add", Value: "NET_ADMIN"}} },
	} {
		a := dcos.App{Container: &dcos.Container{Image: "db"}, HealthChecks: []dcos.Check{{}}}
		change(a.Container)
		if got := WhyNotStarted(&dcos.BackupSeries{App: &a}); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTheCopyOfATeamsPodIsCutOffAndLeavesItsFixedPortFree(t *testing.T) {
	t.Parallel()
	v, _, _ := state.New().View().Try(1000, state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}})
	pod := &dcos.Pod{
		Volumes:    []dcos.VolumeMount{{ContainerPath: "d", Persistent: &dcos.PersistentVolume{Size: 1}}},
		Containers: []dcos.PodContainer{{Name: "c", Image: "db", Endpoints: []dcos.Endpoint{{Name: "p", Protocol: "tcp", Mapped: true, HostPort: 80}}}},
	}
	check := dcos.Check{Purpose: dcos.ForHealth, Probe: dcos.ProbeTCP, PortName: "p", IntervalMillis: 1000, TimeoutMillis: 1000}
	of := dcos.App{ID: "/team/db", Pod: pod, Ports: pod.Ports(), HealthChecks: []dcos.Check{check}, Aliases: []string{"db"}}
	of.Isolate()
	turn, trial := turn{view: v, now: 1000, s: dcos.BackupSeries{Of: of.ID, App: &of}}, dcos.BackupTrial{Backup: "1"}
	if err := turn.makeCopy(&trial); err != nil {
		t.Fatal(err)
	}
	v, _, _ = v.Try(1000, turn.cmds...)
	if row, _ := v.App(trial.Copy); !row.App.CutOff() || row.App.Named() || row.App.HostPort(0) != 0 || pod.Ports()[0].HostPort != 80 {
		t.Errorf("got %+v", row.App)
	}
	if a := filler(v, v.RefillsOf(trial.Copy)[0], &dcos.Volume{}, 1); a.Overlay != "team" {
		t.Errorf("its volumes are filled outside the team's network: %+v", a)
	}
}
