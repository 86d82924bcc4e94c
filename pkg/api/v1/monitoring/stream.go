package monitoring

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxDirty bounds the changed rows that wait to be sent to one client. Beyond it, the
// client gets a new snapshot.
const maxDirty = 20_000

type topic struct {
	name string
	need auth.Permission
}

// topics are the topics of a stream, in the order of a snapshot, with the permission
// that each needs.
var topics = []topic{
	{"cluster", endpoint.Need("/cluster", auth.ActionRead)},
	{"nodes", endpoint.Need("/nodes", auth.ActionRead)},
	{"services", endpoint.Need("/apps", auth.ActionRead)},
	{"tasks", endpoint.Need("/apps", auth.ActionRead)},
	{"packages", endpoint.Need("/packages", auth.ActionRead)},
	{"deployments", endpoint.Need("/apps", auth.ActionRead)},
	{"jobs", endpoint.Need("/apps", auth.ActionRead)},
	{topicEvents, endpoint.Need("/apps", auth.ActionRead)}, // or another grant: see witnessOf
}

// stream answers GET /dcos/v1/stream?topics=nodes,tasks&app=/only/this.
func (s *server) stream(w http.ResponseWriter, r *http.Request) error {
	st, since, err := s.newStream(r)
	if err != nil {
		return err
	}
	watch, resumed, err := st.begin(r.Context(), since)
	if err != nil {
		return err
	}
	defer func() { watch.Stop() }()
	w, end := api.Compress(w, r)
	defer end()
	if st.out, err = api.StartEvents(w); err != nil {
		return nil // the client is gone
	}
	switch {
	case st.sendDenied() != nil:
		return nil
	case resumed:
		st.touch("cluster", "")
	case since != "" && st.send("reset", "", nil, "") != nil:
		return nil
	case st.snapshot() != nil:
		return nil
	}
	for {
		err := st.serve(watch)
		if !errors.Is(err, dcos.ErrReset) {
			return nil // the client or the server went away
		}
		watch.Stop()
		next, err := st.restart(r.Context())
		if err != nil {
			return nil // the client reconnects and gets a snapshot
		}
		watch = next
	}
}

// stream is the stream of one client.
type stream struct {
	s      *server
	out    *api.Events
	topics map[string]bool       // those asked for; false if denied
	scopes map[string]dcos.Scope // of the topics that the user may read in part
	app    dcos.AppID            // only tasks of this app; "" means all
	sees   present.Sight         // what the user may read; see SeenBy
	view   state.View            // from which rows are made
	index  dcos.Index            // all changes up to here have been sent or are in dirty
	dirty  map[rowKey]bool       // rows to send

	timeline timelineQuery // of the topic events

	// As of the last look:
	leader  dcos.MasterID
	term    dcos.Term
	closed  []dcos.NodeID // see Config.ClosedPorts
	refused string        // see Config.Refuses
	used    map[dcos.NodeID]client.Usage
	usedAt  time.Time

	flushedAt time.Time
	clusterAt time.Time // when the cluster's row was last sent
	lastPing  time.Time

	// denied holds an event for each topic that the user may not see, with the reason.
	// Event ids name these topics, so that a client with other permissions cannot
	// resume.
	denied []client.Event
	// changes holds when the rows of services change without a commit.
	changes map[dcos.AppID]dcos.Time
	// clusterChange is the same for the cluster's row; 0 if it does not.
	clusterChange dcos.Time
}

// rowKey identifies a row on the stream.
type rowKey struct{ topic, key string }

func (s *server) newStream(r *http.Request) (*stream, string, error) {
	var refusal error
	q := r.URL.Query()
	st := &stream{
		s: s, topics: map[string]bool{}, dirty: map[rowKey]bool{}, sees: present.SeenBy(api.PrincipalOf(r.Context())),
		leader: s.Leader(), term: s.Term(), refused: fmt.Sprint(s.Refuses()),
	}
	for _, list := range q["topics"] {
		for name := range strings.SplitSeq(list, ",") {
			i := slices.IndexFunc(topics, func(t topic) bool { return t.name == name })
			if i < 0 {
				return nil, "", fmt.Errorf("%w: topic %.40q, expected one of cluster, nodes, services, tasks, packages, deployments, jobs, events", dcos.ErrInvalid, name)
			}
			if _, again := st.topics[name]; again {
				continue
			}
			err := st.admit(api.PrincipalOf(r.Context()), topics[i])
			if name == topicEvents {
				if st.timeline, err = parseTimelineQuery(r, client.ShowAll); errors.Is(err, dcos.ErrInvalid) {
					return nil, "", err
				}
			}
			if st.topics[name] = err == nil; err != nil {
				refusal = err
				st.denied = append(st.denied, client.Event{Topic: name, Op: "denied", Text: problem.Words(err, dcos.ErrDenied)})
			}
		}
	}
	switch {
	case len(st.topics) == 0:
		return nil, "", fmt.Errorf("%w: expected topics, as in ?topics=nodes,services", dcos.ErrInvalid)
	case len(st.topics) == len(st.denied):
		return nil, "", refusal
	}
	if app := q.Get("app"); app != "" {
		id, err := dcos.ParseAppID(app)
		if err != nil {
			return nil, "", err
		}
		st.app = id
	}
	since := r.Header.Get("Last-Event-ID")
	if since == "" {
		since = q.Get("since")
	}
	return st, st.resumeFrom(since), nil
}

// begin starts the watch where the client left off. If the feed has dropped changes
// since then, it starts at the present.
func (st *stream) begin(ctx context.Context, since string) (w *api.Watch, resumed bool, err error) {
	feed := st.s.State.Feed
	if from, err := strconv.ParseUint(since, 10, 64); err == nil {
		w, err := api.StartWatch(ctx, feed, dcos.Index(from))
		if err == nil || !errors.Is(err, dcos.ErrReset) {
			st.view, st.index = st.present(ctx), dcos.Index(from)
			return w, true, err
		}
	}
	st.view, w, err = api.Follow(ctx, feed, func() state.View { return st.present(ctx) })
	st.index = st.view.Index()
	return w, false, err
}

// present returns the newest state, so that the client does not see less here than it
// saw elsewhere. If no leader answers, it returns this master's own state.
func (st *stream) present(ctx context.Context) state.View {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if v, err := st.s.State.Feed.Read(ctx); err == nil {
		return v
	}
	return st.s.State.Feed.View()
}

// restart sends a new snapshot to a client that has fallen behind.
func (st *stream) restart(ctx context.Context) (*api.Watch, error) {
	clear(st.dirty)
	view, watch, err := api.Follow(ctx, st.s.State.Feed, st.s.State.Feed.View)
	if err != nil {
		return nil, err
	}
	st.view, st.index = view, view.Index()
	if err = st.send("reset", "", nil, ""); err == nil {
		err = st.snapshot()
	}
	if err != nil {
		watch.Stop()
	}
	return watch, err
}

// serve sends changes until the watch ends or the client is gone.
func (st *stream) serve(watch *api.Watch) error {
	look := time.NewTicker(endpoint.LookEvery)
	defer look.Stop()
	flush := time.NewTimer(endpoint.FlushSoon)
	defer flush.Stop()
	st.lastPing = time.Now()
	for {
		select {
		case commit, ok := <-watch.C:
			if !ok {
				return watch.Err()
			}
			quiet := len(st.dirty) == 0
			st.note(&commit)
			if len(st.dirty) > maxDirty {
				return dcos.ErrReset
			}
			if quiet && len(st.dirty) > 0 {
				flush.Reset(max(endpoint.FlushSoon, endpoint.FlushEvery-time.Since(st.flushedAt)))
			}
		case <-flush.C:
			if err := st.flush(); err != nil {
				return err
			}
			if len(st.dirty) > 0 {
				flush.Reset(endpoint.FlushEvery)
			}
		case <-look.C:
			if err := st.look(flush); err != nil {
				return err
			}
		}
	}
}

// look marks rows that have changed without a commit, and keeps the connection alive.
func (st *stream) look(flush *time.Timer) error {
	leader, term, refused := st.s.Leader(), st.s.Term(), fmt.Sprint(st.s.Refuses())
	if leader != st.leader || term != st.term || refused != st.refused {
		st.leader, st.term, st.refused = leader, term, refused
		st.touch("cluster", "")
		flush.Reset(endpoint.FlushSoon)
	}
	if closed := st.s.ClosedPorts(); !slices.Equal(closed, st.closed) {
		st.closed = closed
		st.touch("cluster", "")
		flush.Reset(endpoint.FlushSoon)
	}
	st.lookAtUsage(flush)
	st.lookAtServices(flush)
	if time.Since(st.lastPing) < endpoint.PingEvery {
		return nil
	}
	st.lastPing = time.Now()
	id := ""
	if len(st.dirty) == 0 {
		id = st.id()
	}
	return st.out.Send(id, "", client.Event{Seq: uint64(st.index), Time: st.s.State.Time().String(), Op: "ping"})
}

// lookAtUsage marks the rows of nodes whose usage has changed. Only the leader knows
// it.
func (st *stream) lookAtUsage(flush *time.Timer) {
	// A page of thousands of nodes would do little else than draw their usage.
	every := max(endpoint.UsageEvery, time.Duration(len(st.used))*endpoint.UsagePerNode)
	if !st.topics["nodes"] || time.Since(st.usedAt) < every {
		return
	}
	st.usedAt = time.Now()
	now := map[dcos.NodeID]client.Usage{}
	for n := range st.view.Nodes() {
		u, ok := st.s.Usage(n.ID)
		if !ok {
			continue
		}
		now[n.ID] = u
		if st.used[n.ID] != u {
			st.touch("nodes", string(n.ID))
		}
	}
	st.used = now
	if len(st.dirty) > 0 {
		flush.Reset(endpoint.FlushSoon)
	}
}

func streamDoc() api.Doc {
	var grants []string
	for _, t := range topics {
		grants = append(grants, fmt.Sprintf("%s (`%s=%s`)", t.name, t.need.Path, t.need.Action))
	}
	return api.Doc{
		Summary: "Follow changes",
		Details: "The topics, and the grant that each needs: " + strings.Join(grants, ", ") + ".",
		Params: []api.Param{
			{Name: "topics", Type: "", Required: true, Text: "The topics, separated by commas."},
			endpoint.TextParam("app", "Only the tasks of this app."),
			endpoint.TextParam("object", "For the topic events: only those of this object."),
			endpoint.TextParam("show", "For the topic events: all (the default), failures or changes."),
			endpoint.TextParam("since", "The same as Last-Event-ID, for clients that cannot send it."),
			{Name: "optional", Type: "", OneOf: []string{"true"}, Text: "For clients that can poll instead: refuse the stream once half of the limit is in use."},
			endpoint.ResumeParam(),
		},
		Answers: []api.Answer{{Status: http.StatusOK, Media: "text/event-stream", Body: (*client.Event)(nil), Many: true}},
	}
}
