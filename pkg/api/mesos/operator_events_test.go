package mesos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/state"
)

// eventClient is the client of a stream that has no buffer: a write waits until it is read.
type eventClient struct {
	*httptest.ResponseRecorder
	to       *io.PipeWriter
	deadline *time.Timer
	records  *mesos.Records
	encoding mesos.Encoding
}

func (c *eventClient) Write(p []byte) (int, error) {
	defer c.deadline.Stop()
	return c.to.Write(p)
}

func (c *eventClient) SetWriteDeadline(at time.Time) error {
	if c.deadline.Stop(); !at.IsZero() {
		c.deadline.Reset(time.Until(at))
	}
	return nil
}

func (w *operatorWorld) listen(t *testing.T, e mesos.Encoding) *eventClient {
	from, to := io.Pipe()
	c := &eventClient{ResponseRecorder: httptest.NewRecorder(), to: to, records: mesos.NewRecords(from, 1<<20), encoding: e}
	c.deadline = time.AfterFunc(time.Hour, func() { _ = to.Close() })
	ctx, hangUp := context.WithCancel(t.Context())
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/mesos/api/v1?subscribe", strings.NewReader(callText("SUBSCRIBE", "")))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", e.MediaType())
	go func() {
		w.admin.ServeHTTP(c, r)
		_ = to.Close()
	}()
	t.Cleanup(func() {
		hangUp()
		_ = from.Close()
	})
	synctest.Wait()
	return c
}

func (c *eventClient) next() (*masterpb.Event, error) {
	b, err := c.records.Next()
	if err != nil {
		return nil, err
	}
	e := &masterpb.Event{}
	return e, c.encoding.Unmarshal(b, e)
}

// untilHeartbeat returns events in words.
func (c *eventClient) untilHeartbeat(t *testing.T) (out []string) {
	t.Helper()
	for {
		e, err := c.next()
		if err != nil {
			t.Fatal(err)
		}
		if e.GetType() == masterpb.Event_HEARTBEAT {
			return out
		}
		words := fmt.Sprint(e.GetType(), " ", e.GetTaskAdded().GetTask().GetName(), e.GetAgentAdded().GetAgent().GetAgentInfo().GetId().GetValue(),
			e.GetAgentRemoved().GetAgentId().GetValue(), e.GetFrameworkAdded().GetFramework().GetFrameworkInfo().GetName(), e.GetFrameworkRemoved().GetFrameworkInfo().GetName())
		switch {
		case e.Subscribed != nil:
			words += fmt.Sprint(len(e.Subscribed.GetState.GetAgents.Agents), len(e.Subscribed.GetState.GetTasks.Tasks), e.Subscribed.GetHeartbeatIntervalSeconds())
		case e.TaskUpdated != nil:
			words += e.TaskUpdated.Status.GetState().String()
		case e.FrameworkUpdated != nil:
			words += fmt.Sprint(e.FrameworkUpdated.Framework.GetConnected())
		}
		out = append(out, words)
	}
}

func TestSubscribersGetAStateAndEveryChangeAfterIt(t *testing.T) {
	t.Parallel()
	for _, e := range []mesos.Encoding{mesos.JSON, mesos.Protobuf} {
		synctest.Test(t, func(t *testing.T) {
			w := newOperatorWorld(t)
			old := w.runApp("/old", 1, "n1")[0]
			c := w.listen(t, e)
			// All of this happens before the client has read the state.
			w.Do(state.StopTasks{Tasks: []dcos.TaskID{old}})
			w.Status(old, dcos.TaskKilled)
			w.Do(state.PutNode{Node: apitest.Node("n3")}, state.PutNode{Node: apitest.Node("n3")})
			w.runApp("/web", 1, "n1")
			w.subscribe("f")
			w.Status(w.launch("f", "n1", "a", aCommand), dcos.TaskFinished)
			w.acknowledge("f", "a")
			w.launch("f", "n1", "b", aCommand)
			w.Do(state.DisconnectFramework{ID: "f", Session: 1}, state.TeardownFramework{ID: "f"})
			w.write(http.StatusOK, "MARK_AGENT_GONE", agentArgument("n3"))
			want := []string{
				"SUBSCRIBED 2 1 15", "TASK_UPDATED TASK_KILLING", "TASK_UPDATED TASK_KILLED", "AGENT_ADDED n3", "TASK_ADDED web", "TASK_UPDATED TASK_RUNNING",
				"FRAMEWORK_ADDED name of f", "TASK_ADDED name of a", "TASK_UPDATED TASK_STARTING", "TASK_UPDATED TASK_RUNNING", "TASK_UPDATED TASK_FINISHED",
				"TASK_ADDED name of b", "TASK_UPDATED TASK_STARTING", "TASK_UPDATED TASK_RUNNING",
				"FRAMEWORK_UPDATED false", "TASK_UPDATED TASK_KILLED", "FRAMEWORK_REMOVED name of f", "AGENT_REMOVED n3",
			}
			if d := cmp.Diff(want, append(c.untilHeartbeat(t), c.untilHeartbeat(t)...)); d != "" {
				t.Errorf("%s (-want +got):\n%s", e.MediaType(), d)
			}
			if h := c.Header(); h.Get("Content-Type") != e.MediaType() || h.Get("Content-Length") != "" {
				t.Errorf("%v", h)
			}
		})
	}
}

func TestASubscriberThatFallsBehindIsDisconnected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newOperatorWorld(t)
		subscribers := func() float64 {
			synctest.Wait()
			var m metrics
			w.get("metrics/snapshot", &m)
			return m["master/operator_event_stream_subscribers"]
		}
		behind, _ := w.listen(t, mesos.JSON), w.listen(t, mesos.JSON) // the second never reads
		w.Do(state.PutNode{Node: apitest.Node("n3")})
		synctest.Wait()
		w.Do(state.PutNode{Node: apitest.Node("dropped")})
		w.Forget()
		w.Do(state.PutNode{Node: apitest.Node("after")})
		behind.untilHeartbeat(t)
		if e, err := behind.next(); err != nil || e.GetAgentAdded().GetAgent().GetAgentInfo().GetId().GetValue() != "n3" {
			t.Fatalf("%v, %v", e, err)
		}
		if e, err := behind.next(); !errors.Is(err, io.EOF) {
			t.Errorf("the stream goes on after a gap: %v, %v", e, err)
		}
		if n := subscribers(); n != 1 {
			t.Errorf("%v subscribers, want 1", n)
		}
		<-time.After(subscriberPatience)
		if n := subscribers(); n != 0 {
			t.Errorf("%v subscribers after the wait", n)
		}
	})
}
