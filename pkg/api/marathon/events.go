package marathon

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// keepAlive is the interval of the comments that keep an idle stream open.
const keepAlive = 15 * time.Second

// events handles GET /v2/events, a stream of changes as they happen. It ends
// the stream of a client that cannot keep up. Clients miss the events while
// they are not connected.
func (s *server) events(w http.ResponseWriter, r *http.Request) error {
	if !strings.Contains(r.Header.Get("Accept"), "text/event-stream") {
		return fmt.Errorf("%w: send Accept: text/event-stream", api.ErrMethod)
	}
	wanted := r.URL.Query()["event_type"]
	_, watch, err := api.Follow(r.Context(), s.State.Feed, s.State.Feed.View)
	if err != nil {
		return err
	}
	defer watch.Stop()
	out, err := api.StartEvents(w)
	if err != nil {
		return nil // the client is gone
	}
	send := func(e event) error {
		if len(wanted) > 0 && !slices.Contains(wanted, e.kind()) {
			return nil
		}
		if api.MayBeClosed(r) {
			e.complete()
		}
		return out.Send("", e.kind(), e)
	}
	if send(newEvent("event_stream_attached", s.State.Time(), event{"remoteAddress": r.RemoteAddr})) != nil {
		return nil
	}
	alive := time.NewTicker(keepAlive)
	defer alive.Stop()
	for {
		select {
		case commit, ok := <-watch.C:
			if !ok {
				if errors.Is(watch.Err(), dcos.ErrReset) {
					_ = out.Comment("too slow: connect again and read the state again")
				}
				return nil
			}
			commit.View = api.Cut(r.Context(), commit.View)
			for _, e := range eventsOf(&commit) {
				if send(e) != nil {
					return nil
				}
			}
		case <-alive.C:
			if out.Comment("alive") != nil {
				return nil
			}
		}
	}
}
