package framework_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	pb "github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

// Scenarios 1, 2, 4, 5, 6, 8 and 10.
func TestBadCallsGetMesosStatusesAndChangeNothing(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		const json, other = "Content-Type: application/json", `{"framework_id":{"value":"x"},`
		good, before := subscribeCall("", ""), l.View().Index()
		for _, c := range []struct {
			body    string
			headers []string
			status  int
			says    string
		}{
			{good, nil, 400, "Content-Type"},
			{good, []string{"Content-Type: text/plain"}, 415, "text/plain"},
			{"\xff\xff\xff", []string{"Content-Type: application/x-protobuf"}, 400, "protobuf"},
			{"{", []string{json}, 400, ""},
			{"", []string{json}, 400, ""},
			{good, []string{json, "Accept: text/html"}, 406, "text/html"},
			{good, []string{json, "Mesos-Stream-Id: 1"}, 400, "Mesos-Stream-Id"},
			{good, []string{json, "User: nobody"}, 401, ""},
			{`{"type":"SUBSCRIBE"}`, []string{json}, 400, "subscribe"},
			{`{"type":"SUBSCRIBE","subscribe":{"framework_info":{"name":"n"}}}`, []string{json}, 400, "user"},
			{other + good[1:], []string{json}, 400, "differs"},
			{subscribeCall("", `"hostname":"`+strings.Repeat("x", 200<<10)+`"`), []string{json}, 413, "at most"},
			{other + `"type":"REVIVE","x":"` + strings.Repeat("x", 5<<20) + `"}`, []string{json}, 413, "at most"},
			{other + `"type":"UPDATE_FRAMEWORK","update_framework":{"framework_info":{"id":{"value":"x"},"user":"u","name":"` + strings.Repeat("x", 200<<10) + `"}}}`, []string{json}, 413, "at most"},
			{`{"type":"TEARDOWN"}`, []string{json}, 400, "framework_id"},
			{other + `"type":"DANCE"}`, []string{json}, 400, "type"},
			{other + `"type":"ACCEPT"}`, []string{json}, 400, "accept"},
			{other + `"type":"ACCEPT","accept":{}}`, []string{json, "Accept: text/html"}, 400, "no framework has the id"},
			{other + `"type":"MESSAGE","message":{"agent_id":{"value":"a"},"executor_id":{"value":"e"},"data":"` + strings.Repeat("A", 2<<20) + `"}}`, []string{json}, 400, "at most"},
			{other + `"type":"ACKNOWLEDGE","acknowledge":{"agent_id":{"value":"a"},"task_id":{"value":"t"},"uuid":"AAAA"}}`, []string{json}, 400, "16 bytes"},
		} {
			if w := apitest.Do(l.handler, http.MethodPost, path, c.body, c.headers...); w.Code != c.status || !strings.Contains(w.Body.String(), c.says) {
				t.Errorf("%.80q with %q: %d %s, want %d with %q", c.body, c.headers, w.Code, w.Body, c.status, c.says)
			}
		}
		if w := apitest.Do(l.handler, http.MethodGet, path, ""); w.Code != 405 || w.Header().Get("Allow") != "POST" {
			t.Errorf("GET: %d, Allow %q", w.Code, w.Header().Get("Allow"))
		}
		if l.View().Index() != before {
			t.Error("something was written")
		}
	})
}

// Scenarios 9 and 10.
func TestCallsNeedTheStreamOfTheirFramework(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", `"failover_timeout":60`)
		s.gets(400, "TEARDOWN", "", "Mesos-Stream-Id: ")
		s.gets(400, "TEARDOWN", "", "Mesos-Stream-Id: stale")
		s.gets(400, "TEARDOWN", "", "User: ann")
		s.gets(501, "UNKNOWN", "")
		for kind, body := range map[string]string{"REVIVE": "", "SUPPRESS": "", "REQUEST": "{}", "DECLINE": `{"offer_ids":[{"value":"old"}]}`} {
			if w := s.gets(202, kind, body); w.Body.Len() > 0 || w.Header().Get("Content-Type") != "" {
				t.Errorf("%s: the answer has a body: %v", kind, w)
			}
		}
		s.hangUp()
		if s.gets(403, "ACCEPT", "{}"); l.removed(s) {
			t.Error("the framework is gone")
		}
	})
}

// Scenarios 6, 13 and 15. Each chunk is checked to be one record.
func TestAStreamHasAHeartbeatAfterEachBurstAndEvery15Seconds(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		lenient := subscribeCall("", `"failover_timeout":"60","checkpoint":"true","roles":null,"labels":null,"colour":1,"capabilities":{"type":"FLYING"}`)
		for accept, want := range map[string]mesos.Encoding{"": mesos.JSON, "*/*": mesos.JSON, "application/x-protobuf": mesos.Protobuf} {
			s := l.try(lenient, "Accept: "+accept).subscribed()
			if got := s.header.Get("Content-Type"); got != want.MediaType() || s.header.Get("Content-Length") != "" || s.header.Get("Mesos-Stream-Id") == "" {
				t.Errorf("Accept %q: headers %v", accept, s.header)
			}
			events := s.take()
			if len(s.offers) != 1 || events[len(events)-1].GetType() != pb.Event_HEARTBEAT {
				t.Errorf("got %v, want an offer, and a heartbeat at the end", events)
			}
			if pass(time.Minute); len(s.take(pb.Event_HEARTBEAT)) != 4 {
				t.Error("a minute has not had four heartbeats")
			}
			s.call("TEARDOWN", "")
		}
	})
}

// Scenario 16.
func TestASubscriptionThatIsWrongGetsOneError(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		const many = `"capabilities":[{"type":"MULTI_ROLE"}],`
		cluster, _ := l.View().Cluster()
		with := func(more string) string { return strings.TrimSuffix(subscribeCall("", ""), "}}") + "," + more + "}}" }
		constraint := func(text string) string {
			return with(`"offer_constraints":{"role_constraints":{"*":{"groups":[{"attribute_constraints":[` + text + `]}]}}}`)
		}
		for body, says := range map[string]string{
			subscribeCall("", `"roles":["a"]`):                                                            "MULTI_ROLE",
			subscribeCall("", many+`"roles":["a","a"]`):                                                   "twice",
			subscribeCall("", `"role":"a//b"`):                                                            "a//b",
			subscribeCall("", `"role":"prod"`):                                                            "/frameworks/prod",
			subscribeCall("", `"failover_timeout":1e300`):                                                 "failover_timeout",
			subscribeCall("a/b", ""):                                                                      "slashes",
			subscribeCall(dcos.FrameworkID(cluster.ID), ""):                                               "own apps",
			with(`"suppressed_roles":["dev"]`):                                                            "suppressed_roles",
			constraint(`{"selector":{},"predicate":{"exists":{}}}`):                                       "attribute_name",
			constraint(`{"selector":{"attribute_name":"a"},"predicate":{}}`):                              "predicate",
			constraint(`{"selector":{"attribute_name":"a"},"predicate":{"text_matches":{"regex":"(a"}}}`): "constraint",
		} {
			s := l.try(body, "User: ann")
			if s.status != http.StatusOK || len(s.chunks) != 1 {
				t.Errorf("%s: status %d, chunks %q", body, s.status, s.chunks)
			}
			s.endsWith(says)
		}
		if got := l.snapshot().Sessions; len(got) > 0 {
			t.Errorf("got %v, want no framework", got)
		}
	})
}

// standby is a master that passes requests on, in pieces that ignore the ends of records.
type standby struct{ to http.Handler }

// Leads implements api.Leader.
func (standby) Leads() bool { return false }

// Forward implements api.Leader.
func (s standby) Forward(w http.ResponseWriter, r *http.Request) error {
	if s.to == nil {
		return dcos.NotLeader{}
	}
	s.to.ServeHTTP(shredder{w}, r.WithContext(api.WithForwarded(r.Context())))
	return nil
}

type shredder struct{ http.ResponseWriter }

// Write flushes after every seven bytes.
func (s shredder) Write(p []byte) (int, error) {
	for at := 0; at < len(p); at += 7 {
		if _, err := s.ResponseWriter.Write(p[at:min(len(p), at+7)]); err != nil {
			return at, err
		}
		s.Flush()
	}
	return len(p), nil
}

// Flush implements http.Flusher.
func (s shredder) Flush() { _ = http.NewResponseController(s.ResponseWriter).Flush() }

func (l *leader) standby(to http.Handler) http.Handler {
	table, err := api.NewTable(l.routes())
	if err != nil {
		l.t.Fatal(err)
	}
	return api.New(api.Config{Table: table, Auth: l, Leader: standby{to}, Log: apitest.Quiet()})
}

// Scenario 12.
func TestAStandbyPassesOnWholeRecordsAndItsFailureEndsNoFramework(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		if w := apitest.Do(l.standby(nil), http.MethodPost, path, subscribeCall("", ""), "Content-Type: application/json"); w.Code != 503 {
			t.Errorf("without a leader: %d %s", w.Code, w.Body)
		}
		s := l.open(l.standby(l.handler), subscribeCall("", ""))
		settle()
		if s.subscribed().offer(); !regexp.MustCompile(`^[0-9a-f-]{36}-0000$`).MatchString(string(s.id)) {
			t.Errorf("the id is %s", s.id)
		}
		s.hangUp()
		if pass(50 * time.Second); l.removed(s) {
			t.Error("the framework had no time to find another master")
		}
		if pass(10 * time.Second); !l.removed(s) {
			t.Error("the framework is still there")
		}
	})
}

func FuzzCalls(f *testing.F) {
	for _, seed := range []string{
		`"type":"ACCEPT","accept":` + acceptCall("OFFER", launchOf(command, "a", "a")),
		`"type":"ACCEPT","accept":` + acceptCall("OFFER", launchOf(executor, "a")),
		`"type":"KILL","kill":{"task_id":{"value":""},"kill_policy":{"grace_period":{"nanoseconds":-1}}}`,
		`"type":"RECONCILE_OPERATIONS","reconcile_operations":{"operations":[{"operation_id":{"value":""}}]}`,
		`"type":"MESSAGE","message":{"agent_id":{"value":"n1"},"executor_id":{"value":"e"},"data":""}`,
		`"type":"UPDATE_FRAMEWORK","update_framework":{"framework_info":{"id":{"value":"f"},"user":"test","name":"","role":"x"}}`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, fields string) {
		withLeader(t, func(t *testing.T, l *leader) {
			s := l.subscribe("f", "")
			body := fmt.Sprintf(`{"framework_id":{"value":"f"},%s}`, strings.ReplaceAll(fields, "OFFER", s.offer()))
			w := apitest.Do(l.handler, http.MethodPost, path, body, "Content-Type: application/json", "Mesos-Stream-Id: "+s.header.Get("Mesos-Stream-Id"))
			if settle(); w.Code == http.StatusInternalServerError {
				t.Errorf("%s: %s", body, w.Body)
			}
			s.take() // every event has its required fields
		})
	})
}
