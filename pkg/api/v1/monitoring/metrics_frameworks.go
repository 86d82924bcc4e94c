package monitoring

import (
	"context"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/state"
)

// frameworkMetrics adds the frameworks and what the leader has counted, once there has been one.
func (s *server) frameworkMetrics(ctx context.Context, x *endpoint.Exposition, v state.View) {
	if s.Sessions == nil {
		return
	}
	all, err := s.Sessions(ctx)
	if err != nil || len(all.Sessions) == 0 && all.Totals.Calls[schedulerpb.Call_SUBSCRIBE] == 0 {
		return // the error is that of a master that has just lost the lead
	}
	for _, one := range all.Sessions {
		f, ok := v.Framework(one.ID)
		if !ok {
			continue
		}
		who, use := endpoint.Labels("framework", string(f.ID), "name", f.Name), v.FrameworkUse(f.ID)
		x.Flag("dcos_framework_connected", "Whether the framework has a stream.", one.Connected, who)
		x.Add("dcos_framework_tasks", "Tasks of the framework that have not ended.", float64(use.Tasks), who)
		x.Add("dcos_framework_unacknowledged", "Ended tasks and operations that wait for the framework's acknowledgement.", float64(use.Unacknowledged), who)
		x.Add("dcos_framework_allocated_cpus", "CPU cores that the framework's tasks and executors reserve.", use.Holds.CPUs.Float(), who)
		x.Add("dcos_framework_allocated_memory_bytes", "Memory that the framework's tasks and executors reserve.", present.UseTotal(use.Holds).Mem, who)
	}
	count := func(name, help string, n uint64, labels string) {
		x.Count(name, help, float64(n), labels)
	}
	for kind, n := range all.Totals.Calls[1:] {
		count("dcos_framework_calls_total", "Calls of schedulers, by type.", n, endpoint.Labels("type", schedulerpb.Call_Type(kind+1).String()))
	}
	for i, n := range all.Totals.Events[1:] {
		if kind := schedulerpb.Event_Type(i + 1); kind != schedulerpb.Event_HEARTBEAT {
			count("dcos_framework_events_total", "Events for schedulers, by type.", n, endpoint.Labels("type", kind.String()))
		}
	}
	count("dcos_framework_refused_calls_total", "Well-formed calls that were answered with an error.", all.Totals.Refused, "")
	count("dcos_framework_rejected_tasks_total", "Tasks that were accepted and not launched.", all.Totals.Rejected, "")
	count("dcos_framework_repeated_updates_total", "Updates that were sent again for lack of an acknowledgement.", all.Totals.Repeated, "")
	count("dcos_framework_lost_messages_total", "Messages between schedulers and executors that the master has dropped.", all.Totals.LostMessages, "")
	count("dcos_framework_overflows_total", "Streams that were closed because they were not read.", all.Totals.Overflows, "")
}
