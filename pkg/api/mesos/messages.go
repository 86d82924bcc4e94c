package mesos

import (
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// appTaskMessage returns what taskOf does, as a message. framework is the id of marathon.
func appTaskMessage(v state.View, t mesosTask, framework string) *mesospb.Task {
	doc, need := taskOf(v, t, framework), t.Need
	if t.pod {
		need = t.def.Pod.Containers[t.container].Need
	}
	out := &mesospb.Task{
		Name: &doc.Name, TaskId: &mesospb.TaskID{Value: &doc.ID}, FrameworkId: &mesospb.FrameworkID{Value: &framework},
		AgentId: &mesospb.AgentID{Value: &doc.SlaveID}, State: stateNamed(doc.State), Resources: convert.Set(need, convert.Endpoint(dcos.RoleID(doc.Role))),
	}
	if len(out.Resources) == 0 { // DC/OS's page fails on a task without any
		out.Resources = []*mesospb.Resource{{Name: new("cpus"), Type: new(mesospb.Value_SCALAR), Scalar: &mesospb.Value_Scalar{Value: new(0.0)}}}
	}
	if doc.User != "" {
		out.User = &doc.User
	}
	for _, s := range doc.Statuses {
		out.Statuses = append(out.Statuses, statusMessage(out, s))
	}
	if n := len(out.Statuses); n > 0 && t.Message != "" {
		out.Statuses[n-1].Message, out.Statuses[n-1].Reason = &t.Message, convert.Reason(t.Reason)
	}
	if len(doc.Labels) > 0 {
		out.Labels = &mesospb.Labels{}
		for _, l := range doc.Labels {
			out.Labels.Labels = append(out.Labels.Labels, &mesospb.Label{Key: &l.Key, Value: &l.Value})
		}
	}
	if c := doc.Container; c != nil {
		image := &mesospb.Image{Type: new(mesospb.Image_DOCKER), Docker: &mesospb.Image_Docker{Name: &c.Mesos.Image.Docker.Name}}
		out.Container = &mesospb.ContainerInfo{Type: new(mesospb.ContainerInfo_MESOS), Mesos: &mesospb.ContainerInfo_MesosInfo{Image: image}}
	}
	if d := doc.Discovery; d != nil {
		out.Discovery = &mesospb.DiscoveryInfo{Visibility: new(mesospb.DiscoveryInfo_FRAMEWORK), Name: &d.Name, Ports: &mesospb.Ports{}}
		for _, p := range d.Ports.Ports {
			out.Discovery.Ports.Ports = append(out.Discovery.Ports.Ports, &mesospb.Port{Number: new(uint32(p.Number)), Name: &p.Name, Protocol: &p.Protocol})
		}
	}
	return out
}

func stateNamed(name string) *mesospb.TaskState {
	return new(mesospb.TaskState(mesospb.TaskState_value[name]))
}

func statusMessage(t *mesospb.Task, s status) *mesospb.TaskStatus {
	address := &mesospb.NetworkInfo_IPAddress{Protocol: new(mesospb.NetworkInfo_IPv4), IpAddress: &s.Container.Networks[0].Addresses[0].IP}
	return &mesospb.TaskStatus{
		TaskId: t.TaskId, AgentId: t.AgentId, State: stateNamed(s.State), Timestamp: &s.Timestamp, Healthy: s.Healthy,
		ContainerStatus: &mesospb.ContainerStatus{
			ContainerId:  &mesospb.ContainerID{Value: &s.Container.ID.Value},
			NetworkInfos: []*mesospb.NetworkInfo{{IpAddresses: []*mesospb.NetworkInfo_IPAddress{address}}},
		},
	}
}

// frameworkTaskMessage describes a framework's task.
func frameworkTaskMessage(v state.View, f *dcos.Framework, t *dcos.FrameworkTask) *mesospb.Task {
	n, _ := v.Node(t.Node)
	out := convert.Task(f, t, n)
	if len(out.Statuses) > 0 && t.StartedAt != 0 && t.State() != dcos.MesosRunning { // clients show when it began to run
		out.Statuses = slices.Insert(out.Statuses, 0, convert.Status(f, t, &dcos.TaskUpdate{State: dcos.MesosRunning, Source: dcos.SourceExecutor, At: t.StartedAt}, n))
	}
	return out
}

// agentInfo is convert.AgentInfo with the port that /state shows. It always has a domain, if only
// one of empty names: `task list` of DC/OS' command line crashes without one.
func (c *scene) agentInfo(n *dcos.Node) *mesospb.AgentInfo {
	info := convert.AgentInfo(n)
	port, _ := c.agentAddress(n)
	info.Port = new(int32(port))
	if info.Domain == nil {
		info.Domain = &mesospb.DomainInfo{FaultDomain: &mesospb.DomainInfo_FaultDomain{
			Region: &mesospb.DomainInfo_FaultDomain_RegionInfo{Name: new("")}, Zone: &mesospb.DomainInfo_FaultDomain_ZoneInfo{Name: new("")},
		}}
	}
	return info
}

func (c *scene) agent(n *dcos.Node) *masterpb.Response_GetAgents_Agent {
	use, format := useOf(c.View, n), convert.Endpoint("")
	_, pid := c.agentAddress(n)
	out := &masterpb.Response_GetAgents_Agent{
		AgentInfo: c.agentInfo(n), Active: new(n.State == dcos.NodeActive), Deactivated: new(deactivated(n)), Version: new(n.Version), Pid: &pid,
		RegisteredTime: convert.TimeInfo(n.CreatedAt), DrainInfo: c.drainInfo(n),
		AllocatedResources: convert.Set(use.used, format), OfferedResources: convert.Resources(c.offers.of(n.ID), format),
	}
	if out.TotalResources = out.AgentInfo.Resources; len(use.reserved) > 0 {
		out.TotalResources = append(convert.Set(use.unreserved, format), convert.Resources(use.reserved, format)...)
	}
	if n.State == dcos.NodeActive && n.Since != n.CreatedAt {
		out.ReregisteredTime = convert.TimeInfo(n.Since)
	}
	if n.Drain != nil {
		out.EstimatedDrainStartTime = convert.TimeInfo(n.Drain.Since)
	}
	return out
}

// marathonInfo describes the built-in scheduler as a framework.
func (c *scene) marathonInfo() *mesospb.FrameworkInfo {
	return &mesospb.FrameworkInfo{
		Id: &mesospb.FrameworkID{Value: new(c.cluster.ID)}, Name: new("marathon"), User: new("root"), Role: new(string(dcos.DefaultRole)),
		Hostname: new(c.hostname()), Checkpoint: new(true),
	}
}

func (c *scene) marathon(holds resource.Set) *masterpb.Response_GetFrameworks_Framework {
	return &masterpb.Response_GetFrameworks_Framework{
		FrameworkInfo: c.marathonInfo(), Active: new(true), Connected: new(true), Recovered: new(false),
		RegisteredTime: convert.TimeInfo(c.cluster.CreatedAt), AllocatedResources: convert.Set(holds, convert.Endpoint("")),
	}
}

func (c *scene) framework(f *dcos.Framework) *masterpb.Response_GetFrameworks_Framework {
	out := &masterpb.Response_GetFrameworks_Framework{
		FrameworkInfo: convert.FrameworkInfo(f), Active: new(connected(f)), Connected: new(connected(f)), Recovered: new(false),
		RegisteredTime: convert.TimeInfo(f.CreatedAt), ReregisteredTime: convert.TimeInfo(resubscribed(f)), UnregisteredTime: convert.TimeInfo(f.RemovedAt),
	}
	for role, holds := range c.FrameworkRoles(f.ID) {
		out.AllocatedResources = append(out.AllocatedResources, convert.Set(holds, convert.Endpoint(role))...)
	}
	to := c.offers.to(f.ID)
	for _, role := range slices.Sorted(maps.Keys(to.byRole)) {
		out.OfferedResources = append(out.OfferedResources, convert.Set(to.byRole[role], convert.Endpoint(role))...)
	}
	for _, o := range to.listed {
		out.Offers = append(out.Offers, convert.Offer(string(o.ID), f, o.Role, o.Node, o.Resources, nil))
	}
	for _, one := range to.inverses {
		if o := one.Offer; o != nil && len(out.InverseOffers) < maxListedOffers/len(c.offers.byFramework) {
			out.InverseOffers = append(out.InverseOffers, convert.InverseOffer(string(o.ID), f.ID, o.Node))
		}
	}
	return out
}

// masterInfo describes the leader, or returns nil if there is none.
func (s *server) masterInfo(c *scene) *mesospb.MasterInfo {
	if c.leader.ID == 0 {
		return nil
	}
	return MasterInfo(c.leader, s.Settings.Region, s.Settings.Zone)
}
