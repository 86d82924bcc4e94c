package mesos

import (
	"bufio"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// operatorHeartbeat is the time between two heartbeats of the operator's stream.
	operatorHeartbeat = 15 * time.Second
	// subscriberPatience is how long a subscriber may leave the stream unread once the buffers on
	// the way are full. It holds an old state meanwhile.
	subscriberPatience = 30 * time.Second
)

// subscribe streams a state and then every change after it. Subscribers have no queues of their
// own: each reads the feed at its pace, and is disconnected rather than skip what the feed has
// dropped.
func (s *server) subscribe(w http.ResponseWriter, r *http.Request, e mesos.Encoding) error {
	if api.AsksForPast(r) {
		return fmt.Errorf("%w: t: events begin in the present", dcos.ErrInvalid)
	}
	if _, err := s.State.View(w, r); err != nil { // so that the state includes the client's own writes
		return err
	}
	v, watch, err := api.Follow(r.Context(), s.State.Feed, s.State.Feed.View)
	if err != nil {
		return fmt.Errorf("%w: follow the state: %w", dcos.ErrUnavailable, err)
	}
	defer watch.Stop()
	s.tally.subscribers.Add(1)
	defer s.tally.subscribers.Add(-1)
	w.Header().Set("Content-Type", e.MediaType())
	w.Header().Set("X-Accel-Buffering", "no")
	control := http.NewResponseController(w)
	sub := &subscriber{encoding: e, control: control, out: bufio.NewWriter(impatient{w, control}), before: v}
	sub.begin(s.getState(s.sceneOf(v)))
	beat := time.NewTicker(operatorHeartbeat)
	defer beat.Stop()
	for sub.flush() == nil {
		select {
		case commit, open := <-watch.C:
			if !open || !sub.commit(s.sceneOf(commit.View), commit) {
				return nil
			}
		case <-beat.C:
			sub.send(masterpb.Event_HEARTBEAT, &masterpb.Event{})
		}
	}
	return nil
}

// impatient gives each write subscriberPatience.
type impatient struct {
	w       http.ResponseWriter
	control *http.ResponseController
}

// Write implements io.Writer.
func (i impatient) Write(p []byte) (int, error) {
	if err := i.control.SetWriteDeadline(time.Now().Add(subscriberPatience)); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return 0, err
	}
	return i.w.Write(p)
}

// subscriber turns changes into the events of one client.
type subscriber struct {
	encoding mesos.Encoding
	control  *http.ResponseController
	out      *bufio.Writer // repeats its first error in flush
	unsent   bool

	before  state.View          // the state after the last commit
	cut     *dcos.FrameworkTask // the last task that left its table before it had ended
	removed []*dcos.Framework   // in this commit; they are told after the ends of their tasks
}

func (u *subscriber) begin(fields []*outline) {
	first := &outline{head: &masterpb.Event{Type: new(masterpb.Event_SUBSCRIBED)}, inner: []*outline{{
		name: "subscribed", number: 2, head: &masterpb.Event_Subscribed{HeartbeatIntervalSeconds: new(operatorHeartbeat.Seconds())},
		inner: []*outline{{name: "get_state", number: 1, inner: fields}},
	}}}
	_, _ = u.out.WriteString(strconv.Itoa(first.measure(u.encoding)) + "\n")
	first.writeTo(u.out, u.encoding)
	u.send(masterpb.Event_HEARTBEAT, &masterpb.Event{})
}

func (u *subscriber) send(t masterpb.Event_Type, e *masterpb.Event) {
	e.Type, u.unsent = &t, true
	_, _ = u.out.Write(mesos.AppendRecord(u.out.AvailableBuffer(), u.encoding.Marshal(e)))
}

func (u *subscriber) flush() error {
	if !u.unsent {
		return nil
	}
	u.unsent = false
	if err := u.out.Flush(); err != nil {
		return err
	}
	return u.control.Flush()
}

// commit sends the events of a commit. It returns false if the client is so far behind that the
// state no longer says what a change meant.
func (u *subscriber) commit(c *scene, commit state.Commit) bool {
	for i := range commit.Changes {
		switch ch := &commit.Changes[i]; ch.Table {
		case state.TableTasks:
			if before, after := rowsIn[dcos.Task](ch); after != nil {
				def, ok := c.AppVersion(after.App, after.Version)
				if !ok {
					def, ok = u.before.AppVersion(after.App, after.Version)
				}
				if !ok && c.Index() != commit.Index {
					return false
				}
				u.appTask(c, def, before, after)
			}
		case state.TableFrameworkTasks, state.TableCompletedTasks:
			before, after := rowsIn[dcos.FrameworkTask](ch)
			u.frameworkTask(c, ch.Table, before, after)
		case state.TableFrameworks:
			before, after := rowsIn[dcos.Framework](ch)
			u.framework(c, before, after)
		case state.TableNodes:
			before, after := rowsIn[dcos.Node](ch)
			u.agent(c, before, after)
		}
	}
	for _, f := range u.removed {
		u.send(masterpb.Event_FRAMEWORK_REMOVED, &masterpb.Event{FrameworkRemoved: &masterpb.Event_FrameworkRemoved{FrameworkInfo: convert.FrameworkInfo(f)}})
	}
	u.before, u.removed = c.View, nil
	return true
}

func rowsIn[T any](ch *state.Change) (before, after *T) {
	before, _ = ch.Old.(*T)
	after, _ = ch.New.(*T)
	return before, after
}

func (u *subscriber) appTask(c *scene, def *dcos.App, before, after *dcos.Task) {
	splitTask(after, def, func(t mesosTask) bool {
		if before == nil || before.State == dcos.TaskWaiting {
			u.send(masterpb.Event_TASK_ADDED, &masterpb.Event{TaskAdded: &masterpb.Event_TaskAdded{Task: appTaskMessage(c.View, t, c.cluster.ID)}})
			return true
		}
		was := t
		was.Task = before
		if stateName(before, was.state()) == stateName(after, t.state()) &&
			before.Health.Healthy() == after.Health.Healthy() && before.Health.Unhealthy() == after.Health.Unhealthy() {
			return true
		}
		if m := appTaskMessage(c.View, t, c.cluster.ID); len(m.Statuses) > 0 {
			u.send(masterpb.Event_TASK_UPDATED, &masterpb.Event{TaskUpdated: &masterpb.Event_TaskUpdated{FrameworkId: m.FrameworkId, State: m.State, Status: m.Statuses[len(m.Statuses)-1]}})
		}
		return true
	})
}

func (u *subscriber) frameworkTask(c *scene, table state.Table, before, after *dcos.FrameworkTask) {
	var news []dcos.TaskUpdate
	switch {
	case after == nil:
		if table == state.TableFrameworkTasks && !before.Ended() {
			u.cut = before
		}
	case table == state.TableCompletedTasks: // a teardown ends a task by moving it there
		if u.cut != nil && u.cut.Framework == after.Framework && u.cut.ID == after.ID {
			news, u.cut = []dcos.TaskUpdate{after.Latest}, nil
		}
	case before == nil:
		u.send(masterpb.Event_TASK_ADDED, &masterpb.Event{TaskAdded: &masterpb.Event_TaskAdded{Task: frameworkTaskMessage(c.View, frameworkOf(c, after), after)}})
	case before.Latest.ID != after.Latest.ID:
		news = slices.DeleteFunc(slices.Clone(after.Updates), func(a dcos.TaskUpdate) bool {
			return slices.ContainsFunc(before.Updates, func(b dcos.TaskUpdate) bool { return a.ID == b.ID })
		})
	}
	for i := range news {
		f := frameworkOf(c, after)
		n, _ := c.Node(after.Node)
		status := convert.Status(f, after, &news[i], n)
		status.Data = nil // it is between executor and scheduler
		u.send(masterpb.Event_TASK_UPDATED, &masterpb.Event{TaskUpdated: &masterpb.Event_TaskUpdated{FrameworkId: convert.FrameworkID(f.ID), State: status.State, Status: status}})
	}
}

// frameworkOf returns the framework of a task, or only its id if the scene is a later one that
// has forgotten it.
func frameworkOf(c *scene, t *dcos.FrameworkTask) *dcos.Framework {
	if f, ok := c.Framework(t.Framework); ok {
		return f
	}
	return &dcos.Framework{ID: t.Framework}
}

func (u *subscriber) framework(c *scene, before, after *dcos.Framework) {
	switch {
	case after == nil || before != nil && before.Removed():
	case after.Removed():
		u.removed = append(u.removed, after)
	case before == nil:
		u.send(masterpb.Event_FRAMEWORK_ADDED, &masterpb.Event{FrameworkAdded: &masterpb.Event_FrameworkAdded{Framework: c.framework(after)}})
	default:
		u.send(masterpb.Event_FRAMEWORK_UPDATED, &masterpb.Event{FrameworkUpdated: &masterpb.Event_FrameworkUpdated{Framework: c.framework(after)}})
	}
}

// agent tells when a node joins and leaves. Mesos has no event for other changes.
func (u *subscriber) agent(c *scene, before, after *dcos.Node) {
	was, is := before != nil && before.State != dcos.NodeRemoved, after != nil && after.State != dcos.NodeRemoved
	switch {
	case is && !was:
		u.send(masterpb.Event_AGENT_ADDED, &masterpb.Event{AgentAdded: &masterpb.Event_AgentAdded{Agent: c.agent(after)}})
	case was && !is:
		u.send(masterpb.Event_AGENT_REMOVED, &masterpb.Event{AgentRemoved: &masterpb.Event_AgentRemoved{AgentId: convert.AgentID(before.ID)}})
	}
}
