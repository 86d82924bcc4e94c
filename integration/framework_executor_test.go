package integration

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// With this variable the test binary is a custom executor.
const executorVariable = "DCOS_TEST_EXECUTOR"

func init() {
	if os.Getenv(executorVariable) != "" {
		runTestExecutor()
		os.Exit(0)
	}
}

// testExecutor reports each task as running, with its environment as the message. A task
// finishes when a message names it. Other messages are sent back. It exits on any surprise.
type testExecutor struct{ seen map[string]bool }

func runTestExecutor() {
	x := testExecutor{seen: map[string]bool{}}
	for range 3000 {
		if answer, err := x.post("SUBSCRIBE", mesosObject{}); err == nil {
			x.follow(bufio.NewReader(answer.Body))
		}
		if os.Getenv("MESOS_CHECKPOINT") == "" {
			return
		}
		<-time.After(100 * time.Millisecond)
	}
}

func (x testExecutor) post(kind string, body mesosObject) (*http.Response, error) {
	text, _ := json.Marshal(mesosObject{ // of plain values
		"type": kind, strings.ToLower(kind): body,
		"framework_id": mesosID{os.Getenv("MESOS_FRAMEWORK_ID")}, "executor_id": mesosID{os.Getenv("MESOS_EXECUTOR_ID")},
	})
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	return client.Post("http://"+os.Getenv("MESOS_AGENT_ENDPOINT")+"/api/v1/executor", "application/json", bytes.NewReader(text))
}

func (x testExecutor) update(task, state, message string) {
	uuid := make([]byte, 16)
	_, _ = rand.Read(uuid) // never fails
	status := mesosObject{"task_id": mesosID{task}, "state": state, "source": "SOURCE_EXECUTOR", "uuid": uuid, "message": message}
	if answer, err := x.post("UPDATE", mesosObject{"status": status}); err != nil || answer.StatusCode != http.StatusAccepted {
		panic(fmt.Sprint(answer, err))
	}
}

func (x testExecutor) follow(in *bufio.Reader) {
	type task struct {
		ID   mesosID `json:"task_id"`
		Data []byte
	}
	for {
		var e struct {
			Type          string
			Launch        struct{ Task task }
			Kill, Message task
		}
		line, _ := in.ReadString('\n') // an error leaves no number
		size, err := strconv.ParseInt(strings.TrimSpace(line), 10, 64)
		if err != nil || json.NewDecoder(io.LimitReader(in, size)).Decode(&e) != nil {
			return
		}
		fmt.Fprintln(os.Stdout, e.Type)
		switch id, text := e.Launch.Task.ID.Value, string(e.Message.Data); {
		case e.Type == "LAUNCH" && x.seen[id]:
			panic("got task " + id + " twice")
		case e.Type == "LAUNCH":
			x.seen[id] = true
			x.update(id, "TASK_RUNNING", fmt.Sprintf("DATA=%s\nMEMORY=%s\n%s\n", e.Launch.Task.Data, executorMemory(), strings.Join(os.Environ(), "\n")))
		case e.Type == "KILL":
			x.update(e.Kill.ID.Value, "TASK_KILLED", "as asked")
		case e.Type == "MESSAGE" && x.seen[text]:
			x.update(text, "TASK_FINISHED", "")
		case e.Type == "MESSAGE":
			_, _ = x.post("MESSAGE", mesosObject{"data": e.Message.Data}) // the test misses it otherwise
		case e.Type == "SHUTDOWN":
			os.Exit(0)
		}
	}
}

// executorMemory returns the limit of this task, in either version of control groups.
func executorMemory() []byte {
	old, _ := os.ReadFile("/sys/fs/cgroup/memory/memory.limit_in_bytes") // one of both exists
	current, _ := os.ReadFile("/sys/fs/cgroup/memory.max")
	return append(old, current...)
}

// executorTask returns a task for the testExecutor with an id, whose program is binary.
func (o mesosOffer) executorTask(id, executor, binary string) mesosObject {
	task := o.task(id, "")
	delete(task, "command")
	task["data"] = []byte("of " + id)
	task["executor"] = mesosObject{
		"executor_id": mesosID{executor}, "resources": []mesosObject{mesosScalar("cpus", 0.3), mesosScalar("mem", 128)},
		"command": mesosObject{"value": binary, "environment": mesosObject{"variables": []mesosObject{{"name": executorVariable, "value": "1"}}}},
	}
	return task
}

// variable returns a variable from the message of a testExecutor's TASK_RUNNING.
func (u mesosStatus) variable(name string) string {
	_, rest, _ := strings.Cut("\n"+u.Message, "\n"+name+"=")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

// tell sends a message to the executor that made an update.
func (s *mesosScheduler) tell(to mesosStatus, text string) {
	s.t.Helper()
	s.call("MESSAGE", mesosObject{"agent_id": to.Agent, "executor_id": to.Executor, "data": []byte(text)})
}

// Scenario 67.
func TestFrameworkRunsTasksInItsOwnExecutor(t *testing.T) {
	parallel(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	d := startDev(t)
	s := d.mesos(t).subscribe(t, nil)
	o := s.offer()
	s.launch(o, o.executorTask("a", "e", self), o.executorTask("b", "e", self))
	a := s.reaches("a", "TASK_RUNNING")
	for name, want := range map[string]string{
		"DATA": "of a", "MESOS_FRAMEWORK_ID": s.id, "MESOS_EXECUTOR_ID": "e", "MESOS_SLAVE_ID": o.Agent.Value, "MESOS_CHECKPOINT": "",
		"MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD": "5secs", "MESOS_DIRECTORY": a.variable("MESOS_SANDBOX"),
	} {
		if got := a.variable(name); got != want || a.Source != "SOURCE_EXECUTOR" {
			t.Errorf("%s is %q, want %q, in %+v", name, got, want, a)
		}
	}

	o = s.offer()
	endpoint := a.variable("MESOS_AGENT_ENDPOINT")
	neighbour := fmt.Sprintf("bash -c 'exec 3<>/dev/tcp/%s && head -1 <&3' | grep 403", strings.Replace(endpoint, ":", "/", 1))
	s.launch(o, o.executorTask("c", "e", self), o.task("neighbour", neighbour))
	s.reaches("neighbour", "TASK_FINISHED")
	if c := s.reaches("c", "TASK_RUNNING"); c.variable("MESOS_AGENT_ENDPOINT") != endpoint || c.variable("MEMORY") != strconv.Itoa((128+3*32)<<20) {
		t.Errorf("a later task does not find the executor at %s with the memory of three tasks: %s", endpoint, c.Message)
	}

	s.tell(a, "ping")
	s.next("MESSAGE", func(e mesosEvent) bool { return strings.Contains(e.Raw, `"cGluZw=="`) })
	s.tell(a, "a")
	s.reaches("a", "TASK_FINISHED")
	s.call("KILL", mesosObject{"task_id": mesosID{"b"}})
	if u := s.reaches("b", "TASK_KILLED"); u.Message != "as asked" {
		t.Errorf("the kill did not reach the executor: %+v", u)
	}
	s.call("SHUTDOWN", mesosObject{"executor_id": a.Executor, "agent_id": a.Agent})
	if u := s.update("c"); u.Reason != "REASON_EXECUTOR_TERMINATED" {
		t.Errorf("the task that was left: %+v", u)
	}
	s.next("FAILURE", func(e mesosEvent) bool { return strings.Contains(e.Raw, `"status":0`) })
}
