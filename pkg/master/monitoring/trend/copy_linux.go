package trend

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/master/cluster/member"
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

// saveIfRoom replaces a file, if the disk has room for most bytes.
func saveIfRoom(m *member.Member, file string, most uint64, write func(io.Writer) error) error {
	room, err := journal.HasRoom(m.Files.Log, most, uint64(m.Config.DiskReserveMB)<<20)
	if err == nil && !room {
		err = errors.New("the disk is almost full")
	}
	if err != nil {
		return err
	}
	return journal.Replace(file, write)
}

// warnOnce logs a trouble once for as long as it lasts. last is what it returned before.
func warnOnce(m *member.Member, last, what string, err error) string {
	if err == nil {
		return ""
	}
	if what+err.Error() != last {
		m.Log.Warn(what, "err", err)
	}
	return what + err.Error()
}

// copyOf reads the answer of another master to a copyRoute. It returns dcos.ErrNotFound if
// that master does not have the route.
func copyOf(ctx context.Context, m *member.Member, id dcos.MasterID, url string, read func(*http.Response) error) error {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		return fmt.Errorf("copy the history of use: %w", err)
	}
	answer, err := m.Peer(id).RoundTrip(r)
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

// copyRoute returns a route by which other masters copy a history. It is a POST because it
// needs the permission to write, as everything between masters does.
func copyRoute(m *member.Member, what, pattern string, serve api.Handler) api.Dialect {
	return api.Dialect{Name: what, WriteError: api.WriteProblem, Routes: []api.Route{{
		Method: http.MethodPost, Pattern: pattern, Access: api.Permitted, Stream: true,
		Need: auth.Permission{Path: "/cluster/masters", Action: auth.ActionWrite},
		Handler: api.Handle(m.Log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
			if api.PrincipalOf(r.Context()).Kind != auth.KindNode {
				return fmt.Errorf("%w: only masters may copy the %s", dcos.ErrDenied, what)
			}
			w.Header().Set("Content-Type", "application/octet-stream")
			return serve(w, r)
		}),
	}}}
}
