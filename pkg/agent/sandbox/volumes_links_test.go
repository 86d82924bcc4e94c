package sandbox

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestASnapshotOfHardLinksDoesNotFillAVolume(t *testing.T) {
	t.Parallel()
	v := openVolumes(t, t.TempDir())
	data, err := v.Attach("db", 1, 4*mebi, "")
	if err != nil {
		t.Fatal(err)
	}
	write(t, data, "table", strings.Repeat("x", mebi))
	before, err := v.Measure(t.Context(), "db", 4*mebi)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Link(filepath.Join(data, "table"), filepath.Join(data, "snapshot")); err != nil {
		t.Fatal(err)
	}
	if after, err := v.Measure(t.Context(), "db", 4*mebi); err != nil || after != before {
		t.Errorf("%d bytes have become %d: %v", before, after, err)
	}
}
