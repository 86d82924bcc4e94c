// Command mesosgo runs a number of short tasks with Debian's mesos-go, and prints how each has
// ended. It is built in GOPATH mode.
//
// Usage: mesosgo COUNT URL...
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli/httpsched"
	"github.com/mesos/mesos-go/api/v1/lib/resources"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler/calls"
)

const perAgent = 5

type framework struct {
	id              string
	caller          calls.Caller
	count, launched int
	running         map[string]string // the agent of each task that has not ended
}

func main() {
	count, err := strconv.Atoi(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	f, masters := &framework{count: count, running: map[string]string{}}, os.Args[2:]
	for try := 0; try < 100; try++ {
		endpoint := httpcli.Endpoint(masters[try%len(masters)] + "/api/v1/scheduler")
		f.caller = httpsched.NewCaller(httpcli.New(endpoint, httpcli.Do(httpcli.With(httpcli.Timeout(5*time.Second)))))
		if err = f.run(); err == nil {
			return
		}
		log.Print(err)
		<-time.After(time.Second)
	}
	os.Exit(1)
}

// run subscribes, and handles events until every task has ended.
func (f *framework) run() error {
	timeout := 600.0
	subscribe := calls.Subscribe(&mesos.FrameworkInfo{
		User: "root", Name: "mesos-go", FailoverTimeout: &timeout,
		Capabilities: []mesos.FrameworkInfo_Capability{{Type: mesos.FrameworkInfo_Capability_PARTITION_AWARE}},
	})
	stream, err := f.caller.Call(context.Background(), subscribe.With(calls.SubscribeTo(f.id)))
	if err != nil {
		return err
	}
	defer stream.Close()
	for f.launched < f.count || len(f.running) > 0 {
		var e scheduler.Event
		if err := stream.Decode(&e); err != nil {
			return err
		}
		if err := f.handle(&e); err != nil {
			return err
		}
	}
	return f.call(&scheduler.Call{Type: scheduler.Call_TEARDOWN})
}

func (f *framework) call(c *scheduler.Call) error {
	return calls.CallNoData(context.Background(), f.caller, c.With(calls.Framework(f.id)))
}

func (f *framework) handle(e *scheduler.Event) error {
	switch e.Type {
	case scheduler.Event_SUBSCRIBED:
		f.id = e.Subscribed.FrameworkID.Value
		fmt.Println("SUBSCRIBED", f.id)
		return f.call(calls.Reconcile(calls.ReconcileTasks(f.running)))
	case scheduler.Event_OFFERS:
		for _, o := range e.Offers.Offers {
			if err := f.offer(o); err != nil {
				return err
			}
		}
	case scheduler.Event_UPDATE:
		return f.update(e.Update.Status)
	case scheduler.Event_ERROR:
		log.Fatal(e.Error.Message)
	}
	return nil
}

func (f *framework) offer(o mesos.Offer) error {
	need := mesos.Resources{resources.NewCPUs(0.1).Resource, resources.NewMemory(32).Resource}
	left, there := mesos.Resources(o.Resources), 0
	for _, agent := range f.running {
		if agent == o.AgentID.Value {
			there++
		}
	}
	var tasks []mesos.TaskInfo
	for ; there < perAgent && f.launched < f.count && resources.ContainsAll(left, need); there++ {
		f.launched++
		name, command := fmt.Sprint("task-", f.launched), "sleep 2"
		f.running[name], left = o.AgentID.Value, left.Minus(need...)
		tasks = append(tasks, mesos.TaskInfo{
			Name: name, TaskID: mesos.TaskID{Value: name}, AgentID: o.AgentID, Resources: need,
			Command: &mesos.CommandInfo{Value: &command},
		})
	}
	return f.call(calls.Accept(calls.OfferOperations{calls.OpLaunch(tasks...)}.WithOffers(o.ID)))
}

func (f *framework) update(s mesos.TaskStatus) error {
	name := s.TaskID.Value
	switch s.GetState() {
	case mesos.TASK_STAGING, mesos.TASK_STARTING, mesos.TASK_RUNNING:
	case mesos.TASK_UNREACHABLE:
		fmt.Println("UNREACHABLE", name)
		if err := f.call(calls.Kill(name, s.AgentID.Value)); err != nil {
			return err
		}
	default:
		if _, ok := f.running[name]; ok {
			delete(f.running, name)
			fmt.Println("END", name, s.GetState())
		}
	}
	if len(s.UUID) == 0 {
		return nil
	}
	return f.call(calls.Acknowledge(s.AgentID.Value, name, s.UUID))
}
