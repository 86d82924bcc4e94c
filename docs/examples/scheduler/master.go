package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
)

// The parts of Mesos' messages that this scheduler reads. What it sends is an object.
type (
	object = map[string]any

	id struct {
		Value string `json:"value"`
	}
	event struct {
		Type       string
		Subscribed struct {
			FrameworkID id `json:"framework_id"`
		}
		Offers struct{ Offers []offer }
		Update struct{ Status status }
		Error  struct{ Message string }
	}
	offer struct {
		ID        id
		AgentID   id `json:"agent_id"`
		Resources []struct {
			Name, Role string
			Scalar     struct{ Value float64 }
		}
	}
	status struct {
		TaskID         id `json:"task_id"`
		AgentID        id `json:"agent_id"`
		State, Message string
		UUID           []byte // set if the status must be acknowledged
	}
)

// amount returns how much of a resource is offered, without what is reserved.
func (o offer) amount(name string) (sum float64) {
	for _, r := range o.Resources {
		if r.Name == name && (r.Role == "" || r.Role == "*") {
			sum += r.Scalar.Value
		}
	}
	return sum
}

func scalar(name string, value float64) object {
	return object{"name": name, "type": "SCALAR", "scalar": object{"value": value}}
}

// master speaks the scheduler API.
type master struct {
	url       string
	framework string // "" until the first subscription
	stream    string // identifies the current subscription
	hangUp    func() // ends it
}

// silence is how long a master may say nothing. It sends a heartbeat every 15 seconds.
const silence = 45 * time.Second

// subscribe returns the events of a new subscription. The channel is closed when the connection breaks.
func (m *master) subscribe(info object) (<-chan event, error) {
	if m.framework != "" {
		info["id"] = id{m.framework}
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.stream, m.hangUp = "", cancel
	watchdog := time.AfterFunc(silence, cancel)
	answer, err := m.post(ctx, "SUBSCRIBE", object{"framework_info": info}) //nolint:bodyclose // the reader below closes it
	if err != nil {
		return nil, err
	}
	m.stream = answer.Header.Get("Mesos-Stream-Id")
	events := make(chan event)
	go func() {
		defer close(events)
		defer answer.Body.Close()
		for records := bufio.NewReader(answer.Body); ; watchdog.Reset(silence) {
			var size int64 // each record follows a line with its size
			var e event
			if _, err := fmt.Fscanf(records, "%d\n", &size); err != nil {
				return
			}
			if record, err := io.ReadAll(io.LimitReader(records, size)); err != nil || json.Unmarshal(record, &e) != nil {
				return
			}
			events <- e
		}
	}()
	return events, nil
}

// call sends a call. Its outcome arrives as events.
func (m *master) call(kind string, body object) error {
	ctx, cancel := context.WithTimeout(context.Background(), silence)
	defer cancel()
	answer, err := m.post(ctx, kind, body)
	if err != nil {
		return err
	}
	return answer.Body.Close()
}

func (m *master) post(ctx context.Context, kind string, body object) (*http.Response, error) {
	call := object{"type": kind, strings.ToLower(kind): body}
	if m.framework != "" {
		call["framework_id"] = id{m.framework}
	}
	text, err := json.Marshal(call)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, m.url+"/api/v1/scheduler", bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	if m.stream != "" {
		request.Header.Set("Mesos-Stream-Id", m.stream)
	}
	if user := os.Getenv("MESOS_USER"); user != "" {
		request.SetBasicAuth(user, os.Getenv("MESOS_PASSWORD"))
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil || answer.StatusCode < http.StatusMultipleChoices {
		return answer, err
	}
	defer answer.Body.Close()
	why, _ := io.ReadAll(io.LimitReader(answer.Body, 1000)) // the status says enough without it
	return nil, fmt.Errorf("%s: %s: %s", kind, answer.Status, bytes.TrimSpace(why))
}
