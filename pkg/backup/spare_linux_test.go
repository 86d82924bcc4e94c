package backup

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/postgres/wal"
)

func TestABackupThatHasLostDataOrMayBeTornReplacesNoSoundOne(t *testing.T) {
	bothFormats(t, soundOnesStay)
}

func soundOnesStay(t *testing.T, s *Series, _ string) {
	s.chunk = 1 << 20
	ctx, dir := t.Context(), t.TempDir()
	const fill = "head -c 50000 /dev/urandom >a/f; "
	for i, step := range []struct{ script, want string }{
		{"mkdir a b; " + fill + "echo >b/f", "[0]"},
		{": >b/f", "[0 1]"},
		{"rm b/f", "[0 2]"},
		{"echo >a/f", "[0 2 3]"},
		{fill + "echo >b/f", "[4]"},
		{": torn", "[4 5]"},
		{": torn", "[4 6]"},
		{"", "[7]"},
		{"rm -r b", "[7 8]"},
	} {
		name := fmt.Sprint(i)
		sh(t, dir, step.script)
		must(t, s.Begin(ctx, name))
		for part := range strings.FieldsSeq(sh(t, dir, "ls")) {
			must(t, s.PutPath(ctx, name, part, dir+"/"+part, ""))
		}
		m, err := s.Seal(ctx, name, kindVolumes)
		must(t, err)
		m.Parts[0].Changed = step.script == ": torn"
		must(t, s.putRecord(ctx, keyOf(name, manifestFile), m))
		must(t, s.Prune(ctx, name))
		if left, err := s.Complete(ctx); err != nil || fmt.Sprint(left) != step.want {
			t.Fatalf("after %q: got %v, %v; want %s", step.script, left, err, step.want)
		}
	}
}

func TestASparedBackupKeepsItsLogsForAMonth(t *testing.T) {
	s, _ := newSeries(t)
	for i, want := range []string{"[0]", "[0 1]", "[2]"} {
		name, log := fmt.Sprintf("20260%d01T000000Z", i+2), fmt.Sprint(i)
		must(t, s.PutLog(t.Context(), log, nil))
		must(t, save(t.Context(), s, name, noise([]int{5000, 9, 9}[i]), log))
		must(t, s.Prune(t.Context(), name))
		if logs, err := s.Logs(t.Context()); err != nil || fmt.Sprint(logs) != want {
			t.Errorf("after %s: got %v, %v; want %s", name, logs, err, want)
		}
	}
}

func TestTheTargetChoosesTheNewestBackupForRestoredMasters(t *testing.T) {
	_, dir := newSeries(t)
	t.Setenv("DCOS_BACKUP", dir)
	t.Setenv("DCOS_RESTORE", dir)
	// The clock of the first masters ran ahead, so those after them have given lower names.
	for _, b := range []struct{ name, era string }{{"1", ""}, {"2", ""}, {"7", ""}, {"3", "10"}, {"4", "10"}, {"5", "20"}} {
		t.Setenv("DCOS_BACKUP_ERA", b.era)
		s, err := Saving()
		must(t, err)
		must(t, save(t.Context(), s, b.name, nil, ""))
		must(t, s.Begin(t.Context(), "8"))
	}
	chosen := func(known, before string) string {
		t.Setenv("DCOS_RESTORE_NAME", known)
		t.Setenv("DCOS_RESTORE_BEFORE", before)
		r, err := Restoring(t.Context())
		if err != nil {
			return err.Error()
		}
		return r.Name
	}
	for _, c := range []struct{ known, before, want string }{{"1", "", "1"}, {"1", "10", "7"}, {"1", "20", "4"}, {"4", "20", "4"}, {"4", "30", "5"}} {
		if got := chosen(c.known, c.before); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
	must(t, os.WriteFile(dir+"/backups/2/manifest.json", nil, 0o600))
	if got := chosen("1", "10"); got != "7" {
		t.Errorf("with an older backup damaged: got %s", got)
	}
	must(t, os.WriteFile(dir+"/backups/7/manifest.json", nil, 0o600))
	if got := chosen("1", "10"); !strings.Contains(got, "damaged") {
		t.Errorf("with the newest backup damaged: got %s", got)
	}
}

func TestSmallHolesAreRestored(t *testing.T) {
	dir, data := t.TempDir(), strings.Repeat(strings.Repeat("x", holeSize)+strings.Repeat("\x00", 7*holeSize), 200)
	f, err := os.Create(dir + "/f")
	must(t, err)
	defer f.Close()
	const odd = 25 << 10
	out := &holes{f: f}
	_, err = io.Copy(out, &chunks{count: len(data) / odd, load: func(n int) ([]byte, error) { return []byte(data[n*odd:][:odd]), nil }})
	must(t, errors.Join(err, out.end()))
	if used := sh(t, dir, "du -m f"); used != "1\tf\n" || sh(t, dir, "cat f") != data {
		t.Errorf("it takes %q MiB, or differs", used)
	}
}

func TestAGapBetweenLogsIsFoundAcrossAFailover(t *testing.T) {
	s, _ := newSeries(t)
	ctx := t.Context()
	segment := func(timeline uint32, n wal.LSN) string { return wal.SegmentName(timeline, n*wal.SegmentSize) }
	for _, name := range []string{segment(1, 1), segment(2, 4), wal.HistoryName(2)} {
		must(t, s.PutLog(ctx, name, []byte("1\t0/3000100\tfailover\n")))
	}
	must(t, save(ctx, s, "1", nil, segment(1, 1)))
	r, err := s.Restore(ctx, "1")
	must(t, err)
	for _, gap := range []string{segment(1, 2), segment(2, 3)} {
		refused(t, r.CheckGaps(ctx), dcos.ErrInvalid, gap)
		must(t, s.PutLog(ctx, gap, nil))
	}
	must(t, r.CheckGaps(ctx))
}
