package mesos

import (
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/agentpb"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// nodeReader fills in the answer to an agent's call that only reads.
type nodeReader func(q *visit, c *agentpb.Call, out *agentpb.Response) error

// readerOf returns what answers a call, with the permission that it needs, or nil if only
// the agent can.
func (s *nodeServer) readerOf(t agentpb.Call_Type) (auth.Permission, nodeReader) {
	switch t {
	case agentpb.Call_GET_HEALTH, agentpb.Call_GET_VERSION, agentpb.Call_GET_FLAGS, agentpb.Call_GET_AGENT, agentpb.Call_GET_RESOURCE_PROVIDERS:
		return readNodes, describeNode
	case agentpb.Call_GET_STATE, agentpb.Call_GET_TASKS, agentpb.Call_GET_EXECUTORS, agentpb.Call_GET_FRAMEWORKS, agentpb.Call_GET_OPERATIONS:
		return readApps, describeWork
	case agentpb.Call_GET_METRICS:
		return readMetrics, func(q *visit, _ *agentpb.Call, out *agentpb.Response) error {
			m := q.metrics()
			out.GetMetrics = &agentpb.Response_GetMetrics{}
			for _, name := range slices.Sorted(maps.Keys(m)) {
				out.GetMetrics.Metrics = append(out.GetMetrics.Metrics, &mesospb.Metric{Name: &name, Value: new(m[name])})
			}
			return nil
		}
	case agentpb.Call_GET_CONTAINERS:
		return readApps, func(q *visit, c *agentpb.Call, out *agentpb.Response) error {
			all, err := s.containers(q, c.GetGetContainers().GetShowNested())
			out.GetContainers = &agentpb.Response_GetContainers{Containers: all}
			return err
		}
	case agentpb.Call_LIST_FILES:
		return readFiles, s.listFiles
	case agentpb.Call_READ_FILE:
		return readFiles, s.readFile
	}
	return auth.Permission{}, nil
}

func describeNode(q *visit, c *agentpb.Call, out *agentpb.Response) error {
	switch c.GetType() {
	case agentpb.Call_GET_HEALTH:
		out.GetHealth = &agentpb.Response_GetHealth{Healthy: new(q.node.State == dcos.NodeActive)}
	case agentpb.Call_GET_VERSION:
		out.GetVersion = &agentpb.Response_GetVersion{VersionInfo: versionInfo()}
	case agentpb.Call_GET_FLAGS:
		flags := q.flags()
		out.GetFlags = &agentpb.Response_GetFlags{}
		for _, name := range slices.Sorted(maps.Keys(flags)) {
			out.GetFlags.Flags = append(out.GetFlags.Flags, &mesospb.Flag{Name: &name, Value: new(flags[name])})
		}
	case agentpb.Call_GET_AGENT:
		out.GetAgent = &agentpb.Response_GetAgent{AgentInfo: q.agentInfo(q.node), DrainConfig: q.drainInfo(q.node).GetConfig()}
		if d := q.node.Drain; d != nil {
			out.GetAgent.EstimatedDrainStartTime = convert.TimeInfo(d.Since)
		}
	default: // dcos has no resource providers
		out.GetResourceProviders = &agentpb.Response_GetResourceProviders{}
	}
	return nil
}

func describeWork(q *visit, c *agentpb.Call, out *agentpb.Response) error {
	switch c.GetType() {
	case agentpb.Call_GET_STATE:
		boxes := q.boxes()
		out.GetState = &agentpb.Response_GetState{GetTasks: q.tasksIn(boxes), GetExecutors: executorsOf(boxes), GetFrameworks: frameworksWith(boxes)}
	case agentpb.Call_GET_TASKS:
		out.GetTasks = q.tasksIn(q.boxes())
	case agentpb.Call_GET_EXECUTORS:
		out.GetExecutors = executorsOf(q.boxes())
	case agentpb.Call_GET_FRAMEWORKS:
		out.GetFrameworks = frameworksWith(q.boxes())
	default:
		out.GetOperations = &agentpb.Response_GetOperations{}
		for f := range q.Frameworks() {
			for op := range q.Operations(f.ID) {
				if m := convert.Operation(f, op); m.GetAgentId().GetValue() == string(q.node.ID) {
					out.GetOperations.Operations = append(out.GetOperations.Operations, m)
				}
			}
		}
	}
	return nil
}

// tasksIn sorts tasks into Mesos' lists. Terminated ones wait for an acknowledgement.
func (q *visit) tasksIn(boxes []*box) *agentpb.Response_GetTasks {
	out := &agentpb.Response_GetTasks{}
	for _, b := range boxes {
		switch {
		case b.row == nil && b.live:
			out.LaunchedTasks = append(out.LaunchedTasks, appTaskMessage(q.View, b.app, q.cluster.ID))
		case b.row == nil:
			out.CompletedTasks = append(out.CompletedTasks, appTaskMessage(q.View, b.app, q.cluster.ID))
		}
		for _, t := range b.tasks {
			list := &out.CompletedTasks
			if !t.Ended() {
				list = &out.LaunchedTasks
			} else if len(t.Updates) > 0 {
				list = &out.TerminatedTasks
			}
			*list = append(*list, frameworkTaskMessage(q.View, b.row, t))
		}
	}
	return out
}

func executorsOf(boxes []*box) *agentpb.Response_GetExecutors {
	out := &agentpb.Response_GetExecutors{}
	for _, b := range boxes {
		if one := (&agentpb.Response_GetExecutors_Executor{ExecutorInfo: b.executor}); b.live {
			out.Executors = append(out.Executors, one)
		} else {
			out.CompletedExecutors = append(out.CompletedExecutors, one)
		}
	}
	return out
}

// frameworksWith returns the frameworks of containers. Those without a live one are completed.
func frameworksWith(boxes []*box) *agentpb.Response_GetFrameworks {
	out, live := &agentpb.Response_GetFrameworks{}, map[*mesospb.FrameworkInfo]bool{}
	for _, b := range boxes {
		live[b.framework] = live[b.framework] || b.live
	}
	for _, info := range slices.SortedFunc(maps.Keys(live), func(a, b *mesospb.FrameworkInfo) int {
		return strings.Compare(a.GetId().GetValue(), b.GetId().GetValue())
	}) {
		if one := (&agentpb.Response_GetFrameworks_Framework{FrameworkInfo: info}); live[info] {
			out.Frameworks = append(out.Frameworks, one)
		} else {
			out.CompletedFrameworks = append(out.CompletedFrameworks, one)
		}
	}
	return out
}
