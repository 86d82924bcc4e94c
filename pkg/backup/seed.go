package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// seedMark is in a volume while Seed fills it.
const seedMark = ".dcos-restoring"

// Seed unpacks a tree into a volume, unless that has data. It may be repeated at any time, also after a crash.
func (r *Restore) Seed(ctx context.Context, part, volume string) error {
	mark := filepath.Join(volume, seedMark)
	isMark := func(e fs.DirEntry) bool { return e.Name() == seedMark }
	there, err := os.ReadDir(volume)
	if err != nil || len(there) > 0 && !slices.ContainsFunc(there, isMark) {
		return err
	}
	p, err := r.part(part)
	if err != nil {
		return err
	}
	err = errors.Join(os.WriteFile(mark, nil, 0o600), syncDir(volume))
	for _, e := range slices.DeleteFunc(there, isMark) {
		err = errors.Join(err, removeTree(filepath.Join(volume, e.Name())))
	}
	if err == nil {
		err = r.makeTree(ctx, p, volume)
	}
	if err != nil {
		return err
	}
	return errors.Join(os.Remove(mark), syncDir(volume))
}
