package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

const (
	schedulerPath   = "/api/v1/scheduler"
	protobufHeaders = "Content-Type: application/x-protobuf\r\nAccept: application/x-protobuf\r\n"
	maxEvent        = 64 << 20
)

// mesosClient is a framework that speaks protobuf with the scheduler API. It acknowledges
// every update.
type mesosClient struct {
	id      *mesospb.FrameworkID
	headers string
	// offer and update are called for each of them, by one goroutine.
	offer  func(*mesospb.Offer)
	update func(*mesospb.TaskStatus)

	calls      chan *schedulerpb.Call
	unanswered atomic.Int64
	tasks      int // that it has launched

	ctx     context.Context // ends with the first error, which is its cause
	fail    context.CancelCauseFunc
	workers sync.WaitGroup
}

// newMesosClient returns a client that may have so many calls waiting to be sent.
func newMesosClient(ctx context.Context, backlog int) *mesosClient {
	c := &mesosClient{calls: make(chan *schedulerpb.Call, backlog), offer: func(*mesospb.Offer) {}, update: func(*mesospb.TaskStatus) {}}
	c.ctx, c.fail = context.WithCancelCause(ctx)
	return c
}

// subscribe connects the client, with api.conns connections for its calls. The caller must
// close it, even after an error.
func (c *mesosClient) subscribe(api loadClient, info *mesospb.FrameworkInfo) error {
	stream, err := api.dial(c.ctx)
	if err != nil {
		return err
	}
	call := &schedulerpb.Call{Type: new(schedulerpb.Call_SUBSCRIBE), Subscribe: &schedulerpb.Call_Subscribe{FrameworkInfo: info}}
	res, err := stream.send(requestOf(call), protobufHeaders) //nolint:bodyclose // it ends with the connection
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(res.Body, 200)) // the status says enough
		return fmt.Errorf("subscribe: %s: %s", res.Status, text)
	}
	records := mesos.NewRecords(res.Body, maxEvent)
	first, err := nextEvent(records)
	if err != nil {
		return err
	}
	if c.id = first.GetSubscribed().GetFrameworkId(); c.id == nil {
		return fmt.Errorf("subscribe: the first event is %v", first)
	}
	c.headers = protobufHeaders + "Mesos-Stream-Id: " + res.Header.Get("Mesos-Stream-Id") + "\r\n"
	for range api.conns {
		c.workers.Go(func() { c.fail(c.sendCalls(api)) })
	}
	c.workers.Go(func() { c.fail(c.readEvents(records)) })
	return nil
}

// close hangs up.
func (c *mesosClient) close() {
	c.fail(nil)
	c.workers.Wait()
}

func requestOf(call *schedulerpb.Call) request {
	return request{http.MethodPost, schedulerPath, string(mesos.Protobuf.Marshal(call))}
}

func nextEvent(records *mesos.Records) (*schedulerpb.Event, error) {
	e := &schedulerpb.Event{}
	record, err := records.Next()
	if err == nil {
		err = mesos.Protobuf.Unmarshal(record, e)
	}
	if err != nil {
		return nil, fmt.Errorf("read the events of a framework: %w", err)
	}
	return e, nil
}

func (c *mesosClient) readEvents(records *mesos.Records) error {
	for {
		e, err := nextEvent(records)
		if err != nil {
			return err
		}
		for _, o := range e.GetOffers().GetOffers() {
			c.offer(o)
		}
		if s := e.GetUpdate().GetStatus(); s != nil {
			if len(s.GetUuid()) > 0 {
				c.call(schedulerpb.Call_ACKNOWLEDGE, &schedulerpb.Call{
					Acknowledge: &schedulerpb.Call_Acknowledge{AgentId: s.GetAgentId(), TaskId: s.GetTaskId(), Uuid: s.GetUuid()},
				})
			}
			c.update(s)
		}
		if e.GetError() != nil {
			return errors.New("a framework was told: " + e.GetError().GetMessage())
		}
	}
}

func (c *mesosClient) sendCalls(api loadClient) error {
	conn, err := api.dial(c.ctx)
	if err != nil {
		return err
	}
	defer conn.close()
	for {
		select {
		case <-c.ctx.Done():
			return nil
		case call := <-c.calls:
			status, body, err := conn.do(requestOf(call), c.headers)
			if err != nil {
				return err
			}
			if status != http.StatusAccepted {
				return fmt.Errorf("call %s: %d %.200s", call.GetType(), status, body)
			}
			c.unanswered.Add(-1)
		}
	}
}

// call has a call sent.
func (c *mesosClient) call(kind schedulerpb.Call_Type, call *schedulerpb.Call) {
	call.Type, call.FrameworkId = &kind, c.id
	c.unanswered.Add(1)
	select {
	case c.calls <- call:
	case <-c.ctx.Done():
	}
}

// decline declines an offer for some seconds, or with the default filter if that is nil.
func (c *mesosClient) decline(o *mesospb.Offer, seconds *float64) {
	c.call(schedulerpb.Call_DECLINE, &schedulerpb.Call{
		Decline: &schedulerpb.Call_Decline{OfferIds: []*mesospb.OfferID{o.GetId()}, Filters: &mesospb.Filters{RefuseSeconds: seconds}},
	})
}

// launch accepts an offer for up to n tasks with a tenth of a core, like those of load.
func (c *mesosClient) launch(o *mesospb.Offer, n int, refuseSeconds *float64) {
	scalar := func(name string, v float64) *mesospb.Resource {
		return &mesospb.Resource{Name: &name, Type: new(mesospb.Value_SCALAR), Scalar: &mesospb.Value_Scalar{Value: &v}}
	}
	resources := []*mesospb.Resource{scalar("cpus", 0.1), scalar("mem", 64)}
	offered := map[string]float64{}
	for _, r := range o.GetResources() {
		offered[r.GetName()] += r.GetScalar().GetValue()
	}
	for _, r := range resources {
		n = min(n, int(offered[r.GetName()]/r.GetScalar().GetValue()))
	}
	tasks := make([]*mesospb.TaskInfo, n)
	for i := range tasks {
		c.tasks++
		tasks[i] = &mesospb.TaskInfo{
			Name: new("serve"), TaskId: &mesospb.TaskID{Value: new(fmt.Sprint("task-", c.tasks))}, AgentId: o.GetAgentId(),
			Resources: resources, Command: &mesospb.CommandInfo{Value: new("exec serve")},
		}
	}
	c.call(schedulerpb.Call_ACCEPT, &schedulerpb.Call{Accept: &schedulerpb.Call_Accept{
		OfferIds: []*mesospb.OfferID{o.GetId()}, Filters: &mesospb.Filters{RefuseSeconds: refuseSeconds},
		Operations: []*mesospb.Offer_Operation{{Type: new(mesospb.Offer_Operation_LAUNCH), Launch: &mesospb.Offer_Operation_Launch{TaskInfos: tasks}}},
	}})
}
