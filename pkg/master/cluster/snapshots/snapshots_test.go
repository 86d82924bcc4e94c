package snapshots

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/state"
)

const monday dcos.Time = 1_800_273_600_000

func TestAYearOfSnapshotsKeepsTheNewestAndOtherPeoplesFiles(t *testing.T) {
	s, err := Set(state.New().View(), monday, backups.Settings{Target: dcos.BackupPlace{URL: "/mnt/a"}, Keep: 3}, []string{"/mnt"})
	if err != nil {
		t.Fatal(err)
	}
	files, saved, tried := []string{"20200101T000000Z.snap~1", "20200101T000000Z.snap.kept", "notes"}, 0, 0
	for minute := 0; minute < 365*24*60; minute += 5 {
		switch now, day := monday.Add(time.Duration(minute)*time.Minute), minute/(24*60); {
		case day == 10 || !Due(&s, now): // the masters are off
		case day == 20:
			s, tried = Record(s, now, Outcome{Err: errors.New("full")}).Schedule, tried+1
			if len(s.Files) != 3 || s.Problem != "full" || s.FailingSince != monday.Add(20*24*time.Hour) {
				t.Fatalf("after a failure: %+v", s)
			}
		default:
			kept, surplus := Retain(files, Name(now), s.Keep)
			files = slices.DeleteFunc(append(files, Name(now)), func(f string) bool { return slices.Contains(surplus, f) })
			slices.Sort(files)
			s, saved = Record(s, now, Outcome{Files: kept}).Schedule, saved+1
		}
	}
	if saved != 363*24 || tried != 24*12 || s.Problem != "" || len(files) != 5 || files[1] != Name(s.SavedAt.Add(-2*time.Hour)) {
		t.Errorf("%d saved, %d failed, files %v, %+v", saved, tried, files, s)
	}
	if kept, _ := Retain(files, Name(monday), 1); !Due(&s, monday) || !slices.Equal(kept, []string{Name(monday)}) {
		t.Errorf("after a clock that was a year ahead: due %t, kept %v", Due(&s, monday), kept)
	}
}

func TestBadSettingsAreRefused(t *testing.T) {
	at := func(url string) dcos.BackupPlace { return dcos.BackupPlace{URL: url} }
	for _, bad := range []backups.Settings{
		{},
		{Target: at("/etc")},
		{Target: at("/mnt/../etc")},
		{Target: at("s3://bucket")},
		{Target: at("/mnt"), Keep: -1},
		{Target: at("/mnt"), Schedule: "0 0 30 2 *"},
		{Target: at("/mnt"), Schedule: "0 0 1 1 * 2099"},
	} {
		if _, err := Set(state.New().View(), monday, bad, []string{"/mnt"}); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("%+v: %v", bad, err)
		}
	}
}
