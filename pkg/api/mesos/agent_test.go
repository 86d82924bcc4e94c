package mesos

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/agentpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// fakeConsole has a single task "t". Every program behaves like cat.
type fakeConsole struct{}

func (fakeConsole) CanExec(task dcos.TaskID) error {
	if task != "t" {
		return errors.New("not here")
	}
	return nil
}

func (fakeConsole) Exec(ctx context.Context, _ string, _ dcos.TaskID, p dcos.Program) (int, error) {
	defer context.AfterFunc(ctx, func() { p.Input.Close() })()
	fmt.Fprint(p.Errors, p.Argv)
	if p.Terminal != nil {
		fmt.Fprint(p.Output, *p.Terminal, *(<-p.Controls).Size)
	}
	_, err := io.Copy(p.Output, p.Input)
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return 7, err
}

func (fakeConsole) Attach(_ context.Context, _ string, _ dcos.TaskID, s dcos.Streams) (int, error) {
	fmt.Fprint(s.Output, "shown")
	return 0, nil
}

// serve starts the agent's API and returns its URL.
func serve(t *testing.T, c Console) string {
	t.Helper()
	srv := httptest.NewServer(apitest.Handler(apitest.Admin(), AgentRoutes(AgentConfig{Node: "n1", Console: c, Log: apitest.Quiet()})))
	t.Cleanup(srv.Close)
	return srv.URL + "/slave/n1/api/v1"
}

func post(t *testing.T, url string, body io.Reader, headers ...string) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, body)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	res, err := http.DefaultClient.Do(r) //nolint:forbidigo // a test's own server
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { res.Body.Close() })
	return res
}

func text(t *testing.T, res *http.Response) string {
	t.Helper()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// encoded returns an agent's call, written in JSON, in an encoding.
func encoded(t *testing.T, form mesos.Encoding, call string) []byte {
	t.Helper()
	var c agentpb.Call
	if err := mesos.JSON.Unmarshal([]byte(call), &c); err != nil {
		t.Fatal(err)
	}
	return form.Marshal(&c)
}

// inputFor returns the records of ATTACH_CONTAINER_INPUT with these values of process_io.
func inputFor(t *testing.T, form mesos.Encoding, container string, all ...string) io.Reader {
	t.Helper()
	const call = `{"type":"ATTACH_CONTAINER_INPUT","attach_container_input":{"type":%s}}`
	b := mesos.AppendRecord(nil, encoded(t, form, fmt.Sprintf(call, `"CONTAINER_ID","container_id":`+container)))
	for _, one := range all {
		b = mesos.AppendRecord(b, encoded(t, form, fmt.Sprintf(call, `"PROCESS_IO","process_io":`+one)))
	}
	return bytes.NewReader(b)
}

const typedInput = `{"type":"DATA","data":{"type":"STDIN","data":"dHlwZWQ="}}`

// The calls are those of the DC/OS command line (scenario 74).
func TestASessionRunsAProgramWithInputAndOutput(t *testing.T) {
	t.Parallel()
	const id = `{"value":"s","parent":{"value":"t"}}`
	for _, form := range []mesos.Encoding{mesos.Protobuf, mesos.JSON} {
		url, media := serve(t, fakeConsole{}), form.MediaType()
		call := func(name, more string, headers ...string) *http.Response {
			body := encoded(t, form, fmt.Sprintf(`{"type":%q,%q:{"container_id":%s%s}}`, name, strings.ToLower(name), id, more))
			return post(t, url, bytes.NewReader(body), append(headers, "Content-Type: "+media, "Accept: "+media)...)
		}
		out := call("LAUNCH_NESTED_CONTAINER_SESSION", `,"command":{"value":"cat","arguments":["cat","-u"],"shell":false},"container":{"type":"MESOS","tty_info":{}}`,
			"Accept: "+typeStream, "Message-Accept: "+media)
		if out.StatusCode != 200 || out.Header.Get("Content-Type") != typeStream || out.Header.Get("Message-Content-Type") != media {
			t.Fatalf("%s: %s %v: %s", media, out.Status, out.Header, text(t, out))
		}
		in := inputFor(t, form, id, `{"type":"CONTROL","control":{"type":"HEARTBEAT","heartbeat":{"interval":{"nanoseconds":30000000000}}}}`,
			`{"type":"CONTROL","control":{"type":"TTY_INFO","tty_info":{"window_size":{"rows":5,"columns":6}}}}`, typedInput, `{"type":"DATA","data":{"type":"STDIN"}}`)
		if res := post(t, url, in, "Content-Type: "+typeStream, "Message-Content-Type: "+media, "Accept: "+media); res.StatusCode != 200 {
			t.Errorf("%s: input: %s %s", media, res.Status, text(t, res))
		}
		got := map[string]string{}
		for records := mesos.NewRecords(out.Body, maxAgentCall); ; {
			record, err := records.Next()
			if err != nil {
				break
			}
			var p agentpb.ProcessIO
			if err := form.Unmarshal(record, &p); err != nil {
				t.Fatal(err)
			}
			got[p.GetData().GetType().String()] += string(p.GetData().GetData())
		}
		if got["STDOUT"] != "{24 80} {5 6}typed" || got["STDERR"] != "[cat -u]" {
			t.Errorf("%s: output %q", media, got)
		}
		var answer agentpb.Response
		if err := form.Unmarshal([]byte(text(t, call("WAIT_CONTAINER", ""))), &answer); err != nil || answer.GetWaitContainer().GetExitStatus() != 7<<8 {
			t.Errorf("%s: wait: %v, %v", media, &answer, err)
		}
		for range 2 {
			if res := call("REMOVE_CONTAINER", ""); res.StatusCode != 200 {
				t.Errorf("%s: remove: %s", media, res.Status)
			}
		}
		if res := call("KILL_CONTAINER", ""); res.StatusCode != 404 {
			t.Errorf("%s: kill a removed session: %s", media, res.Status)
		}
	}
}

func TestATaskInAGroupMayNameItsPodAsItsParent(t *testing.T) {
	t.Parallel()
	const pod, member = "p.instance-1._app.1", "p.instance-1.web.1"
	id := func(value string, parent *mesospb.ContainerID) *mesospb.ContainerID {
		return &mesospb.ContainerID{Value: &value, Parent: parent}
	}
	for want, c := range map[string]*mesospb.ContainerID{"": id(member, id(pod, nil)), member + "/s": id("s", id(member, id(pod, nil)))} {
		if name, task, err := parseContainerID(c); name != want || task != member || err != nil {
			t.Errorf("%v: %q, %q, %v", c, name, task, err)
		}
	}
	if _, _, err := parseContainerID(id("s", id(member, id("other", nil)))); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("below another parent: %v", err)
	}
}

func TestAKilledSessionEndsWithStatus9(t *testing.T) {
	t.Parallel()
	url := serve(t, fakeConsole{})
	json := func(body string) *http.Response {
		return post(t, url, strings.NewReader(body), "Content-Type: application/json")
	}
	const id = `{"container_id":{"value":"s","parent":{"value":"t"}}`
	out := json(`{"type":"LAUNCH_NESTED_CONTAINER_SESSION","launch_nested_container_session":` + id + `,"command":{"value":"cat"}}}`)
	if res := json(`{"type":"REMOVE_NESTED_CONTAINER","remove_nested_container":` + id + `}}`); res.StatusCode != 400 {
		t.Errorf("remove a running session: %s, want 400", res.Status)
	}
	if res := json(`{"type":"KILL_NESTED_CONTAINER","kill_nested_container":` + id + `}}`); res.StatusCode != 200 {
		t.Errorf("kill: %s %s", res.Status, text(t, res))
	}
	if got := text(t, out); !strings.Contains(got, "STDERR") {
		t.Errorf("output %q", got)
	}
	if got := text(t, json(`{"type":"WAIT_NESTED_CONTAINER","wait_nested_container":`+id+`}}`)); !strings.Contains(got, `"exit_status":9`) {
		t.Errorf("wait: %s", got)
	}
}

// fullConsole refuses all sessions after it has begun to read their input. It
// sends the input to the test.
type fullConsole struct {
	fakeConsole
	input chan io.Reader
}

func (f fullConsole) Exec(_ context.Context, _ string, _ dcos.TaskID, p dcos.Program) (int, error) {
	f.input <- p.Input
	return 0, fmt.Errorf("%w: no more sessions", dcos.ErrExhausted)
}

func (f fullConsole) Attach(_ context.Context, _ string, _ dcos.TaskID, s dcos.Streams) (int, error) {
	_, err := s.Input.Read(make([]byte, 1))
	f.input <- s.Input
	return 0, errors.Join(err, dcos.ErrExhausted)
}

func TestTheInputOfARefusedSessionIsClosed(t *testing.T) {
	t.Parallel()
	f := fullConsole{input: make(chan io.Reader, 1)}
	url := serve(t, f)
	wantClosed := func(what string) {
		t.Helper()
		if _, err := (<-f.input).Read(make([]byte, 1)); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%s: reading the input returns %v, want a closed pipe", what, err)
		}
	}
	text(t, post(t, url, strings.NewReader(`{"type":"LAUNCH_NESTED_CONTAINER_SESSION","launch_nested_container_session":`+
		`{"container_id":{"value":"s","parent":{"value":"t"}},"command":{"value":"cat"}}}`), "Content-Type: application/json"))
	wantClosed("launch")
	text(t, post(t, url, inputFor(t, mesos.JSON, `{"value":"t"}`, typedInput), "Content-Type: "+typeStream, "Message-Content-Type: application/json"))
	wantClosed("attach")
}

func TestInvalidCallsGetMesosStatuses(t *testing.T) {
	t.Parallel()
	url := serve(t, fakeConsole{})
	const session = `{"type":"LAUNCH_NESTED_CONTAINER_SESSION","launch_nested_container_session":{"container_id":{"value":"s","parent":{"value":"T"}},"command":{"value":"x"}}}`
	for _, tt := range []struct {
		body    string
		headers []string
		status  int
	}{
		{"{}", nil, 400},
		{"{}", []string{"Content-Type: text/plain"}, 415},
		{"{}", []string{"Content-Type: application/json", "Message-Content-Type: application/json"}, 415},
		{"{}", []string{"Content-Type: application/recordio"}, 400},
		{"{}", []string{"Content-Type: application/json", "Accept: text/html"}, 406},
		{"{}", []string{"Content-Type: application/json", "Message-Accept: application/json", "Accept: application/json"}, 406},
		{"{}", []string{"Content-Type: application/json"}, 400},
		{`{"type":"WAIT_CONTAINER","wait_container":{"container_id":{"value":"no"}}}`, []string{"Content-Type: application/json"}, 404},
		{`{"type":"WAIT_CONTAINER","wait_container":{"other":1}}`, []string{"Content-Type: application/json"}, 400},
		{strings.Replace(session, `"T"`, `"other"`, 1), []string{"Content-Type: application/json"}, 404},
		{strings.Replace(session, `"s"`, `"../s"`, 1), []string{"Content-Type: application/json"}, 400},
		{`{"type":"LAUNCH_CONTAINER"}`, []string{"Content-Type: application/json"}, 501},
		{"3\n{}x", []string{"Content-Type: application/recordio", "Message-Content-Type: application/json"}, 400},
		{
			string(mesos.AppendRecord(nil, []byte(`{"type":"ATTACH_CONTAINER_INPUT","attach_container_input":{"type":"PROCESS_IO"}}`))),
			[]string{"Content-Type: application/recordio", "Message-Content-Type: application/json"},
			400,
		},
	} {
		if res := post(t, url, strings.NewReader(tt.body), tt.headers...); res.StatusCode != tt.status {
			t.Errorf("%.60s %v: %s %s, want %d", tt.body, tt.headers, res.Status, text(t, res), tt.status)
		}
	}
	out := post(t, url, strings.NewReader(`{"type":"ATTACH_CONTAINER_OUTPUT","attach_container_output":{"container_id":{"value":"t"}}}`), "Content-Type: application/json")
	if got := text(t, out); !strings.Contains(got, `"data":"c2hvd24="`) {
		t.Errorf("a task's output: %q", got)
	}
}
