package sandbox

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestATaskWeighsByWhatTheDiskHasLessOf(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		disk unix.Statfs_t
		want int64
	}{
		"space is short":   {unix.Statfs_t{Bsize: 4096, Blocks: 1000, Bavail: 10, Files: 1000, Ffree: 500}, 250},
		"files are short":  {unix.Statfs_t{Bsize: 4096, Blocks: 1000, Bavail: 900, Files: 1000, Ffree: 10}, 600},
		"files are no end": {unix.Statfs_t{Bsize: 4096, Blocks: 1000, Bavail: 10}, 250},
		"nothing is known": {unix.Statfs_t{}, 0},
	} {
		if w := shareOf(250*4096, 600, row.disk); w != row.want {
			t.Errorf("%s: %d thousandths, want %d", name, w, row.want)
		}
	}
}
