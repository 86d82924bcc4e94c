package mesos

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	leader "github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

// unreadLimit is how long a scheduler may leave its stream unread once the buffers on the way
// are full. Many do their work in the thread that reads.
const unreadLimit = 5 * time.Minute

// subscribe streams a framework's events until either side ends the subscription.
func (s schedulerAPI) subscribe(w http.ResponseWriter, r *http.Request, e mesos.Encoding, call *schedulerpb.Call_Subscribe) error {
	ctx := r.Context()
	stream, err := s.Schedulers.Subscribe(ctx, api.PrincipalOf(ctx), call, api.Forwarded(ctx))
	if err != nil {
		return err
	}
	defer stream.Close()
	w.Header().Set("Content-Type", e.MediaType())
	w.Header().Set(streamHeader, string(stream.ID))
	w.WriteHeader(http.StatusOK)
	out := newEventWriter(w, e)
	defer cutOffAfter(stream.Ended(), api.ConnOf(ctx))()
	beat := time.NewTicker(leader.HeartbeatEvery)
	defer beat.Stop()
	for open := true; open; {
		select {
		case <-stream.Ready():
			open = stream.Drain(out.burst)
		case <-beat.C:
			open = out.burst(nil)
		case <-ctx.Done():
			open = false
		}
	}
	return nil
}

// lastWords is how long the last events of a stream that has ended may take.
const lastWords = 5 * time.Second

// cutOffAfter closes a connection, which may be nil, unless stop is called soon after ended is
// closed. A scheduler that hangs thus holds nothing once another has taken its place.
func cutOffAfter(ended <-chan struct{}, conn net.Conn) (stop func()) {
	stopped := make(chan struct{})
	go func() { // until stop
		select {
		case <-ended:
		case <-stopped:
			return
		}
		select {
		case <-time.After(lastWords):
			if conn != nil {
				_ = conn.Close() // makes the blocked write fail
			}
		case <-stopped:
		}
	}()
	return func() { close(stopped) }
}

// eventWriter writes the events of a scheduler.
type eventWriter struct {
	*chunks
	encoding     mesos.Encoding
	event, frame []byte // for reuse
}

func newEventWriter(w http.ResponseWriter, e mesos.Encoding) *eventWriter {
	return &eventWriter{chunks: newChunks(w), encoding: e}
}

// keptBuffer is the largest buffer that an idle stream keeps.
const keptBuffer = 16 << 10

// burst writes events and then a heartbeat, and reports whether the stream goes on. Clients that
// read by lines see an event only once the next one begins.
func (o *eventWriter) burst(events []*schedulerpb.Event) bool {
	for _, e := range append(events, &schedulerpb.Event{Type: schedulerpb.Event_HEARTBEAT.Enum()}) {
		o.event = o.encoding.Append(o.event[:0], e)
		o.frame = mesos.AppendRecord(o.frame[:0], o.event)
		if o.write(o.frame) != nil || e.Error != nil { // nothing follows an error
			return false
		}
	}
	if cap(o.frame) > keptBuffer {
		o.event, o.frame = nil, nil
	}
	return true
}

// chunks writes each record as a chunk of its own: some clients drop those with several.
type chunks struct {
	w       http.ResponseWriter
	control *http.ResponseController
}

func newChunks(w http.ResponseWriter) *chunks { return &chunks{w, http.NewResponseController(w)} }

func (c *chunks) write(record []byte) error {
	if err := c.control.SetWriteDeadline(time.Now().Add(unreadLimit)); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	if _, err := c.w.Write(record); err != nil {
		return err
	}
	return c.control.Flush()
}

// recordRelay is the answer of a master that passes on the leader's stream. It restores the
// boundaries of records, which the way between the masters has lost.
type recordRelay struct {
	http.ResponseWriter
	out     *chunks
	streams bool   // the answer is a stream of records and not an error
	partial []byte // the beginning of a record; the leader bounds their size
}

func newRecordRelay(w http.ResponseWriter) http.ResponseWriter {
	return &recordRelay{ResponseWriter: w, out: newChunks(w)}
}

// WriteHeader implements http.ResponseWriter.
func (r *recordRelay) WriteHeader(status int) {
	r.streams = status == http.StatusOK
	r.ResponseWriter.WriteHeader(status)
}

// Write passes on the records that p completes.
func (r *recordRelay) Write(p []byte) (int, error) {
	if !r.streams {
		return r.ResponseWriter.Write(p)
	}
	r.partial = append(r.partial, p...)
	for {
		digits, rest, found := bytes.Cut(r.partial, []byte{'\n'})
		if !found {
			break
		}
		size, err := strconv.ParseUint(string(digits), 10, 31)
		if err != nil {
			return 0, fmt.Errorf("read the length of the leader's record: %w", err)
		}
		if int(size) > len(rest) {
			break
		}
		if err := r.out.write(r.partial[:len(digits)+1+int(size)]); err != nil {
			return 0, err
		}
		r.partial = rest[size:]
	}
	if len(r.partial) == 0 {
		r.partial = nil
	}
	return len(p), nil
}

// Unwrap lets http.ResponseController reach flushing and deadlines.
func (r *recordRelay) Unwrap() http.ResponseWriter { return r.ResponseWriter }
