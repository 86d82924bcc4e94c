package trend

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
)

// write writes everything since a time as a copy.
func (u *Use) write(to io.Writer, since time.Time) error {
	u.mu.Lock()
	keys := u.store.Keys()
	u.mu.Unlock()
	b := []byte(usage.Header)
	for i, k := range keys {
		if i%copyBatch == 0 {
			if _, err := to.Write(b); err != nil {
				return err
			}
			b = b[:0]
		}
		u.mu.Lock()
		b = u.store.AppendRecord(usage.AppendBefore(b, keys, i), k, since)
		u.mu.Unlock()
	}
	_, err := to.Write(usage.AppendEnd(b))
	return err
}

// merge adds a copy to the history. What comes before a fault counts.
func (u *Use) merge(from io.Reader) error {
	r := usage.NewReader(from)
	for {
		rec, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		u.mu.Lock()
		u.store.Merge(rec)
		u.mu.Unlock()
	}
}

func (u *Use) file() string { return filepath.Join(u.m.Files.Dir, "use") }

// load reads the saved history. Without it, or with a part of it, the history has a gap
// until another master fills it.
func (u *Use) load() {
	f, err := os.Open(u.file())
	if err == nil {
		defer f.Close()
		err = u.merge(f)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		u.m.Log.Warn("the saved history of use cannot be read to its end: charts have a gap unless another master fills it", "file", u.file(), "err", err)
	default:
		u.mu.Lock()
		defer u.mu.Unlock()
		u.store.Sweep(time.Now())
		u.complete = u.store.Last()
	}
}

// save writes the history to its file, if the disk has room.
func (u *Use) save() {
	err := saveIfRoom(u.m, u.file(), 256<<20, func(w io.Writer) error {
		b := bufio.NewWriterSize(w, 64<<10)
		return errors.Join(u.write(b, time.Time{}), b.Flush())
	})
	u.troubled = warnOnce(u.m, u.troubled, "the history of use cannot be saved: a restart of all masters would lose the newest part", err)
}

// follow copies what the leader has recorded since the last copy.
func (u *Use) follow(ctx context.Context) {
	l, _ := u.m.Raft.Leadership()
	u.reports.Lock()
	u.gauge.Reset()
	clear(u.gpus)
	u.meter = usage.Meter{}
	u.reports.Unlock()
	if l.Leader == 0 || l.Leader == u.m.Files.ID || u.copyFrom(ctx, l.Leader, u.complete) != nil {
		return // the next copy has more
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.complete = u.store.Last()
}

// copyFromAll lets a new leader learn what only other masters know.
func (u *Use) copyFromAll(ctx context.Context, since time.Time) {
	for _, id := range u.m.Others() {
		if err := u.copyFrom(ctx, id, since); err != nil && !errors.Is(err, dcos.ErrNotFound) {
			u.m.Log.Info("the history of use of another master is not known", "master", fmt.Sprintf("%x", uint64(id)), "err", err)
		}
	}
}

// copyFrom merges the history of another master since a time. It returns dcos.ErrNotFound
// if that master keeps none, because it has an earlier version.
func (u *Use) copyFrom(ctx context.Context, id dcos.MasterID, since time.Time) error {
	// A clock that was ahead must not keep this master from asking.
	from := max(0, min(since.Unix(), time.Now().Unix()-int64(usage.Hour.Step().Seconds())))
	return copyOf(ctx, u.m, id, useRoute+"?since="+strconv.FormatInt(from, 10), func(answer *http.Response) error { return u.merge(answer.Body) })
}

// Routes returns the route for other masters.
func (u *Use) Routes() api.Dialect {
	return copyRoute(u.m, "history of use", useRoute, func(w http.ResponseWriter, r *http.Request) error {
		since, err := strconv.ParseInt(r.URL.Query().Get("since"), 10, 64)
		if err != nil {
			return fmt.Errorf("%w: since: expected a time in Unix seconds", dcos.ErrInvalid)
		}
		_ = u.write(w, time.Unix(since, 0)) // fails only if the other master is gone; it sees that the end is missing
		return nil
	})
}
