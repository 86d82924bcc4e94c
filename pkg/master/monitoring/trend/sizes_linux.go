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
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/master/cluster/member"
	"github.com/dcos-go/dcos/pkg/master/controllers"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
)

const (
	// sizesRoute is where masters copy the histories of right-sizing from each other.
	// serialHeader has the number with which the next copy can continue.
	sizesRoute   = "/dcos/v1/internal/sizes"
	serialHeader = "X-Dcos-Serial"
	// copySizesEvery bounds what a change of leader loses.
	copySizesEvery = 15 * time.Second
)

// Sizes saves what right-sizing knows. The leader records it, and the others copy.
type Sizes struct {
	*controllers.Sizes
	m *member.Member
}

// NewSizes returns what keeps the histories in s.
func NewSizes(m *member.Member, s *controllers.Sizes) *Sizes { return &Sizes{s, m} }

// Run keeps the histories until ctx ends: it reads what the last run saved, copies what the
// leader records, and saves them.
func (s *Sizes) Run(ctx context.Context) error {
	s.load()
	var term dcos.Term // of the last copy
	var serial uint64  // of that term's leader
	troubled, saved := "", time.Now()
	tick := time.NewTicker(copySizesEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-tick.C:
			tick.Reset(coarse.Round(copySizesEvery))
			l, _ := s.m.Raft.Leadership()
			fresh := l.Term != term
			if fresh {
				term, serial = l.Term, 0
			}
			switch {
			case l.Leader == 0:
				term = 0
			case l.Leader != s.m.Files.ID:
				serial = s.follow(ctx, l.Leader, serial)
			case fresh: // learn what only other masters know
				for _, id := range s.m.Others() {
					s.copyFrom(ctx, id, 0)
				}
			}
		}
		if ctx.Err() != nil || time.Since(saved) >= saveEvery {
			troubled = warnOnce(s.m, troubled, "the history of sizes cannot be saved: a restart of all masters would lose the newest part", s.save())
			saved = time.Now()
		}
	}
	return nil
}

func (s *Sizes) follow(ctx context.Context, leader dcos.MasterID, after uint64) uint64 {
	after = s.copyFrom(ctx, leader, after)
	s.With(func(z *size.Sizer) { z.Forget(s.m.Raft.View()) })
	return after
}

// copyFrom merges what another master has recorded after a serial number, and returns the
// number for the next copy. If that fails, the next copy has more.
func (s *Sizes) copyFrom(ctx context.Context, id dcos.MasterID, after uint64) uint64 {
	next := after
	err := copyOf(ctx, s.m, id, sizesRoute+"?after="+strconv.FormatUint(after, 10), func(answer *http.Response) (err error) {
		next, err = strconv.ParseUint(answer.Header.Get(serialHeader), 10, 64)
		return errors.Join(err, s.merge(answer.Body))
	})
	if err != nil {
		return after
	}
	return next
}

func (s *Sizes) merge(from io.Reader) error {
	return size.Read(bufio.NewReader(from), func(r size.Record) {
		s.With(func(z *size.Sizer) { z.Merge(r) })
	})
}

func (s *Sizes) copyAfter(after uint64) (b []byte, serial uint64) {
	s.With(func(z *size.Sizer) { b, serial = z.Copy(after), z.Serial() })
	return b, serial
}

func (s *Sizes) file() string { return filepath.Join(s.m.Files.Dir, "sizes") }

func (s *Sizes) load() {
	f, err := os.Open(s.file())
	if err == nil {
		defer f.Close()
		err = s.merge(f)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.m.Log.Warn("the saved history of sizes cannot be read to its end: apps keep their sizes, and advice starts again unless another master has it", "file", s.file(), "err", err)
	}
}

func (s *Sizes) save() error {
	b, _ := s.copyAfter(0)
	return saveIfRoom(s.m, s.file(), uint64(len(b)), func(w io.Writer) error {
		_, err := w.Write(b)
		return err
	})
}

// Routes returns the route for other masters.
func (s *Sizes) Routes() api.Dialect {
	return copyRoute(s.m, "history of sizes", sizesRoute, func(w http.ResponseWriter, r *http.Request) error {
		after, err := strconv.ParseUint(r.URL.Query().Get("after"), 10, 64)
		if err != nil {
			return fmt.Errorf("%w: after: expected the %s of the last copy, or 0", dcos.ErrInvalid, serialHeader)
		}
		b, serial := s.copyAfter(after)
		w.Header().Set(serialHeader, strconv.FormatUint(serial, 10))
		_, _ = w.Write(b) // fails only if the other master is gone; it sees that the end is missing
		return nil
	})
}
