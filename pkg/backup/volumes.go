package backup

import (
	"cmp"
	"context"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Task is the task that writes to the volumes which are saved.
type Task interface {
	// Before and After run its commands for backups.
	Before(context.Context) error
	After(context.Context) error
	// Freeze stops it until Thaw, or for limit. held says that it has not run in between.
	Freeze(limit time.Duration) error
	Thaw() (held bool, err error)
	// Scratch returns a file without a name, on the file system of a volume.
	Scratch(path string) (*os.File, error)
}

// PutVolumes adds directories to a backup, by the names of their parts. Together they show one
// moment, or else the parts say Changed. Only an encrypted series pauses the task, which may be nil.
func (s *Series) PutVolumes(ctx context.Context, name string, dirs map[string]string, task Task) error {
	return s.putTrees(ctx, name, dirs, "", task)
}

// copying is the saving of some directories.
type copying struct {
	*Series
	backup string
	dirs   map[string]string
	parts  []*Part
	task   Task
	// release tells the task that its files have been read. It may be called again.
	release func() error

	instant dcos.Instant
	paused  time.Duration
}

func (s *Series) putTrees(ctx context.Context, name string, dirs map[string]string, logsFrom string, task Task) error {
	names := slices.Sorted(maps.Keys(dirs))
	err := s.begun(ctx, name, names...)
	if err != nil || len(names) == 0 {
		return err
	}
	c := &copying{Series: s, backup: name, dirs: dirs, task: task, release: func() error { return nil }}
	for _, part := range names {
		c.parts = append(c.parts, newPart(part, logsFrom))
	}
	if task != nil {
		c.release = sync.OnceValue(func() error { return task.After(context.WithoutCancel(ctx)) })
		err = task.Before(ctx)
	}
	switch {
	case err != nil:
	case s.sealed != nil:
		err = c.intoPacks(ctx)
	default:
		err = c.intoChunks(ctx)
	}
	err = cmp.Or(err, c.release())
	for _, p := range c.parts {
		if p.Tree, p.Changed, p.Instant, p.Paused = true, c.instant == "", c.instant, c.paused; err == nil {
			err = s.putPart(ctx, name, p)
		}
	}
	return err
}

func (c *copying) intoChunks(ctx context.Context) error {
	checks := make([]func() (bool, error), len(c.parts))
	for i, p := range c.parts {
		write := func(w io.Writer) (err error) { checks[i], p.Empty, err = pack(c.dirs[p.Name], w); return err }
		if err := c.putChunks(ctx, c.backup, p, write); err != nil {
			return err
		}
	}
	for _, check := range checks {
		if changed, err := check(); changed || err != nil {
			return err
		}
	}
	c.instant = dcos.InstantIdle
	return nil
}
