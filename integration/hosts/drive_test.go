package hosts

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// loopsIn returns the loop devices whose files are in dir.
func loopsIn(dir string) (out []string) {
	all, _ := filepath.Glob("/sys/block/loop*/loop/backing_file")
	for _, name := range all {
		if file, _ := os.ReadFile(name); strings.HasPrefix(string(file), dir+"/") {
			out = append(out, name)
		}
	}
	return out
}

func TestPowerCutLosesWhatWasNotSynced(t *testing.T) {
	h := NewNet(t).Host(t, Options{Name: "h", Off: true})
	if err := h.ForgetUnsynced(t.Context()); err != nil {
		t.Fatal(err)
	}
	after := func(off func() error) string {
		run(t, h, "sh", "-ec", `for d in /etc /var/lib; do rm -rf $d/t; mkdir $d/t; cd $d/t
			echo a >unsynced; echo b >synced; echo c >old; sync synced old . ..; mv old renamed; done`)
		if err := cmp.Or(off(), h.Put("/var/lib/t/put", "d", 0o600), h.Boot(t.Context())); err != nil {
			t.Fatal(err)
		}
		return run(t, h, "sh", "-c", "echo $(cd /etc/t; grep . *; cd /var/lib/t; grep . *)")
	}
	if got, want := after(h.Crash), "renamed:c synced:b unsynced:a put:d renamed:c synced:b unsynced:a"; got != want {
		t.Errorf("after a crash the disks have %q, want %q", got, want)
	}
	got, want := "", "old:c synced:b old:c put:d synced:b"
	for try := 0; try < 5 && got != want; try++ { // another process may sync the whole machine
		if got = after(h.PowerOff); strings.Count(got, "synced:b") != 2 {
			break
		}
	}
	if got != want {
		t.Errorf("after a power cut the disks have %q, want %q", got, want)
	}
	if inv, err := h.Inventory(t.Context()); err != nil || inv["file /etc/t/synced"] == "" || inv["file /var/lib/t/synced"] == "" {
		t.Errorf("the inventory lacks the files: %v", err)
	}
	had := loopsIn(h.dir)
	if err := h.Destroy(); err != nil || len(had) != 2 || loopsIn(h.dir) != nil {
		t.Errorf("of the loop devices %v, %v are left: %v", had, loopsIn(h.dir), err)
	}
}
