package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/backup/restic"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// volume is a directory that is being saved.
type volume struct {
	*Part
	path   string
	dir    *os.File
	device uint64
	top    entry
}

// settle finds a time such that any further change of a file with an earlier ctime gives it a new
// one, if the file system promises that. A write to a mapped page sets the ctime only if the page
// was clean, so all pages are written back.
func (v *volume) settle() error {
	var st unix.Stat_t
	var system unix.Statfs_t
	fd := int(v.dir.Fd())
	if err := cmp.Or(unix.Fstat(fd, &st), unix.Fstatfs(fd, &system)); err != nil {
		return &fs.PathError{Op: "stat", Path: v.path, Err: err}
	}
	v.device, v.Settled = st.Dev, 0
	// Some ctimes have only seconds, and a write sets it when it begins.
	before := time.Now().Add(-time.Second).Truncate(time.Second)
	if t := system.Type; (t == unix.EXT4_SUPER_MAGIC || t == unix.XFS_SUPER_MAGIC || t == unix.BTRFS_SUPER_MAGIC) && unix.Syncfs(fd) == nil {
		v.Settled = before.UnixNano()
	}
	return nil
}

// reader gets the content of a file that may have changed. Several run at a time.
type reader func(ctx context.Context, v *volume, e *entry, f *os.File) error

// scan is one walk through a volume, which brings its entries up to date. It follows no links.
type scan struct {
	*volume
	read    reader
	lends   bool
	helpers chan struct{}
	changed atomic.Bool
}

// scanAll reports whether names or stamps have changed. With lends, read may keep its entries until the next scan.
func scanAll(ctx context.Context, volumes []*volume, lends bool, read reader) (changed bool, _ error) {
	for _, v := range volumes {
		s := &scan{volume: v, read: read, lends: lends, helpers: make(chan struct{}, restic.Workers())}
		if err := s.visit(ctx, int(v.dir.Fd()), v.path, ".", &v.top); err != nil {
			return false, err
		}
		if v.top.kind() != unix.S_IFDIR {
			return false, fmt.Errorf("%w: %s was removed during the backup", dcos.ErrConflict, v.path)
		}
		changed = changed || s.changed.Load()
	}
	return changed, nil
}

// note gives an entry its new stamp.
func (s *scan) note(e *entry, now stamp) {
	if now != e.stamp {
		s.changed.Store(true)
	}
	if now.kind() != e.kind() {
		*e = entry{name: e.name}
	}
	e.stamp, e.trusted = now, false
}

func (s *scan) visit(ctx context.Context, dir int, at, name string, e *entry) error {
	f, err := s.open(dir, at, name, e)
	switch {
	case errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ELOOP) || errors.Is(err, unix.ENXIO): // removed or replaced just now
		s.note(e, stamp{})
		s.changed.Store(true)
	case err != nil:
		return &fs.PathError{Op: "read", Path: path.Join(at, name), Err: err}
	case f != nil:
		defer f.Close()
		if e.kind() == unix.S_IFDIR {
			return s.directory(ctx, f, e)
		}
		return s.read(ctx, s.volume, e, f)
	}
	return nil
}

// open updates all of an entry but its content, and returns a file if that needs reading.
func (s *scan) open(dir int, at, name string, e *entry) (*os.File, error) {
	var st unix.Stat_t
	if err := uninterrupted(func() error { return unix.Fstatat(dir, name, &st, unix.AT_SYMLINK_NOFOLLOW) }); err != nil {
		return nil, err
	}
	switch now := stampOf(&st); {
	case e.trusted && now == e.stamp && st.Dev == s.device:
		return nil, nil
	case now.kind() == 0:
		s.note(e, now)
		return nil, nil
	case now.kind() == unix.S_IFLNK:
		s.note(e, now)
		return nil, s.link(dir, name, e)
	}
	var fd int
	err := uninterrupted(func() (err error) {
		fd, err = unix.Openat(dir, name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		return err
	})
	if err != nil {
		return nil, err
	}
	// Programs replace a file by renaming another, so the stamp must be that of the open one.
	if err = unix.Fstat(fd, &st); err == nil {
		s.note(e, stampOf(&st))
		err = e.describe(fd, st.Dev^s.device)
	}
	if err != nil || e.kind() == 0 {
		return nil, cmp.Or(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), at+"/"+name), nil
}

// uninterrupted repeats a call that a signal has ended, as happens on network file systems.
func uninterrupted(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

func (e *entry) describe(fd int, device uint64) error {
	all, err := attributes(fd)
	if e.extras == nil && (all != nil || device != 0 || e.kind() == unix.S_IFDIR) {
		e.extras = &extras{}
	}
	if e.extras != nil {
		e.attributes, e.device = all, device
	}
	return err
}

func (s *scan) link(dir int, name string, e *entry) error {
	var target [unix.PathMax]byte
	n, err := unix.Readlinkat(dir, name, target[:])
	if errors.Is(err, unix.EINVAL) { // it is no link any more
		return unix.ENOENT
	} else if err == nil {
		e.extras, e.trusted = &extras{target: string(target[:n])}, e.ctime < s.Settled
	}
	return err
}

func (s *scan) directory(ctx context.Context, f *os.File, e *entry) error {
	names, err := f.Readdirnames(0)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if slices.Sort(names); e.rename(slices.Compact(names)) {
		s.changed.Store(true)
	}
	g, ctx := errgroup.WithContext(ctx)
	var next atomic.Int64
	var work func() error
	fd, count := int(f.Fd()), int64(len(e.entries))
	work = func() error {
		for i := next.Add(1) - 1; i < count && ctx.Err() == nil; i = next.Add(1) - 1 {
			if i+1 < count {
				select {
				case s.helpers <- struct{}{}:
					g.Go(func() error { defer func() { <-s.helpers }(); return work() })
				default:
				}
			}
			if err := s.visit(ctx, fd, f.Name(), e.entries[i].name, &e.entries[i]); err != nil {
				return err
			}
		}
		return ctx.Err()
	}
	g.Go(work)
	if err = g.Wait(); !s.lends || !slices.ContainsFunc(e.entries, func(e entry) bool { return e.kind() == unix.S_IFREG && !e.trusted }) {
		e.fold()
	}
	return err
}

// rename gives a directory these entries, and reports whether it had others.
func (e *entry) rename(names []string) bool {
	old := e.unfold()
	if slices.EqualFunc(old, names, func(e entry, name string) bool { return e.name == name }) {
		return false
	}
	e.entries = make([]entry, len(names))
	for i, name := range names {
		for len(old) > 0 && old[0].name < name {
			old = old[1:]
		}
		if e.entries[i].name = name; len(old) > 0 && old[0].name == name {
			e.entries[i] = old[0]
		}
	}
	return true
}
