package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// Share returns how much of the first one's disk some directories take: in thousandths, and in words.
func Share(ctx context.Context, dirs ...string) (int64, string, error) {
	var bytes, files int64
	for _, dir := range dirs {
		root, err := os.OpenRoot(dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return 0, "", err
		}
		b, f, err := Weigh(ctx, root)
		root.Close()
		if err != nil {
			return 0, "", err
		}
		bytes, files = bytes+b, files+f
	}
	var s unix.Statfs_t
	if err := unix.Statfs(dirs[0], &s); err != nil {
		return 0, "", err
	}
	return shareOf(bytes, files, s), fmt.Sprintf("%d MiB in %d files", bytes>>20, files), nil
}

// shareOf returns a task's share, in thousandths, of whichever the disk has
// less of: space or files.
func shareOf(bytes, files int64, s unix.Statfs_t) int64 {
	if s.Files > 0 && float64(s.Ffree)/float64(s.Files) < float64(s.Bavail)/float64(max(s.Blocks, 1)) {
		return 1000 * files / int64(s.Files)
	}
	if s.Blocks > 0 {
		return 1000 * (bytes / s.Bsize) / int64(s.Blocks)
	}
	return 0
}
