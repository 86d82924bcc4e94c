package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/backup/restic"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// The limits of the pauses that are tried.
	firstPause  = 2 * time.Second
	secondPause = 10 * time.Second
	lastPause   = 30 * time.Second

	// Passes are repeated before a pause while each has much to save, but far less than the one before.
	fewChanges = 32 << 20 // bytes

	// Cloning waits for the disk, so beyond a few files, small ones are copied.
	fewClones = 16
	// scratchBlock is a multiple of the block size of any file system.
	scratchBlock = 64 << 10
)

// capture brings volumes into a repository as they are at one moment. It saves them while the
// task runs, and again what has changed. If that is nothing, it is done. Otherwise it pauses the
// task, puts the last changes aside, and saves those afterwards.
type capture struct {
	*copying
	w       *restic.Writer
	volumes []*volume
}

func (c *copying) intoPacks(ctx context.Context) error {
	repo, last, err := c.repoAndLast(ctx)
	if err != nil {
		return err
	}
	var volumes []*volume
	for _, p := range c.parts {
		v := &volume{Part: p, path: c.dirs[p.Name]}
		if v.dir, err = os.OpenFile(v.path, os.O_RDONLY|unix.O_DIRECTORY, 0); err != nil {
			return err
		}
		defer v.dir.Close()
		c.warn("compare with backup "+last.Name, v.recall(ctx, repo, last))
		v.top.name, volumes = p.Name, append(volumes, v)
	}
	if err := repo.Condemn(ctx); err != nil {
		return err
	}
	c.parts[0].Added, err = repo.Write(ctx, func(w *restic.Writer) error {
		if err := cmp.Or((&capture{c, w, volumes}).run(ctx), c.release()); err != nil {
			return err
		}
		for _, v := range volumes {
			v.Empty = true
			n, err := v.top.node(w, v.Part)
			if err != nil {
				return err
			}
			if v.Root, err = saveNodes(w, n); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

func (v *volume) recall(ctx context.Context, repo *restic.Repo, last *Manifest) error {
	was, _ := last.part(v.Name)
	if was == nil {
		return nil
	}
	n, err := findNode(ctx, repo, last.Snapshot.Tree, v.Name)
	if err == nil {
		v.top, err = recall(ctx, repo, n, was.Settled)
	}
	return err
}

func (c *capture) run(ctx context.Context) error {
	_, saved, err := c.pass(ctx)
	for limits := []time.Duration{firstPause, secondPause, lastPause}; err == nil && c.instant == ""; {
		var changed bool
		before := saved
		switch changed, saved, err = c.pass(ctx); {
		case err != nil:
		case !changed:
			c.instant = dcos.InstantIdle
		case c.task == nil || len(limits) == 0:
			return nil
		case saved < fewChanges || saved > before/2:
			var missed error
			missed, err = c.pause(ctx, limits[0])
			c.warn(fmt.Sprintf("pause the task for at most %v", limits[0]), missed)
			if limits = limits[1:]; errors.Is(missed, errors.ErrUnsupported) {
				limits = nil
			}
		}
	}
	return err
}

// pass saves what has changed, while the task runs.
func (c *capture) pass(ctx context.Context) (changed bool, saved int64, err error) {
	for _, v := range c.volumes {
		if err := v.settle(); err != nil {
			return false, 0, err
		}
	}
	var total atomic.Int64
	changed, err = scanAll(ctx, c.volumes, false, func(ctx context.Context, v *volume, e *entry, f *os.File) error {
		// A write sets the ctime only as it begins. Unlike a read, this waits for its end on ext4 and btrfs.
		_, _ = unix.Seek(int(f.Fd()), e.size, unix.SEEK_DATA)
		if err := c.w.Compare(ctx, f, e.pieces); err != nil {
			return err
		}
		n, err := e.fill(c.w, f)
		total.Add(n)
		e.trusted = e.ctime < v.Settled
		return err
	})
	return changed || total.Load() > 0, total.Load(), cmp.Or(c.w.Wait(), err)
}

// pause tries to get the instant. If it has missed that, only another pass makes the entries whole again.
func (c *capture) pause(ctx context.Context, limit time.Duration) (missed, err error) {
	scratches := map[*volume]*scratch{}
	for _, v := range c.volumes {
		f, err := c.task.Scratch(v.path)
		if err != nil {
			return err, nil
		}
		defer f.Close()
		scratches[v] = newScratch(f, c.w, len(c.volumes))
	}
	if missed := c.frozen(ctx, limit, func(ctx context.Context, v *volume, e *entry, f *os.File) error { return scratches[v].take(ctx, e, f) }); missed != nil {
		return missed, nil
	}
	c.instant, err = dcos.InstantPaused, c.release()
	for _, s := range scratches {
		if s.clones > 0 {
			c.instant = dcos.InstantReflink
		}
		if err == nil {
			err = s.save(ctx)
		}
	}
	return nil, err
}

// frozen scans the volumes while the task stands still.
func (c *capture) frozen(ctx context.Context, limit time.Duration, read reader) error {
	began := time.Now()
	if err := c.task.Freeze(limit); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, err := scanAll(ctx, c.volumes, true, read)
	held, stuck := c.task.Thaw()
	if c.paused += time.Since(began); !held || errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("it went on before all changes were read")
	}
	return cmp.Or(stuck, err)
}

// scratch is a sparse file with a stretch for each file that has changed.
type scratch struct {
	f    *os.File
	w    *restic.Writer
	room atomic.Int64 // bytes that may still be copied

	mu       sync.Mutex
	end      int64
	taken    []taken
	clones   int
	noClones bool
}

// taken is a file in a scratch file: all of it if it is cloned, or else its gaps.
type taken struct {
	*entry
	offset int64
	cloned bool
}

// newScratch leaves half of the free room to the tasks, even if all volumes are on one disk.
func newScratch(f *os.File, w *restic.Writer, volumes int) *scratch {
	s := &scratch{f: f, w: w}
	s.room.Store(fewChanges)
	if st := new(unix.Statfs_t); unix.Fstatfs(int(f.Fd()), st) == nil && st.Blocks > 0 {
		s.room.Store(int64(st.Bavail) * st.Bsize / 2 / int64(volumes))
	}
	return s
}

func (s *scratch) take(ctx context.Context, e *entry, f *os.File) error {
	t := s.place(e, f)
	if t.cloned {
		return nil
	}
	if err := s.w.Compare(ctx, f, e.pieces); err != nil {
		return err
	}
	for _, g := range e.gaps() {
		if s.room.Add(-g.size) < 0 {
			return fmt.Errorf("%w: the disk of %s lacks the room for a copy of the changes", dcos.ErrExhausted, f.Name())
		}
		const step = 4 << 20
		for at, end := g.offset, g.offset+g.size; at < end; at += step {
			n := min(step, end-at)
			if _, err := io.CopyN(io.NewOffsetWriter(s.f, t.offset+at), io.NewSectionReader(f, at, n), n); err != nil || ctx.Err() != nil {
				return cmp.Or(ctx.Err(), err)
			}
		}
	}
	return nil
}

// place gives a file its stretch, and tries to clone it there. Its last block can only be cloned to the end.
func (s *scratch) place(e *entry, f *os.File) taken {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := taken{entry: e, offset: s.end}
	if !s.noClones && e.size > 0 && (e.size > scratchBlock || s.clones < fewClones) {
		err := unix.IoctlFileCloneRange(int(s.f.Fd()), &unix.FileCloneRange{Src_fd: int64(f.Fd()), Src_length: uint64(e.size), Dest_offset: uint64(t.offset)})
		if t.cloned, s.noClones = err == nil, errors.Is(err, unix.ENOTSUP); t.cloned {
			s.clones++
		}
	}
	s.end, s.taken = s.end+(e.size/scratchBlock+1)*scratchBlock, append(s.taken, t)
	return t
}

func (s *scratch) save(ctx context.Context) error {
	for _, t := range s.taken {
		f := io.NewSectionReader(s.f, t.offset, t.size)
		if t.cloned {
			if err := s.w.Compare(ctx, f, t.pieces); err != nil {
				return err
			}
		}
		if _, err := t.fill(s.w, f); err != nil {
			return err
		}
	}
	return nil
}
