package framework_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	mesosapi "github.com/dcos-go/dcos/pkg/api/mesos"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	pb "github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const path = "/mesos/api/v1/scheduler"

// leader is a Server behind the real HTTP handlers, on the real state and a fake clock. It has one
// node, n1, and the users admin, ann and bob. The last two may only use the roles * and dev.
type leader struct {
	*apitest.Cluster
	t       *testing.T
	server  *framework.Server
	handler http.Handler

	mu       sync.Mutex
	resign   func()        // guarded by mu; ends the term
	gate     chan struct{} // guarded by mu; proposals wait until it is closed
	slow     chan struct{} // guarded by mu; the outcomes of proposals wait until it is closed
	messages []string      // guarded by mu; those for executors
	watching int           // guarded by mu
	blind    bool          // guarded by mu; the feed drops commits
}

func withLeader(t *testing.T, test func(t *testing.T, l *leader)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		pass(time.Until(apitest.Start))
		l := &leader{Cluster: apitest.New(), t: t}
		l.Do(state.PutNode{Node: apitest.Node("n1")})
		own := []dcos.Grant{{Path: "/frameworks/*", Actions: []string{"write"}}, {Path: "/frameworks/dev", Actions: []string{"write"}}}
		for id, grants := range map[string][]dcos.Grant{"admin": auth.System().Grants, "ann": own, "bob": own} {
			l.Do(state.PutUser{User: dcos.User{ID: id, PasswordHash: "x", Grants: grants}, Create: true})
		}
		l.server = framework.NewServer(framework.Config{
			Proposer: l, Feed: l, Lead: l.lead, Share: func(*share.Room) {}, ToExecutor: l.toExecutor, Log: apitest.Quiet(),
			Options: func(id string) framework.Options {
				return framework.Options{ID: id, May: l.State().MayDefine, Master: &mesospb.MasterInfo{Id: &id, Ip: new(uint32), Port: new(uint32(5050))}}
			},
		})
		l.handler = apitest.Unchecked(l, l.routes())
		var running sync.WaitGroup
		running.Go(func() {
			if err := l.server.Run(t.Context()); err != nil {
				t.Error(err)
			}
		})
		t.Cleanup(running.Wait)
		test(t, l)
	})
}

func (l *leader) routes() api.Dialect {
	return mesosapi.SchedulerRoutes(mesosapi.SchedulerConfig{Schedulers: l.server, Log: apitest.Quiet()})
}

// pass lets time pass, and everything come to rest.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// settle lets the short timers of the allocator and the shell run out.
func settle() { pass(200 * time.Millisecond) }

func (l *leader) lead(ctx context.Context) (context.Context, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ctx, l.resign = context.WithCancel(ctx)
	return ctx, nil
}

// failOver starts a new term.
func (l *leader) failOver() {
	l.mu.Lock()
	l.resign()
	l.mu.Unlock()
	settle()
}

// Propose waits while the log is held.
func (l *leader) Propose(ctx context.Context, by state.Origin, cmds ...state.Command) (state.Result, error) {
	l.mu.Lock()
	gate, slow := l.gate, l.slow
	l.mu.Unlock()
	if gate != nil {
		select {
		case <-gate:
		case <-ctx.Done():
			return state.Result{}, dcos.ErrUnknown
		}
	}
	if slow != nil {
		defer func() { <-slow }()
	}
	return l.Cluster.Propose(ctx, by, cmds...)
}

// holdLog makes proposals wait until release is called.
func (l *leader) holdLog() (release func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	gate := make(chan struct{})
	l.gate = gate
	return func() {
		close(gate)
		settle()
	}
}

// Watch counts the watches, and ends them with dcos.ErrReset while the leader is blind.
func (l *leader) Watch(ctx context.Context, from dcos.Index) (iter.Seq2[state.Commit, error], error) {
	commits, err := l.Cluster.Watch(ctx, from)
	note := func(watches int) (blind bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.watching += watches
		return l.blind
	}
	return func(yield func(state.Commit, error) bool) {
		note(1)
		defer note(-1)
		for c, err := range commits {
			if note(0) {
				c, err = state.Commit{}, dcos.ErrReset
			}
			if !yield(c, err) {
				return
			}
		}
	}, err
}

func (l *leader) watches() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.watching
}

func (l *leader) whileBlind(f func()) {
	for _, blind := range []bool{true, false} {
		l.mu.Lock()
		l.blind = blind
		l.mu.Unlock()
		if blind {
			f()
		}
		settle()
	}
}

func lose(node dcos.NodeID) state.Command {
	return state.SetNodeState{Node: node, Boot: "b1", State: dcos.NodeLost}
}

func (l *leader) toExecutor(_ dcos.TaskID, data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.messages = append(l.messages, string(data))
}

// Authenticate takes the header User at its word, and admin without it.
func (l *leader) Authenticate(r *http.Request) (auth.Principal, error) {
	name := r.Header.Get("User")
	if name == "" {
		name = "admin"
	}
	u, ok := l.View().User(name)
	if !ok {
		return auth.Principal{}, fmt.Errorf("%w: %w", dcos.ErrUnauthenticated, auth.ErrExpired)
	}
	return auth.UserPrincipal(l.View(), u), nil
}

func (l *leader) snapshot() framework.Snapshot {
	l.t.Helper()
	s, err := l.server.Snapshot(l.t.Context())
	if err != nil {
		l.t.Fatal(err)
	}
	return s
}

// report has the agent report the state of a task's container.
func (l *leader) report(s *scheduler, task string, to dcos.TaskState) {
	l.t.Helper()
	k, ok := l.View().FrameworkTask(s.id, task)
	if !ok {
		l.t.Fatalf("the state has no task %s; events: %v", task, s.take())
	}
	l.Status(k.Container.Row(), to)
	settle()
}

func (l *leader) removed(s *scheduler) bool { return l.View().FrameworkRemoved(s.id) }

// scheduler is the client of one subscription, and the http.ResponseWriter of its stream.
type scheduler struct {
	l       *leader
	id      dcos.FrameworkID
	headers []string
	hangUp  func()
	done    chan struct{} // closed when the handler has returned
	header  http.Header
	ctx     context.Context

	mu      sync.Mutex
	status  int           // guarded by mu, like the rest
	partial []byte        // written and not flushed
	chunks  [][]byte      // flushed and not taken
	deaf    chan struct{} // writes wait until it is closed
	offers  []*mesospb.Offer
}

// Header implements http.ResponseWriter.
func (s *scheduler) Header() http.Header { return s.header }

// WriteHeader implements http.ResponseWriter.
func (s *scheduler) WriteHeader(status int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status = status
}

// Write implements http.ResponseWriter.
func (s *scheduler) Write(p []byte) (int, error) {
	s.mu.Lock()
	deaf := s.deaf
	s.partial = append(s.partial, p...)
	s.mu.Unlock()
	if deaf != nil {
		select {
		case <-deaf:
		case <-s.ctx.Done():
		}
	}
	return len(p), s.ctx.Err()
}

// Flush ends a chunk.
func (s *scheduler) Flush() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.partial) > 0 {
		s.chunks, s.partial = append(s.chunks, s.partial), nil
	}
}

// stopReading makes the stream block until resume is called.
func (s *scheduler) stopReading() (resume func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	deaf := make(chan struct{})
	s.deaf = deaf
	return func() {
		close(deaf)
		settle()
	}
}

// subscribeCall returns a SUBSCRIBE. info has further fields of the FrameworkInfo, in JSON.
func subscribeCall(id dcos.FrameworkID, info string) string {
	outer := ""
	if id != "" {
		outer, info = fmt.Sprintf(`"framework_id":{"value":%q},`, id), fmt.Sprintf(`"id":{"value":%q},%s`, id, info)
	}
	return fmt.Sprintf(`{%s"type":"SUBSCRIBE","subscribe":{"framework_info":{%s}}}`, outer, withDefaults(info))
}

func withDefaults(info string) string {
	for _, field := range []string{"user", "name"} {
		if !strings.Contains(info, `"`+field+`"`) {
			info = `"` + field + `":"test",` + info
		}
	}
	return strings.TrimSuffix(info, ",")
}

// open makes a request whose answer may be a stream, without waiting for it.
func (l *leader) open(h http.Handler, body string, headers ...string) *scheduler {
	ctx, cancel := context.WithCancel(l.t.Context())
	s := &scheduler{l: l, headers: headers, done: make(chan struct{}), header: http.Header{}, ctx: ctx}
	s.hangUp = func() {
		cancel()
		settle()
	}
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	go func() {
		defer close(s.done)
		h.ServeHTTP(s, r)
	}()
	l.t.Cleanup(func() { <-s.done })
	return s
}

// try makes a request whose answer may be a stream.
func (l *leader) try(body string, headers ...string) *scheduler {
	defer settle()
	return l.open(l.handler, body, headers...)
}

// subscribe makes a subscription that must succeed.
func (l *leader) subscribe(id dcos.FrameworkID, info string, headers ...string) *scheduler {
	l.t.Helper()
	return l.try(subscribeCall(id, info), headers...).subscribed()
}

// subscribed takes the first event, which must be SUBSCRIBED.
func (s *scheduler) subscribed() *scheduler {
	s.l.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.chunks) == 0 {
		s.l.t.Fatalf("status %d and no event: %s", s.status, s.partial)
	}
	first := s.decode(s.chunks[0])
	if s.id, s.chunks = dcos.FrameworkID(first.GetSubscribed().GetFrameworkId().GetValue()), s.chunks[1:]; s.id == "" {
		s.l.t.Fatalf("the first event is %v", first)
	}
	return s
}

// decode decodes a chunk, which must be exactly one record.
func (s *scheduler) decode(chunk []byte) *pb.Event {
	size, record, _ := bytes.Cut(chunk, []byte("\n"))
	encoding, _ := mesos.EncodingOf(s.header.Get("Content-Type"))
	e := &pb.Event{}
	if err := encoding.Unmarshal(record, e); err != nil || string(size) != fmt.Sprint(len(record)) {
		s.l.t.Fatalf("chunk %.200q: %v", chunk, err)
	}
	return e
}

// take returns the events since the last call: those of the given types, or else all.
func (s *scheduler) take(types ...pb.Event_Type) (out []*pb.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, chunk := range s.chunks {
		e := s.decode(chunk)
		s.offers = slices.DeleteFunc(append(s.offers, e.GetOffers().GetOffers()...), func(o *mesospb.Offer) bool {
			return o.Id.GetValue() == e.GetRescind().GetOfferId().GetValue()
		})
		if len(types) == 0 || slices.Contains(types, e.GetType()) {
			out = append(out, e)
		}
	}
	s.chunks = nil
	return out
}

// updates returns the updates since the last call, and checks them against "task STATE, ...".
func (s *scheduler) updates(want string) (out []*mesospb.TaskStatus) {
	s.l.t.Helper()
	var got []string
	for _, e := range s.take(pb.Event_UPDATE) {
		u := e.Update.Status
		out, got = append(out, u), append(got, u.TaskId.GetValue()+" "+strings.TrimPrefix(u.GetState().String(), "TASK_"))
	}
	if strings.Join(got, ", ") != want {
		s.l.t.Fatalf("got the updates %q, want %q: %v", got, want, out)
	}
	return out
}

// endsWith checks that the stream has ended, with an error that contains text, or none for "".
func (s *scheduler) endsWith(text string) {
	s.l.t.Helper()
	events := s.take()
	last := ""
	if len(events) > 0 {
		last = events[len(events)-1].GetError().GetMessage()
	}
	if !s.ended() || !strings.Contains(last, text) || text == "" && last != "" {
		s.l.t.Fatalf("ended: %v, with the events %v, want an end with the error %q", s.ended(), events, text)
	}
}

func (s *scheduler) ended() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// post makes a call with a body in JSON, which may be "".
func (s *scheduler) post(kind, body string, headers ...string) *httptest.ResponseRecorder {
	if body != "" {
		body = fmt.Sprintf(`,%q:%s`, strings.ToLower(kind), body)
	}
	own := append([]string{"Content-Type: application/json", "Mesos-Stream-Id: " + s.header.Get("Mesos-Stream-Id")}, s.headers...)
	return apitest.Do(s.l.handler, http.MethodPost, path, fmt.Sprintf(`{"framework_id":{"value":%q},"type":%q%s}`, s.id, kind, body), append(own, headers...)...)
}

// gets makes a call and checks its status.
func (s *scheduler) gets(status int, kind, body string, headers ...string) *httptest.ResponseRecorder {
	s.l.t.Helper()
	w := s.post(kind, body, headers...)
	if settle(); w.Code != status {
		s.l.t.Fatalf("%s: status %d, want %d: %s", kind, w.Code, status, w.Body)
	}
	return w
}

func (s *scheduler) call(kind, body string) {
	s.l.t.Helper()
	s.gets(http.StatusAccepted, kind, body)
}

func (s *scheduler) acknowledge(u *mesospb.TaskStatus) {
	s.l.t.Helper()
	s.call("ACKNOWLEDGE", fmt.Sprintf(`{"agent_id":{"value":%q},"task_id":{"value":%q},"uuid":%q}`,
		u.AgentId.GetValue(), u.TaskId.GetValue(), base64.StdEncoding.EncodeToString(u.Uuid)))
}

// offer returns the id of the oldest offer, and forgets it. It drops all other events.
func (s *scheduler) offer() string {
	s.l.t.Helper()
	if s.take(); len(s.offers) == 0 {
		s.l.t.Fatal("no offer")
	}
	id := s.offers[0].Id.GetValue()
	s.offers = s.offers[1:]
	return id
}

func acceptCall(offer, operations string) string {
	return fmt.Sprintf(`{"offer_ids":[{"value":%q}],"filters":{"refuse_seconds":0},"operations":[%s]}`, offer, operations)
}

const small = `"resources":[{"name":"cpus","type":"SCALAR","scalar":{"value":0.01}},{"name":"mem","type":"SCALAR","scalar":{"value":8}}]`

// launchOf returns a LAUNCH of small tasks on n1. how is their command or executor.
func launchOf(how string, ids ...string) string {
	var tasks []string
	for _, id := range ids {
		tasks = append(tasks, fmt.Sprintf(`{"name":"t","task_id":{"value":%q},"agent_id":{"value":"n1"},%s,%s}`, id, small, how))
	}
	return `{"type":"LAUNCH","launch":{"task_infos":[` + strings.Join(tasks, ",") + `]}}`
}

const (
	command  = `"command":{"value":"true"}`
	executor = `"executor":{"executor_id":{"value":"e"},"command":{"value":"run"}}`
)

func (s *scheduler) launch(ids ...string) {
	s.l.t.Helper()
	s.call("ACCEPT", acceptCall(s.offer(), launchOf(command, ids...)))
}

// run launches a task, and acknowledges its updates until it runs.
func (s *scheduler) run(id string) {
	s.l.t.Helper()
	s.launch(id)
	s.l.report(s, id, dcos.TaskStarting)
	s.acknowledge(s.updates(id + " STARTING")[0])
	s.l.report(s, id, dcos.TaskRunning)
	s.acknowledge(s.updates(id + " RUNNING")[0])
}
