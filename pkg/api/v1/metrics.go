package v1

import (
	"maps"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
)

// useMetrics adds the known values of a point.
func useMetrics(x *exposition, prefix string, p usage.Point, labels string) {
	for _, m := range []struct {
		series     usage.Series
		name, help string
	}{
		{usage.CPUs, "used_cpus", "CPU cores in use."},
		{usage.Mem, "used_memory_bytes", "Memory in use."},
		{usage.Disk, "used_disk_bytes", "Disk space in use."},
		{usage.NetIn, "network_receive_bytes_per_second", "Bytes received per second."},
		{usage.NetOut, "network_transmit_bytes_per_second", "Bytes sent per second."},
	} {
		if v := useValue(&p, m.series); v != nil {
			x.add(prefix+m.name, m.help, *v, labels)
		}
	}
}

// metrics answers GET /metrics.
func (s *server) metrics(w http.ResponseWriter, r *http.Request) error {
	x := &exposition{}
	v := s.State.Feed.View()
	c := s.clusterStatus(v, seenBy(auth.System()))
	problemMetrics(x, s.allProblems(v))
	x.add("dcos_build_info", "The version of the leading master.", 1, labels("version", c.Version))
	x.add("dcos_raft_term", "The term of the masters' log.", float64(c.Term), "")
	x.add("dcos_raft_applied_index", "The index of the last change that the leading master has applied.", float64(c.Index), "")
	for _, m := range c.Masters {
		who := labels("master", m.ID, "hostname", m.Name)
		x.flag("dcos_master_up", "Whether the master answers.", m.Alive, who)
		x.flag("dcos_master_leader", "Whether the master leads.", m.Leader, who)
		x.flag("dcos_master_voter", "Whether the master votes.", m.Voter, who)
	}
	// States that nothing is in are listed too, so that alerts see 0.
	for st := dcos.NodeActive; st <= dcos.NodeLost; st++ {
		x.add("dcos_nodes", "Nodes by state.", float64(c.Nodes[st.String()]), labels("state", st.String()))
	}
	for _, word := range slices.Sorted(maps.Values(taskWords)) {
		x.add("dcos_tasks", "Tasks by state.", float64(c.Tasks[word]), labels("state", word))
	}
	x.add("dcos_displacing_tasks", "Waiting tasks for which room is kept while tasks of lower priority end.", float64(len(slices.Collect(v.AllAwaiting()))), "")
	x.add("dcos_apps", "Apps, including suspended ones.", float64(c.Apps), "")
	for n := range v.Nodes() {
		who := labels("node", string(n.ID), "hostname", n.Hostname)
		free, _ := v.Free(n.ID)
		took := n.Total.Minus(free)
		x.flag("dcos_node_up", "Whether the node is active.", n.State == dcos.NodeActive, who)
		x.add("dcos_node_cpus", "CPU cores that the node offers.", n.Total.CPUs.Float(), who)
		x.add("dcos_node_memory_bytes", "Memory that the node offers.", useTotal(n.Total).Mem, who)
		x.add("dcos_node_allocated_cpus", "CPU cores that tasks reserve.", took.CPUs.Float(), who)
		x.add("dcos_node_allocated_memory_bytes", "Memory that tasks reserve.", useTotal(took).Mem, who)
		p, _ := s.UseHistory.Newest(usage.Key{Of: usage.Node, ID: string(n.ID)})
		useMetrics(x, "dcos_node_", p, who)
	}
	for row := range v.Apps() {
		who := labels("app", string(row.App.ID))
		total, tasks := reserved(v, row.App.ID)
		x.add("dcos_app_instances", "Instances that the app should have.", float64(row.App.Instances), who)
		x.add("dcos_app_tasks", "Tasks of the app that have a node.", float64(tasks), who)
		x.add("dcos_app_allocated_cpus", "CPU cores that the app's tasks reserve.", total.CPUs.Float(), who)
		x.add("dcos_app_allocated_memory_bytes", "Memory that the app's tasks reserve.", useTotal(total).Mem, who)
		p, _ := s.UseHistory.Newest(usage.Key{Of: usage.App, ID: string(row.App.ID)})
		useMetrics(x, "dcos_app_", p, who)
		s.sizeMetrics(x, v, row, who)
		s.healthMetrics(x, v, row, who)
	}
	planMetrics(x, v)
	jobMetrics(x, v)
	s.trafficMetrics(x, v)
	groupMetrics(x, v)
	s.figureMetrics(r.Context(), x, v)
	s.autoscaleMetrics(r, x, v)
	roleMetrics(x, v)
	loginMetrics(x, v)
	s.rebalanceMetrics(x, v)
	volumeMetrics(x, v)
	s.frameworkMetrics(r.Context(), x, v)
	s.secretMetrics(x, v)
	s.keyMetrics(x, v)
	certificateMetrics(x, v, s.State.Time())
	rebootMetrics(x, v)
	snapshotMetrics(x, v, s.State.Time())
	backupMetrics(x, v, s.State.Time())
	s.alertMetrics(x, v)
	s.controllerMetrics(x)
	poolMetrics(x, v, s.State.Time())
	if s.Meter != nil {
		measured, err := s.Meter.Gather(masterID(s.Leader()))
		if err != nil {
			s.Log.Warn("some metrics could not be read", "err", err)
		}
		x.families = append(x.families, measured...)
	}
	x.ServeHTTP(w, r)
	return nil
}
