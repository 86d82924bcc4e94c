package mesos

import (
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
)

// The answers that grow with the cluster. Each function returns the fields of the message of
// its name in masterpb.Response.

func (s *server) getState(c *scene) []*outline {
	return []*outline{
		{name: "get_tasks", number: 1, inner: s.getTasks(c)},
		{name: "get_executors", number: 2, inner: s.getExecutors(c)},
		{name: "get_frameworks", number: 3, inner: s.getFrameworks(c)},
		{name: "get_agents", number: 4, inner: s.getAgents(c)},
	}
}

func rowsOf(name string, number protowire.Number, rows iter.Seq[proto.Message]) *outline {
	return &outline{name: name, number: number, rows: rows}
}

func (*server) getAgents(c *scene) []*outline {
	return []*outline{rowsOf("agents", 1, func(yield func(proto.Message) bool) {
		for n := range c.Nodes() {
			if !yield(c.agent(n)) {
				return
			}
		}
	})}
}

func (s *server) getFrameworks(c *scene) []*outline {
	marathon := c.marathon(s.summaryOf(c).apps)
	list := func(removed bool) iter.Seq[proto.Message] {
		return func(yield func(proto.Message) bool) {
			if !removed && !yield(marathon) {
				return
			}
			for f := range c.Frameworks() {
				if f.Removed() == removed && !yield(c.framework(f)) {
					return
				}
			}
		}
	}
	return []*outline{rowsOf("frameworks", 1, list(false)), rowsOf("completed_frameworks", 2, list(true))}
}

func (*server) getTasks(c *scene) []*outline {
	list := func(name string, number protowire.Number) *outline {
		return rowsOf(name, number, func(yield func(proto.Message) bool) {
			for t := range appTasks(c.View, c.Tasks()) {
				if t.list == name && !yield(appTaskMessage(c.View, t, c.cluster.ID)) {
					return
				}
			}
			for f := range c.Frameworks() {
				for t := range frameworkTasks(c.View, f.ID) {
					if frameworkList(t) == name && !yield(frameworkTaskMessage(c.View, f, t)) {
						return
					}
				}
			}
		})
	}
	return []*outline{list(listLive, 2), list(listEnded, 3), list(listUnreachable, 5)}
}

func (*server) getExecutors(c *scene) []*outline {
	return []*outline{rowsOf("executors", 1, func(yield func(proto.Message) bool) {
		for f := range c.Frameworks() {
			for k := range c.Executors(f.ID) {
				if !yield(&masterpb.Response_GetExecutors_Executor{ExecutorInfo: convert.ExecutorInfo(c.FrameworkOf(k)), AgentId: convert.AgentID(k.Node)}) {
					return
				}
			}
		}
	})}
}

func (*server) getOperations(c *scene) []*outline {
	return []*outline{rowsOf("operations", 1, func(yield func(proto.Message) bool) {
		for f := range c.Frameworks() {
			for op := range c.Operations(f.ID) {
				if !yield(convert.Operation(f, op)) {
					return
				}
			}
		}
	})}
}
