package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// directory keeps objects as files that only their owner can read. Its parent is never created:
// if that is missing, so is the disk.
type directory string

func (d directory) path(key string) string { return filepath.Join(string(d), filepath.FromSlash(key)) }

func (d directory) put(ctx context.Context, key string, data []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := d.mkdir(path.Dir(key)); err != nil {
		return explain(err)
	}
	dir := d.path(path.Dir(key))
	f, err := os.CreateTemp(dir, path.Base(key)+"~")
	if err != nil {
		return explain(err)
	}
	_, err = f.Write(data)
	if err = cmp.Or(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), d.path(key))
	}
	if err != nil {
		_ = os.Remove(f.Name()) // or else it goes with its backup
		return explain(err)
	}
	return explain(syncDir(dir))
}

func (d directory) mkdir(folder string) error {
	if folder != "." {
		if err := d.mkdir(path.Dir(folder)); err != nil {
			return err
		}
	}
	switch err := os.Mkdir(d.path(folder), 0o700); {
	case errors.Is(err, fs.ErrExist):
		return nil
	case err != nil:
		return err
	}
	return syncDir(filepath.Dir(d.path(folder)))
}

func syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	if err = f.Sync(); errors.Is(err, syscall.EINVAL) { // some network file systems have nothing to do
		err = nil
	}
	return cmp.Or(err, f.Close())
}

func (d directory) open(key string) (*os.File, error) {
	f, err := os.Open(d.path(key))
	if errors.Is(err, fs.ErrNotExist) {
		if _, err = os.Stat(filepath.Dir(string(d))); err == nil {
			return nil, fmt.Errorf("%w: %s", dcos.ErrNotFound, key)
		}
	}
	return f, explain(err)
}

func (d directory) readAt(ctx context.Context, key string, p []byte, offset int64) (int, error) {
	f, err := d.open(key)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	n, err := f.ReadAt(p, offset)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return n, cmp.Or(explain(err), ctx.Err())
}

func (d directory) get(ctx context.Context, key string) ([]byte, error) {
	f, err := d.open(key)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxObject))
	return data, cmp.Or(explain(err), ctx.Err())
}

func (d directory) walk(ctx context.Context, folder string, visit func(string, func() (int64, error)) error) error {
	return explain(fs.WalkDir(os.DirFS(d.path(folder)), ".", func(key string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			err = visit(key, func() (int64, error) {
				info, err := e.Info()
				if err != nil {
					return 0, err
				}
				return info.Size(), nil
			})
		}
		if errors.Is(err, fs.ErrNotExist) {
			_, err = os.Stat(filepath.Dir(string(d)))
		}
		return cmp.Or(err, ctx.Err())
	}))
}

func (d directory) remove(_ context.Context, key string) error {
	dir, err := d.path(path.Dir(key)), os.Remove(d.path(key))
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
	case path.Base(key) == manifestFile: // no power cut may bring it back without its data
		err = syncDir(dir)
	case path.Base(key) == begunFile: // the last of its backup
		err = cmp.Or(os.RemoveAll(dir), syncDir(filepath.Dir(dir)))
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: %w", ErrUndeletable, explain(err))
	}
	return explain(err)
}

func explain(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("%w: the backup directory is full: make room in it (%w)", dcos.ErrExhausted, err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: the backup directory is closed to user %d: change its owner or mode (%w)", dcos.ErrDenied, os.Getuid(), err)
	}
	return fmt.Errorf("%w: the backup directory cannot be used: check that it is mounted and exists (%w)", dcos.ErrUnavailable, err)
}
