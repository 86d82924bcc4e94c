// Command executor is an executor on mesos-go, which speaks protobuf. A task finishes when its
// TASK_RUNNING is acknowledged.
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"log"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"
	"github.com/mesos/mesos-go/api/v1/lib/executor/calls"
	"github.com/mesos/mesos-go/api/v1/lib/executor/config"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli/httpexec"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx := context.Background()
	c, err := config.FromEnv()
	check(err)
	client := httpcli.New(httpcli.Endpoint("http://" + c.AgentEndpoint + "/api/v1/executor"))
	agent := calls.SenderWith(httpexec.NewSender(client.Send), calls.Framework(c.FrameworkID), calls.Executor(c.ExecutorID))
	stream, err := agent.Send(ctx, calls.NonStreaming(calls.Subscribe(nil, nil)))
	check(err)
	update := func(task mesos.TaskID, state mesos.TaskState) mesos.TaskStatus {
		s := mesos.TaskStatus{TaskID: task, State: &state, Source: mesos.SOURCE_EXECUTOR.Enum(), UUID: make([]byte, 16)}
		_, err := rand.Read(s.UUID)
		check(err)
		check(calls.SendNoData(ctx, agent, calls.NonStreaming(calls.Update(s))))
		return s
	}
	running := map[mesos.TaskID]mesos.TaskStatus{}
	for {
		var e executor.Event
		check(stream.Decode(&e))
		switch e.Type {
		case executor.Event_SUBSCRIBED:
		case executor.Event_LAUNCH:
			t := e.Launch.Task
			running[t.TaskID] = update(t.TaskID, mesos.TASK_RUNNING)
		case executor.Event_ACKNOWLEDGED:
			if s := running[e.Acknowledged.TaskID]; bytes.Equal(s.UUID, e.Acknowledged.UUID) {
				update(s.TaskID, mesos.TASK_FINISHED)
			}
		case executor.Event_SHUTDOWN:
			return
		default:
			log.Fatalf("unexpected event %v", e.Type)
		}
	}
}
