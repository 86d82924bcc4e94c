package data

import (
	"testing"
)

func TestBackupSizesHaveAUnitThatFits(t *testing.T) {
	t.Parallel()
	for n, want := range map[int64]string{300: "300 B", 2048: "2.0 KiB", 5 << 30: "5.0 GiB"} {
		if got := backupSize(n); got != want {
			t.Errorf("%d bytes: got %q, want %q", n, got, want)
		}
	}
}
