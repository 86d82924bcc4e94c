package integration

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// mesosObject is a JSON object of Mesos' API.
type mesosObject = map[string]any

// mesosID is any of Mesos' ids.
type mesosID struct {
	Value string `json:"value"`
}

type mesosOffer struct {
	ID        mesosID       `json:"id"`
	Agent     mesosID       `json:"agent_id"`
	Hostname  string        `json:"hostname"`
	Resources []mesosObject `json:"resources"`
}

type mesosStatus struct {
	Task     mesosID `json:"task_id"`
	Agent    mesosID `json:"agent_id"`
	Executor mesosID `json:"executor_id"`
	State    string  `json:"state"`
	Source   string  `json:"source"`
	Reason   string  `json:"reason"`
	Message  string  `json:"message"`
	UUID     []byte  `json:"uuid"`
}

// mesosEvent is an event of the scheduler API. Raw has the fields that are left out here.
type mesosEvent struct {
	Type       string `json:"type"`
	Subscribed struct {
		Framework mesosID `json:"framework_id"`
	} `json:"subscribed"`
	Offers struct {
		Offers []mesosOffer `json:"offers"`
	} `json:"offers"`
	Rescind struct {
		Offer mesosID `json:"offer_id"`
	} `json:"rescind"`
	Update struct {
		Status mesosStatus `json:"status"`
	} `json:"update"`
	Raw string `json:"-"`
}

// mesosMaster is where a scheduler connects.
type mesosMaster struct {
	url   string // the root of Mesos' paths
	token string // "" sends no login
	http  *http.Client
}

// mesos returns the way to Mesos' API on the cluster's API port, as the first admin.
func (d *dev) mesos(t *testing.T) mesosMaster {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(d.home(), ".dcos", "clusters", "*", "dcos.toml")) // startDev has found one
	b, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	token := regexp.MustCompile(`dcos_acs_token\s*=\s*["']([^"']+)`).FindSubmatch(b)[1]
	web := &http.Client{Transport: &http.Transport{DialContext: dialer.DialContext}}
	t.Cleanup(web.CloseIdleConnections)
	return mesosMaster{d.url + "/mesos", string(token), web}
}

// mesosScheduler is a small scheduler that speaks JSON. It keeps every event until a test takes
// it, and does nothing by itself.
type mesosScheduler struct {
	mesosMaster
	t      *testing.T
	id     string
	stream string
	hangUp func() // closes the stream, as a crash would

	seen []string // uuids of the updates that sees has acknowledged

	mu     sync.Mutex
	events []mesosEvent // guarded by mu; without heartbeats and rescinded offers, one offer each
	ended  error        // guarded by mu; why the stream has ended
}

// subscribe subscribes a framework whose FrameworkInfo has these fields, besides a name and a user.
func (m mesosMaster) subscribe(t *testing.T, fields mesosObject) *mesosScheduler {
	t.Helper()
	info := mesosObject{"name": "test", "user": "root"}
	maps.Copy(info, fields)
	ctx, cancel := context.WithCancel(t.Context())
	s := &mesosScheduler{mesosMaster: m, t: t, hangUp: cancel}
	answer := s.post(ctx, mesosObject{"type": "SUBSCRIBE", "framework_id": info["id"], "subscribe": mesosObject{"framework_info": info}})
	if answer.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(answer.Body)
		t.Fatalf("SUBSCRIBE: status %d: %s", answer.StatusCode, text)
	}
	s.stream = answer.Header.Get("Mesos-Stream-Id")
	var reading sync.WaitGroup
	reading.Go(func() { s.read(answer.Body) })
	t.Cleanup(reading.Wait) // the test's context has ended by then
	s.id = s.next("SUBSCRIBED", nil).Subscribed.Framework.Value
	return s
}

func (s *mesosScheduler) post(ctx context.Context, call mesosObject) *http.Response {
	s.t.Helper()
	body, err := json.Marshal(call)
	if err != nil {
		s.t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url+"/api/v1/scheduler", bytes.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	if s.token != "" {
		req.Header.Set("Authorization", "token="+s.token)
	}
	if s.stream != "" {
		req.Header.Set("Mesos-Stream-Id", s.stream)
	}
	answer, err := s.http.Do(req)
	if err != nil {
		s.t.Fatalf("%s: %v", call["type"], err)
	}
	return answer
}

func (s *mesosScheduler) read(body io.ReadCloser) {
	defer body.Close()
	for in := bufio.NewReader(body); ; {
		e, err := readMesosEvent(in)
		s.mu.Lock()
		s.ended = err
		switch e.Type {
		case "", "HEARTBEAT":
		case "OFFERS":
			for one := range slices.Chunk(e.Offers.Offers, 1) {
				e.Offers.Offers = one
				s.events = append(s.events, e)
			}
		case "RESCIND":
			s.events = append(slices.DeleteFunc(s.events, func(o mesosEvent) bool {
				return o.Type == "OFFERS" && o.Offers.Offers[0].ID == e.Rescind.Offer
			}), e)
		default:
			s.events = append(s.events, e)
		}
		s.mu.Unlock()
		if err != nil {
			return
		}
	}
}

func readMesosEvent(in *bufio.Reader) (e mesosEvent, err error) {
	line, err := in.ReadString('\n')
	if err != nil {
		return e, err
	}
	size, err := strconv.Atoi(strings.TrimSuffix(line, "\n"))
	if err != nil {
		return e, err
	}
	record := make([]byte, size)
	if _, err := io.ReadFull(in, record); err != nil {
		return e, err
	}
	e.Raw = string(record)
	err = json.Unmarshal(record, &e)
	return e, err
}

// next takes the oldest event of a type for which matches, unless it is nil, reports true. It
// waits a minute for one.
func (s *mesosScheduler) next(kind string, matches func(mesosEvent) bool) (found mesosEvent) {
	s.t.Helper()
	var ended error
	err := until(s.t.Context(), time.Minute, func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		i := slices.IndexFunc(s.events, func(e mesosEvent) bool { return e.Type == kind && (matches == nil || matches(e)) })
		if i >= 0 {
			found = s.events[i]
			s.events = slices.Delete(s.events, i, i+1)
			return nil
		}
		err := errors.New("there are other events")
		for _, e := range s.events[max(0, len(s.events)-10):] {
			err = fmt.Errorf("%w\n%.600s", err, e.Raw)
		}
		if s.ended != nil {
			ended = fmt.Errorf("the stream has ended (%w); %w", s.ended, err)
			return nil
		}
		return err
	})
	if err := errors.Join(err, ended); err != nil {
		s.t.Fatalf("wait for %s: %v", kind, err)
	}
	return found
}

// try makes a call with a body, which may be nil, and returns the answer.
func (s *mesosScheduler) try(kind string, body mesosObject) (status int, text string) {
	s.t.Helper()
	answer := s.post(s.t.Context(), mesosObject{"type": kind, "framework_id": mesosID{s.id}, strings.ToLower(kind): body})
	defer answer.Body.Close()
	b, _ := io.ReadAll(answer.Body) // only explains the status
	return answer.StatusCode, string(b)
}

// call makes a call that must succeed.
func (s *mesosScheduler) call(kind string, body mesosObject) {
	s.t.Helper()
	if status, text := s.try(kind, body); status/100 != 2 {
		s.t.Fatalf("%s: status %d: %s", kind, status, text)
	}
}

// offer takes the oldest offer that has not been rescinded.
func (s *mesosScheduler) offer() mesosOffer {
	s.t.Helper()
	return s.next("OFFERS", nil).Offers.Offers[0]
}

// accept accepts an offer. What is left of it may be offered again at once.
func (s *mesosScheduler) accept(o mesosOffer, operations ...mesosObject) {
	s.t.Helper()
	s.call("ACCEPT", mesosObject{"offer_ids": []mesosID{o.ID}, "operations": operations, "filters": mesosObject{"refuse_seconds": 0}})
}

// launch accepts an offer with tasks.
func (s *mesosScheduler) launch(o mesosOffer, tasks ...mesosObject) {
	s.t.Helper()
	s.accept(o, mesosObject{"type": "LAUNCH", "launch": mesosObject{"task_infos": tasks}})
}

// task returns a small TaskInfo that runs a shell command on the offer's agent.
func (o mesosOffer) task(id, command string) mesosObject {
	return mesosObject{
		"name": id, "task_id": mesosID{id}, "agent_id": o.Agent, "command": mesosObject{"value": command},
		"resources": []mesosObject{mesosScalar("cpus", 0.05), mesosScalar("mem", 32)},
	}
}

func mesosScalar(name string, amount float64) mesosObject {
	return mesosObject{"name": name, "type": "SCALAR", "scalar": mesosObject{"value": amount}}
}

// update takes the next update of a task, and acknowledges it if it asks for that.
func (s *mesosScheduler) update(task string) mesosStatus {
	s.t.Helper()
	u := s.next("UPDATE", func(e mesosEvent) bool { return e.Update.Status.Task.Value == task }).Update.Status
	if u.UUID != nil {
		s.call("ACKNOWLEDGE", mesosObject{"agent_id": u.Agent, "task_id": u.Task, "uuid": u.UUID})
	}
	return u
}

// reaches takes the updates of a task up to one with a state. It fails if the task ends otherwise.
func (s *mesosScheduler) reaches(task, state string) mesosStatus {
	s.t.Helper()
	for {
		u := s.update(task)
		if u.State == state {
			return u
		}
		if !slices.Contains([]string{"TASK_STAGING", "TASK_STARTING", "TASK_RUNNING", "TASK_KILLING", "TASK_UNREACHABLE"}, u.State) {
			s.t.Fatalf("task %s: got %+v, want %s", task, u, state)
		}
	}
}
