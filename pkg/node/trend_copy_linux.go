package node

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
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
)

const (
	// useRoute is where masters copy the history of use from each other.
	useRoute = "/dcos/v1/internal/usage"
	// saveEvery bounds what is lost if all masters lose power at once.
	saveEvery = 5 * time.Minute
	// copyTimeout bounds one copy. The first one of a large cluster has 50 MB.
	copyTimeout = time.Minute
	// copyBatch is how many things are encoded while others wait for the store.
	copyBatch = 64
)

// write writes everything since a time as a copy.
func (u *useHistory) write(to io.Writer, since time.Time) error {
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
func (u *useHistory) merge(from io.Reader) error {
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

func (u *useHistory) file() string { return filepath.Join(u.m.files.dir, "use") }

// load reads the saved history. Without it, or with a part of it, the history has a gap
// until another master fills it.
func (u *useHistory) load() {
	f, err := os.Open(u.file())
	if err == nil {
		defer f.Close()
		err = u.merge(f)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		u.m.log.Warn("the saved history of use cannot be read to its end: charts have a gap unless another master fills it", "file", u.file(), "err", err)
	default:
		u.mu.Lock()
		defer u.mu.Unlock()
		u.store.Sweep(time.Now())
		u.complete = u.store.Last()
	}
}

// save writes the history to its file, if the disk has room.
func (u *useHistory) save() {
	err := u.m.saveIfRoom(u.file(), 256<<20, func(w io.Writer) error {
		b := bufio.NewWriterSize(w, 64<<10)
		return errors.Join(u.write(b, time.Time{}), b.Flush())
	})
	u.troubled = u.m.warnOnce(u.troubled, "the history of use cannot be saved: a restart of all masters would lose the newest part", err)
}

// saveIfRoom replaces a file, if the disk has room for most bytes.
func (m *master) saveIfRoom(file string, most uint64, write func(io.Writer) error) error {
	room, err := journal.HasRoom(m.files.log, most, uint64(m.c.DiskReserveMB)<<20)
	if err == nil && !room {
		err = errors.New("the disk is almost full")
	}
	if err != nil {
		return err
	}
	return journal.Replace(file, write)
}

// warnOnce logs a trouble once for as long as it lasts. last is what it returned before.
func (m *master) warnOnce(last, what string, err error) string {
	if err == nil {
		return ""
	}
	if what+err.Error() != last {
		m.log.Warn(what, "err", err)
	}
	return what + err.Error()
}

// follow copies what the leader has recorded since the last copy.
func (u *useHistory) follow(ctx context.Context) {
	l, _ := u.m.raft.Leadership()
	u.reports.Lock()
	u.gauge.Reset()
	u.meter = usage.Meter{}
	u.reports.Unlock()
	if l.Leader == 0 || l.Leader == u.m.files.id || u.copyFrom(ctx, l.Leader, u.complete) != nil {
		return // the next copy has more
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.complete = u.store.Last()
}

// copyFromAll lets a new leader learn what only other masters know.
func (u *useHistory) copyFromAll(ctx context.Context, since time.Time) {
	for _, id := range u.m.otherMasters() {
		if err := u.copyFrom(ctx, id, since); err != nil && !errors.Is(err, dcos.ErrNotFound) {
			u.m.log.Info("the history of use of another master is not known", "master", fmt.Sprintf("%x", uint64(id)), "err", err)
		}
	}
}

// copyFrom merges the history of another master since a time. It returns dcos.ErrNotFound
// if that master keeps none, because it has an earlier version.
func (u *useHistory) copyFrom(ctx context.Context, id dcos.MasterID, since time.Time) error {
	// A clock that was ahead must not keep this master from asking.
	from := max(0, min(since.Unix(), time.Now().Unix()-int64(usage.Hour.Step().Seconds())))
	return u.m.copyOf(ctx, id, useRoute+"?since="+strconv.FormatInt(from, 10), func(answer *http.Response) error { return u.merge(answer.Body) })
}

// copyOf reads the answer of another master to a copyRoute. It returns dcos.ErrNotFound if
// that master does not have the route.
func (m *master) copyOf(ctx context.Context, id dcos.MasterID, url string, read func(*http.Response) error) error {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		return fmt.Errorf("copy the history of use: %w", err)
	}
	answer, err := m.masterPeer(id).RoundTrip(r)
	if err != nil {
		return fmt.Errorf("copy the history of use: %w: %w", dcos.ErrUnavailable, err)
	}
	defer answer.Body.Close()
	switch answer.StatusCode {
	case http.StatusOK:
		return read(answer)
	case http.StatusNotFound:
		return fmt.Errorf("copy the history of use: %w", dcos.ErrNotFound)
	}
	return fmt.Errorf("copy the history of use: %w: the other master answered %d", dcos.ErrUnavailable, answer.StatusCode)
}

// routes returns the route for other masters.
func (u *useHistory) routes() api.Dialect {
	return u.m.copyRoute("history of use", useRoute, func(w http.ResponseWriter, r *http.Request) error {
		since, err := strconv.ParseInt(r.URL.Query().Get("since"), 10, 64)
		if err != nil {
			return fmt.Errorf("%w: since: expected a time in Unix seconds", dcos.ErrInvalid)
		}
		_ = u.write(w, time.Unix(since, 0)) // fails only if the other master is gone; it sees that the end is missing
		return nil
	})
}

// copyRoute returns a route by which other masters copy a history. It is a POST because it
// needs the permission to write, as everything between masters does.
func (m *master) copyRoute(what, pattern string, serve api.Handler) api.Dialect {
	return api.Dialect{Name: what, WriteError: api.WriteProblem, Routes: []api.Route{{
		Method: http.MethodPost, Pattern: pattern, Access: api.Permitted, Stream: true,
		Need: auth.Permission{Path: "/cluster/masters", Action: auth.ActionWrite},
		Handler: api.Handle(m.log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
			if api.PrincipalOf(r.Context()).Kind != auth.KindNode {
				return fmt.Errorf("%w: only masters may copy the %s", dcos.ErrDenied, what)
			}
			w.Header().Set("Content-Type", "application/octet-stream")
			return serve(w, r)
		}),
	}}}
}
