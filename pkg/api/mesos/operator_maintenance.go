package mesos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/state"
)

func machinesOf(ids []*mesospb.MachineID) []dcos.MachineID {
	out := make([]dcos.MachineID, len(ids))
	for i, id := range ids {
		out[i] = dcos.MachineID{Hostname: strings.ToLower(id.GetHostname()), IP: id.GetIp()}
	}
	return out
}

func machineMessage(id dcos.MachineID) *mesospb.MachineID {
	out := &mesospb.MachineID{}
	if id.Hostname != "" {
		out.Hostname = &id.Hostname
	}
	if id.IP != "" {
		out.Ip = &id.IP
	}
	return out
}

// reach says how many of the cluster's nodes the ids stand for.
func reach(v state.View, ids []dcos.MachineID) string {
	keys, nodes := map[string]bool{}, 0
	for _, id := range ids {
		keys[id.Key()] = true
	}
	for n := range v.Nodes() {
		if own := n.MachineIDs(); slices.ContainsFunc(own[:], func(id dcos.MachineID) bool { return keys[id.Key()] }) {
			nodes++
		}
	}
	return fmt.Sprintf("(machines: %d, nodes on them: %d)", len(ids), nodes)
}

func (*server) updateSchedule(q *request) (state.Command, error) {
	var c state.ScheduleMaintenance
	var all []dcos.MachineID
	for i, w := range q.call.UpdateMaintenanceSchedule.Schedule.Windows {
		if len(w.MachineIds) == 0 {
			return nil, fmt.Errorf("%w: window %d of the schedule has no machine_ids", dcos.ErrInvalid, i+1)
		}
		u := w.Unavailability
		when := dcos.Maintenance{StartNanos: u.Start.GetNanoseconds(), DurationNanos: u.Duration.GetNanoseconds(), Ends: u.Duration != nil}
		for _, id := range machinesOf(w.MachineIds) {
			all, c.Machines = append(all, id), append(c.Machines, dcos.ScheduledMachine{ID: id, Maintenance: when, Window: uint32(i)})
		}
	}
	q.would = "replace the schedule of maintenance " + reach(q.view, all)
	return c, nil
}

func (*server) startMaintenance(q *request) (state.Command, error) {
	ids := machinesOf(q.call.StartMaintenance.Machines)
	q.would = "take machines down and stop their tasks " + reach(q.view, ids)
	return state.StartMaintenance{Machines: ids}, nil
}

func (*server) stopMaintenance(q *request) (state.Command, error) {
	ids := machinesOf(q.call.StopMaintenance.Machines)
	q.would = "let machines accept tasks again " + reach(q.view, ids)
	return state.StopMaintenance{Machines: ids}, nil
}

// scheduled returns the machines of the schedule in the order in which they were sent.
func scheduled(v state.View) []*dcos.ScheduledMachine {
	return slices.SortedFunc(v.ScheduledMachines(), func(a, b *dcos.ScheduledMachine) int { return cmp.Compare(a.Position, b.Position) })
}

func (*server) getSchedule(q *request) (*masterpb.Response, error) {
	out, all := &mesospb.Schedule{}, scheduled(q.view)
	var window *mesospb.Window
	for i, m := range all {
		if i == 0 || m.Window != all[i-1].Window {
			window = &mesospb.Window{Unavailability: convert.Window(&m.Maintenance)}
			out.Windows = append(out.Windows, window)
		}
		window.MachineIds = append(window.MachineIds, machineMessage(m.ID))
	}
	return &masterpb.Response{GetMaintenanceSchedule: &masterpb.Response_GetMaintenanceSchedule{Schedule: out}}, nil
}

func (*server) getMaintenanceStatus(q *request) (*masterpb.Response, error) {
	out, answers := &mesospb.ClusterStatus{}, q.scene.inverseStatuses()
	for _, m := range scheduled(q.view) {
		if m.Maintenance.Down {
			out.DownMachines = append(out.DownMachines, machineMessage(m.ID))
		} else {
			out.DrainingMachines = append(out.DrainingMachines, &mesospb.ClusterStatus_DrainingMachine{Id: machineMessage(m.ID), Statuses: answers[m]})
		}
	}
	return &masterpb.Response{GetMaintenanceStatus: &masterpb.Response_GetMaintenanceStatus{Status: out}}, nil
}

// inverseStatuses returns what frameworks have answered when they were asked to leave each machine.
func (c *scene) inverseStatuses() map[*dcos.ScheduledMachine][]*mesospb.InverseOfferStatus {
	out := map[*dcos.ScheduledMachine][]*mesospb.InverseOfferStatus{}
	for f := range c.Frameworks() {
		for _, one := range c.offers.to(f.ID).inverses {
			n, ok := c.Node(one.Node)
			if !ok {
				continue
			}
			status, at := mesospb.InverseOfferStatus_DECLINE, one.Answered
			switch {
			case at == 0 && one.Offer == nil:
				continue
			case at == 0:
				status, at = mesospb.InverseOfferStatus_UNKNOWN, one.Offer.Made
			case one.Accepted:
				status = mesospb.InverseOfferStatus_ACCEPT
			}
			if m, ok := c.MachineOf(n); ok {
				out[m] = append(out[m], &mesospb.InverseOfferStatus{Status: &status, FrameworkId: convert.FrameworkID(f.ID), Timestamp: convert.TimeInfo(at)})
			}
		}
	}
	return out
}
