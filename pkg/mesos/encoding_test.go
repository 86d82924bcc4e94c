package mesos_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/agentpb"
	"github.com/dcos-go/dcos/pkg/mesos/executorpb"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

const acceptCall = `{"framework_id":{"value":"f"},"type":"ACCEPT","accept":{"offer_ids":[{"value":"o"}],"operations":[{"type":"LAUNCH","launch":{"task_infos":[{` +
	`"name":"caf\u00e9 \ud83d\ude00\u000a\"","task_id":{"value":"t"},"agent_id":{"value":"a"},"resources":[{"name":"cpus","type":"SCALAR","scalar":{"value":1.0}},` +
	`{"name":"ports","type":"RANGES","ranges":{"range":[{"begin":31000,"end":18446744073709551615}]}}],"command":{"shell":true,"value":"true"},` +
	`"data":"+/8=","max_completion_time":{"nanoseconds":9007199254740993},"limits":{"cpus":{"value":"Infinity"},"mem":{"value":0.25}}}]}}],"filters":{"refuse_seconds":5.0}}}`

func TestJSONIsWrittenAsMesosWritesIt(t *testing.T) {
	var call, standard, again schedulerpb.Call
	if err := mesos.JSON.Unmarshal([]byte(acceptCall), &call); err != nil {
		t.Fatal(err)
	}
	if err := protojson.Unmarshal([]byte(acceptCall), &standard); err != nil || !proto.Equal(&call, &standard) {
		t.Errorf("read %v, but protojson reads %v, %v", &call, &standard, err)
	}
	if err := mesos.Protobuf.Unmarshal(mesos.Protobuf.Marshal(&call), &again); err != nil {
		t.Fatal(err)
	}
	again.Accept.Filters.RefuseSeconds = nil // a default is written all the same
	if got := string(mesos.JSON.Marshal(&again)); got != acceptCall {
		t.Errorf("got  %s\nwant %s", got, acceptCall)
	}
}

// Scenario 15.
func TestJSONIsReadAsClientsSendIt(t *testing.T) {
	for _, c := range []struct {
		into       proto.Message
		sent, want string
	}{
		{
			&mesospb.FrameworkInfo{}, `{"user":"","name":7,"roles":"eng","checkpoint":"true","failover_timeout":"10","id":null,"labels":null,"offer_filters":null}`,
			`{"user":"","name":"7","failover_timeout":10.0,"checkpoint":true,"roles":["eng"]}`,
		},
		{
			&mesospb.FrameworkInfo{}, ` {"user":"u", "name":"n", "more":[{"a":"]}\""}, 1e3], "capabilities":{"type":"NEXT_YEAR"}, "webuiUrl":"x", "roles":[null]} `,
			`{"user":"u","name":"n","failover_timeout":0.0,"checkpoint":false,"webui_url":"x","capabilities":[{}]}`,
		},
		{&mesospb.Value_Range{}, `{"begin":"31000","end":31001.0}`, `{"begin":31000,"end":31001}`},
		{&mesospb.DurationInfo{}, `{"nanoseconds":1.5e9}`, `{"nanoseconds":1500000000}`},
		{&mesospb.Secret_Value{}, `{"data":"-_8"}`, `{"data":"+/8="}`},
		{&mesospb.Secret_Value{}, `{"data":"aGk=\n"}`, `{"data":"aGk="}`},
		{
			&masterpb.Call_DrainAgent{}, `{"agent_id":{"value":"a"},"max_grace_period":"600.5s"}`,
			`{"agent_id":{"value":"a"},"max_grace_period":{"seconds":600,"nanos":500000000},"mark_gone":false}`,
		},
		{&schedulerpb.Call{}, `{"type":5}`, `{"type":"REVIVE"}`},
	} {
		if err := mesos.JSON.Unmarshal([]byte(c.sent), c.into); err != nil {
			t.Errorf("%s: %v", c.sent, err)
		} else if got := string(mesos.JSON.Marshal(c.into)); got != c.want {
			t.Errorf("%s gives\n%s, want\n%s", c.sent, got, c.want)
		}
	}
}

func TestBadCallsAreRefusedByField(t *testing.T) {
	task := func(fields string) string {
		return `{"accept":{"operations":[{"launch":{"task_infos":[{` + fields + `}]}}]}}`
	}
	many := protowire.AppendBytes(protowire.AppendTag(nil, 4, protowire.BytesType), bytes.Repeat([]byte{2<<3 | 2, 0}, mesos.MaxValues))
	for _, c := range []struct {
		in         mesos.Encoding
		sent, want string
	}{
		{mesos.JSON, ``, "it ends too early"},
		{mesos.JSON, `{"type" hunter2}`, "syntax error at byte 9"},
		{mesos.JSON, `[]`, "expected an object"},
		{mesos.JSON, `{"subscribe":{"framework_info":{"name":"n"}}}`, "required field subscribe.framework_info.user is missing"},
		{mesos.JSON, task(`"data":"hunter2!"`), "accept.operations.launch.task_infos.data: expected base64"},
		{mesos.JSON, task(`"name":["hunter2"]`), "name: expected a single value"},
		{mesos.JSON, task(`"resources":{"type":"hunter2"}`), "resources.type: expected a name like SCALAR"},
		{mesos.JSON, task(`"check":{"tcp":{"port":-1}}`), "port: the number does not fit"},
		{mesos.JSON, `{"accept":{"operations":[{}` + strings.Repeat(",{}", mesos.MaxValues) + `]}}`, "split the call"},
		{mesos.Protobuf, string(many), "split the call"},
		{mesos.Protobuf, "\xff\xff", "not protobuf"},
		{mesos.Protobuf, "\x0a\x00", "required field framework_id.value is missing"},
	} {
		err := c.in.Unmarshal([]byte(c.sent), &schedulerpb.Call{})
		if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.60q: got %v, want %q and no value", c.sent, err, c.want)
		}
	}
}

func TestNestingIsBounded(t *testing.T) {
	id := &mesospb.ContainerID{Value: new("c")}
	for range 2 * mesos.MaxDepth {
		id = &mesospb.ContainerID{Value: new("c"), Parent: id}
	}
	for _, e := range []mesos.Encoding{mesos.JSON, mesos.Protobuf} {
		if err := e.Unmarshal(e.Marshal(id), &mesospb.ContainerID{}); err == nil || !strings.Contains(err.Error(), "levels of nesting") {
			t.Errorf("%s: got %v", e.MediaType(), err)
		}
	}
}

func TestAcceptHeadersChooseTheEncoding(t *testing.T) {
	for accept, want := range map[string]string{
		"": "application/json", "*/*": "application/json", "text/html": "", "text/html, application/*;q=0.1": "application/json",
		"application/x-protobuf|application/x-protobuf": "application/x-protobuf", "application/x-protobuf|Application/JSON": "application/json",
		"application/json; q=0.0, */*": "application/x-protobuf",
	} {
		if e, ok := mesos.Accepted(strings.Split(accept, "|")); ok != (want != "") || ok && e.MediaType() != want {
			t.Errorf("%q: got %s, %t, want %q", accept, e.MediaType(), ok, want)
		}
	}
}

func FuzzCalls(f *testing.F) {
	var call schedulerpb.Call
	if err := mesos.JSON.Unmarshal([]byte(acceptCall), &call); err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(acceptCall))
	f.Add(mesos.Protobuf.Marshal(&call))
	f.Add(mesos.Protobuf.Marshal(&schedulerpb.Call{Decline: &schedulerpb.Call_Decline{Filters: &mesospb.Filters{RefuseSeconds: new(math.NaN())}}}))
	f.Add([]byte(`{"type":"DRAIN_AGENT","drain_agent":{"agent_id":{"value":"a"},"max_grace_period":"1s"},"x":[[],{"y":null}]}`))
	f.Add([]byte(`7`))
	f.Fuzz(func(t *testing.T, sent []byte) {
		for _, m := range []proto.Message{&schedulerpb.Call{}, &executorpb.Call{}, &masterpb.Call{}, &agentpb.Call{}} {
			for _, e := range []mesos.Encoding{mesos.JSON, mesos.Protobuf} {
				if e.Unmarshal(sent, m) != nil {
					continue
				}
				text := mesos.JSON.Marshal(m)
				if !json.Valid(text) || bytes.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
					t.Fatalf("%q is not one line of JSON in ASCII", text)
				}
				if err := mesos.JSON.Unmarshal(text, m); err != nil {
					t.Fatalf("%s does not come back: %v", text, err)
				}
			}
		}
	})
}
