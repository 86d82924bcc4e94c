package executor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/executorpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var launched = &dcos.ExecutorLaunch{
	Framework: "f", ID: "e",
	Info:          mesos.Protobuf.Marshal(&mesospb.ExecutorInfo{ExecutorId: &mesospb.ExecutorID{Value: new("e")}}),
	FrameworkInfo: mesos.Protobuf.Marshal(&mesospb.FrameworkInfo{User: new("root"), Name: new("n"), Id: &mesospb.FrameworkID{Value: new("f")}}),
}

// recorder is an agent that keeps the calls which it gets, and has some events.
type recorder struct {
	calls  chan agent.ExecutorCall
	events []agent.ExecutorEvent
	err    error
}

func (r *recorder) Call(c agent.ExecutorCall) error {
	r.calls <- c
	return r.err
}

func (r *recorder) Subscribe(ctx context.Context, c agent.ExecutorCall, send func([]agent.ExecutorEvent) error) error {
	if err := r.Call(c); err != nil {
		return err
	}
	if send(nil) == nil && send(r.events) == nil {
		<-ctx.Done()
	}
	return nil
}

// serve returns a function that sends requests to an endpoint. headers are pairs.
func serve(t *testing.T, r *recorder) func(method, path string, body []byte, headers ...string) *http.Response {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r.calls = make(chan agent.ExecutorCall, 100)
	node := &mesospb.AgentInfo{Hostname: new("host")}
	var serving sync.WaitGroup
	serving.Go(func() {
		Serve(t.Context(), l, Config{Task: "c", Launch: launched, Node: node, Agent: r, Log: slog.New(slog.DiscardHandler)})
	})
	client := &http.Client{Transport: &http.Transport{}}
	t.Cleanup(func() { client.CloseIdleConnections(); serving.Wait() })
	return func(method, path string, body []byte, headers ...string) *http.Response {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+l.Addr().String()+path, bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		for i := 0; i < len(headers); i += 2 {
			req.Header.Set(headers[i], headers[i+1])
		}
		answer, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { answer.Body.Close() })
		return answer
	}
}

const api, asJSON = "/api/v1/executor", "application/json"

func callJSON(kind, rest string) string {
	return fmt.Sprintf(`{"type":%q,"framework_id":{"value":"f"},"executor_id":{"value":"e"}%s}`, kind, rest)
}

const running = `"update":{"status":{"task_id":{"value":"t"},"state":"TASK_RUNNING","source":"SOURCE_EXECUTOR","uuid":"AAAAAAAAAAAAAAAAAAAAAQ=="}}`

// Scenario 69.
func TestCallsAreCheckedAsMesosChecksThem(t *testing.T) {
	t.Parallel()
	r := &recorder{}
	do := serve(t, r)
	update := callJSON("UPDATE", ","+running)
	with := func(old, text string) string { return strings.Replace(update, old, text, 1) }
	for _, c := range []struct {
		method, path, kind, body string
		status                   int
		says                     string
	}{
		{"POST", api, asJSON, update, 202, ""},
		{"POST", "/slave(1)" + api, asJSON, callJSON("MESSAGE", `,"message":{"data":"aGk="}`), 202, ""},
		{"POST", api, asJSON, callJSON("HEARTBEAT", ""), 202, ""},
		{"GET", "/state", "", "", 200, `"hostname":"host"`},
		{"GET", api, "", "", 405, "POST"},
		{"POST", api, "", update, 400, "Content-Type"},
		{"POST", api, "text/plain", update, 415, "Content-Type"},
		{"POST", api, "application/x-protobuf", "garbage", 400, ""},
		{"POST", api, asJSON, callJSON("UNKNOWN", ""), 501, "SUBSCRIBE"},
		{"POST", api, asJSON, callJSON("UPDATE", ""), 400, "field update"},
		{"POST", api, asJSON, with(`"e"`, `"other"`), 400, "unknown"},
		{"POST", api, asJSON, with(`"f"`, `"other"`), 400, "unknown"},
		{"POST", api, asJSON, with("SOURCE_EXECUTOR", "SOURCE_MASTER"), 400, "source"},
		{"POST", api, asJSON, with("TASK_RUNNING", "TASK_STAGING"), 400, "TASK_STAGING"},
		{"POST", api, asJSON, with("AAAAAAAA", ""), 400, "uuid"},
		{"POST", api, asJSON, with(`"state"`, `"message":"`+strings.Repeat("x", dcos.MaxUpdateStatus)+`","state"`), 400, "shorten"},
		{"POST", api, asJSON, callJSON("MESSAGE", `,"message":{"data":"`+strings.Repeat("AAAA", dcos.MaxExecutorMessage/2)+`"}`), 400, "at most"},
		{"POST", "/slave(1)/mesos.internal.RegisterExecutorMessage", "", "", 404, "libmesos"},
	} {
		answer := do(c.method, c.path, []byte(c.body), "Content-Type", c.kind)
		if text, _ := io.ReadAll(answer.Body); answer.StatusCode != c.status || !strings.Contains(string(text), c.says) {
			t.Errorf("%s %s %.200s: %d %s, want %d with %q", c.method, c.path, c.body, answer.StatusCode, text, c.status, c.says)
		}
	}
	if len(r.calls) != 2 {
		t.Fatalf("the agent got %d calls, want the first two", len(r.calls))
	}
	if u, m := (<-r.calls).Updates[0], (<-r.calls).Message; u.ID != "t" || u.State != dcos.MesosRunning || u.UUID[15] != 1 || string(m) != "hi" {
		t.Errorf("the agent got %+v and %q", u, m)
	}
	if got := do("POST", api, []byte(callJSON("SUBSCRIBE", `,"subscribe":{}`)), "Content-Type", asJSON, "Accept", "text/html"); got.StatusCode != 406 {
		t.Errorf("a stream in HTML: %d", got.StatusCode)
	}
	for err, want := range map[error]int{dcos.ErrDenied: 403, dcos.ErrUnavailable: 503, dcos.ErrNotFound: 400} {
		if got := serve(t, &recorder{err: err})("POST", api, []byte(update), "Content-Type", asJSON); got.StatusCode != want {
			t.Errorf("%v: %d, want %d", err, got.StatusCode, want)
		}
	}
}

// Scenario 67.
func TestEveryEventIsStreamedInBothEncodings(t *testing.T) {
	t.Parallel()
	task := mesos.Protobuf.Marshal(&mesospb.TaskInfo{Name: new("n"), TaskId: &mesospb.TaskID{Value: new("t")}, AgentId: &mesospb.AgentID{Value: new("a")}})
	r := &recorder{events: []agent.ExecutorEvent{
		{Kind: agent.EventLaunch, Data: [][]byte{task}},
		{Kind: agent.EventLaunchGroup, Data: [][]byte{task, task}},
		{Kind: agent.EventKill, ID: "t", GraceMillis: 2},
		{Kind: agent.EventAcknowledged, ID: "t"},
		{Kind: agent.EventMessage, Data: [][]byte{nil}},
		{Kind: agent.EventShutdown},
	}}
	do := serve(t, r)
	call := callJSON("SUBSCRIBE", `,"subscribe":{"unacknowledged_updates":[{`+strings.TrimPrefix(running, `"update":{`)+`]}`)
	for _, enc := range []mesos.Encoding{mesos.JSON, mesos.Protobuf} {
		answer := do("POST", api, []byte(call), "Content-Type", asJSON, "Accept", enc.MediaType())
		if answer.Header.Get("Content-Type") != enc.MediaType() || len(answer.TransferEncoding) == 0 || len((<-r.calls).Updates) != 1 {
			t.Fatalf("%+v", answer)
		}
		records := mesos.NewRecords(answer.Body, 1<<20)
		for _, want := range []string{`"id":{"value":"f"}`, `"launch":{"task":`, `}},{`, `"nanoseconds":2000000`, `"uuid":"AAAA`, `"data":""`, `"SHUTDOWN"`} {
			var ev executorpb.Event
			record, err := records.Next()
			if err := errors.Join(err, enc.Unmarshal(record, &ev)); err != nil {
				t.Fatal(err)
			}
			if got := string(mesos.JSON.Marshal(&ev)); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s in it", enc.MediaType(), got, want)
			}
		}
	}
}

func FuzzCall(f *testing.F) {
	f.Add([]byte(callJSON("UPDATE", ","+running)), false)
	f.Add([]byte(callJSON("SUBSCRIBE", `,"subscribe":{}`)), false)
	f.Add([]byte("\x0a\x03\x0a\x01e\x12\x03\x0a\x01f\x18\x02"), true)
	f.Fuzz(func(t *testing.T, body []byte, binary bool) {
		in := mesos.JSON
		if binary {
			in = mesos.Protobuf
		}
		_, call, err := decode(launched, in, body)
		if err != nil && !errors.Is(err, dcos.ErrInvalid) {
			t.Fatal(err)
		}
		for _, u := range call.Updates {
			if u.State >= dcos.MesosUnknown || len(u.Status) > dcos.MaxUpdateStatus || mesos.Protobuf.Unmarshal(u.Status, &mesospb.TaskStatus{}) != nil {
				t.Fatalf("%+v", u)
			}
		}
	})
}
