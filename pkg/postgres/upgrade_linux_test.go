package postgres

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func emptyVolume(t *testing.T) *config {
	t.Helper()
	root, err := os.OpenRoot(t.TempDir())
	if err == nil {
		err = root.Mkdir(runDir, 0o700)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { root.Close() })
	return &config{Volume: root.Name(), root: root}
}

func TestAnOrderAndItsRehearsalEndWithTheirCommand(t *testing.T) { // not parallel: a fork would share the lock
	c := emptyVolume(t)
	err := c.ordering(t.Context(), func() error {
		err := errors.Join(c.give(order{Convert: true}), c.root.Mkdir(rehearsalDir, 0o700))
		if c.ordering(t.Context(), func() error { return nil }) == nil || !c.order().Convert || !c.has(rehearsalDir) {
			t.Error("a living command is disturbed")
		}
		return err
	})
	if err != nil || c.order().Convert || c.has(rehearsalDir) || c.has(orderFile) {
		t.Errorf("something is left of the command: %v", err)
	}
}

func TestAConversionThatWouldFillTheVolumeIsRefused(t *testing.T) {
	t.Parallel()
	c := emptyVolume(t)
	if err := errors.Join(c.root.Mkdir(dataDir, 0o700), c.root.WriteFile("data/f", make([]byte, 4<<20), 0o600)); err != nil {
		t.Fatal(err)
	}
	for size, want := range map[int64][2]bool{7: {false, false}, 8: {true, false}, 16: {true, true}} {
		c.VolumeMiB = spareMiB + size
		if up, back := c.checkRoom(false), c.checkRoom(true); [2]bool{up == nil, back == nil} != want {
			t.Errorf("with %d MiB: %v and %v", size, up, back)
		}
	}
}

// The official image keeps postgresql.conf.sample in that way.
func TestLentFilesDoNotNeedTheirImage(t *testing.T) {
	t.Parallel()
	c, image := emptyVolume(t), emptyVolume(t)
	err := errors.Join(image.root.WriteFile("sample", []byte("text"), 0o600), image.root.Symlink("../sample", "run/a"),
		image.root.Symlink("a", "run/b"), image.root.Symlink("../missing", "run/c"), c.copyIn(image.path(runDir), programsDir))
	if text, _ := c.root.ReadFile(programsDir + "/b"); err != nil || string(text) != "text" {
		t.Errorf("got %q, %v", text, err)
	}
}

func FuzzTheRowsOfADumpPassUnchanged(f *testing.F) {
	f.Add("CREATE ROLE postgres;\nSET transaction_timeout = 0;\nGRANT a WITH INHERIT TRUE GRANTED\n" + strings.Repeat("x", 9000))
	f.Fuzz(func(t *testing.T, rows string) {
		rows = "\\connect app\n" + strings.ReplaceAll(rows, "idle_in", "-")
		var out strings.Builder
		if err := forEarlier(&out, strings.NewReader("CREATE ROLE postgres;\n"+rows), 15); err != nil || out.String() != rows {
			t.Errorf("got %q, %v", out.String(), err)
		}
	})
}

func TestAConversionLiftsTheLimitOfSlots(t *testing.T) {
	t.Parallel()
	s := &server{config: emptyVolume(t)}
	err := s.configure(mode{alone: true})
	if text, _ := s.root.ReadFile(configFile); err != nil || !strings.Contains(string(text), "max_slot_wal_keep_size = '-1'") {
		t.Errorf("got %s, %v", text, err)
	}
}

func TestLentProgramsBringTheLibrariesThatTheImageLacks(t *testing.T) {
	c, image := emptyVolume(t), t.TempDir()
	c.Borrows = true
	t.Setenv("LD_LIBRARY_PATH", "")
	sh := func(script string) error {
		return pipe(t.Context(), nil, nil, "sh", "-ec", `cd "$0"; lib() { echo "void $2(void) {}" | gcc -shared -xc - -o lib$1.so; }; `+script, image)
	}
	err := errors.Join(
		sh(`lib uring ring; lib pq later; echo 'void ring(void), later(void); int main() { ring(); later(); }' |
			gcc -xc - -o postgres -L. -luring -lpq -Wl,--enable-new-dtags,-rpath,"$0"`),
		c.lendLibraries(t.Context(), image, programsDir+"/18"),
		sh("rm liburing.so; lib pq earlier"),
		c.pickLibraries(17), c.useLentLibraries(), sh("./postgres"))
	if taken, _ := os.ReadDir(c.path(librariesDir)); err != nil || len(taken) != 2 {
		t.Errorf("got %v, %v", taken, err)
	}
}

func TestAPatchLevelIsNotAnotherSystem(t *testing.T) {
	t.Parallel()
	if got := releaseIn("ID=alpine\nVERSION_ID=3.22.1\n"); got != "alpine 3.22" {
		t.Errorf("got %q", got)
	}
}
