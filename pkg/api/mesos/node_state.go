package mesos

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/agentpb"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
)

// box is what Mesos' agent calls a run of an executor: a container with its sandbox. The
// task of an app counts as its own executor.
type box struct {
	container dcos.TaskID
	framework *mesospb.FrameworkInfo
	executor  *mesospb.ExecutorInfo
	live      bool
	need      resource.Set

	app   mesosTask       // for marathon
	row   *dcos.Framework // for the others, with tasks
	tasks []*dcos.FrameworkTask
}

func (b *box) frameworkID() string { return b.framework.GetId().GetValue() }
func (b *box) executorID() string  { return b.executor.GetExecutorId().GetValue() }

// directory returns the path of a box's sandbox for clients.
func (q *visit) directory(b *box) string {
	return "/slaves/" + string(q.node.ID) + "/frameworks/" + b.frameworkID() + "/executors/" + b.executorID() + "/runs/" + string(b.container)
}

// boxes returns the node's containers that the state knows, ended ones too, framework by
// framework.
func (q *visit) boxes() (all []*box) {
	marathon := q.marathonInfo()
	here := func(yield func(*dcos.Task) bool) {
		q.Tasks()(func(k *dcos.Task) bool { return k.Node != q.node.ID || yield(k) })
	}
	for t := range appTasks(q.View, here) {
		b := &box{container: t.id(), framework: marathon, live: t.list != listEnded, need: t.Need, app: t}
		b.executor = &mesospb.ExecutorInfo{ExecutorId: convert.ExecutorID(dcos.ExecutorID(b.container)), FrameworkId: marathon.Id, Name: new(taskName(t.App))}
		if t.pod {
			b.need = t.def.Pod.Containers[t.container].Need
		}
		all = append(all, b)
	}
	for f := range q.Frameworks() {
		all = append(all, q.boxesOf(f)...)
	}
	return all
}

// boxesOf returns the containers of one framework, the live ones first.
func (q *visit) boxesOf(f *dcos.Framework) (all []*box) {
	byID := map[dcos.TaskID]*box{}
	var info *mesospb.FrameworkInfo
	add := func(id dcos.TaskID, of *dcos.FrameworkOf) *box {
		if info == nil {
			info = convert.FrameworkInfo(f)
		}
		byID[id] = &box{container: id, framework: info, executor: convert.ExecutorInfo(of), row: f}
		all = append(all, byID[id])
		return byID[id]
	}
	for k := range q.TasksOn(q.node.ID) {
		if of := q.FrameworkOf(k); of != nil && of.ID == f.ID && k.Live() {
			b := add(k.ID, of)
			b.live, b.need = true, k.Need
		}
	}
	for t := range frameworkTasks(q.View, f.ID) {
		if t.Node != q.node.ID {
			continue
		}
		b := byID[t.Container.Row()]
		if b == nil {
			b = add(t.Container.Row(), &dcos.FrameworkOf{ID: f.ID, Executor: t.Executor})
		}
		b.tasks = append(b.tasks, t)
	}
	return all
}

type (
	// nodeState is the document of an agent's /state.
	nodeState struct {
		ID             string               `json:"id"`
		PID            string               `json:"pid"`
		Hostname       string               `json:"hostname"`
		Version        string               `json:"version"`
		StartTime      float64              `json:"start_time"`
		Capabilities   []string             `json:"capabilities"`
		Domain         *domain              `json:"domain,omitempty"`
		Resources      resources            `json:"resources"`
		Reserved       map[string]resources `json:"reserved_resources"`
		Unreserved     resources            `json:"unreserved_resources"`
		Attributes     map[string]string    `json:"attributes"`
		MasterHostname string               `json:"master_hostname"`
		Flags          map[string]string    `json:"flags"`
		Frameworks     []*nodeFramework     `json:"frameworks"`
		Completed      []*nodeFramework     `json:"completed_frameworks"`
	}
	nodeFramework struct {
		ID         string         `json:"id"`
		Name       string         `json:"name"`
		User       string         `json:"user"`
		Failover   float64        `json:"failover_timeout"`
		Checkpoint bool           `json:"checkpoint"`
		Hostname   string         `json:"hostname"`
		Role       string         `json:"role,omitempty"`
		Roles      []string       `json:"roles,omitempty"`
		Executors  []nodeExecutor `json:"executors"`
		Completed  []nodeExecutor `json:"completed_executors"`
	}
	nodeExecutor struct {
		ID        string      `json:"id"`
		Name      string      `json:"name"`
		Source    string      `json:"source"`
		Container dcos.TaskID `json:"container"`
		Directory string      `json:"directory"`
		Resources resources   `json:"resources"`
		Tasks     []any       `json:"tasks"`
		Queued    []any       `json:"queued_tasks"`
		Completed []any       `json:"completed_tasks"`
	}
)

func serveNodeState(w http.ResponseWriter, q *visit) error {
	n := q.slave(q.node, useOf(q.View, q.node))
	out := nodeState{
		ID: n.ID, PID: n.PID, Hostname: n.Hostname, Version: Version, StartTime: seconds(q.node.Since), Capabilities: n.Capabilities, Domain: n.Domain,
		Resources: n.Resources, Reserved: n.Reserved, Unreserved: n.Unreserved, Attributes: n.Attributes, MasterHostname: q.hostname(), Flags: q.flags(),
		Frameworks: []*nodeFramework{}, Completed: []*nodeFramework{},
	}
	var all []*nodeFramework
	for _, b := range q.boxes() {
		if i := b.framework; len(all) == 0 || all[len(all)-1].ID != b.frameworkID() {
			all = append(all, &nodeFramework{
				ID: b.frameworkID(), Name: i.GetName(), User: i.GetUser(), Failover: i.GetFailoverTimeout(), Checkpoint: i.GetCheckpoint(),
				Hostname: i.GetHostname(), Role: i.GetRole(), Roles: i.Roles, Executors: []nodeExecutor{}, Completed: []nodeExecutor{},
			})
		}
		if f := all[len(all)-1]; b.live {
			f.Executors = append(f.Executors, q.executorOf(b))
		} else {
			f.Completed = append(f.Completed, q.executorOf(b))
		}
	}
	for _, f := range all {
		if len(f.Executors) > 0 {
			out.Frameworks = append(out.Frameworks, f)
		} else {
			out.Completed = append(out.Completed, f)
		}
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func (q *visit) executorOf(b *box) nodeExecutor {
	out := nodeExecutor{
		ID: b.executorID(), Name: b.executor.GetName(), Source: b.executorID(), Container: b.container, Directory: q.directory(b),
		Resources: resourcesOf(b.need), Tasks: []any{}, Queued: []any{}, Completed: []any{},
	}
	add := func(ended bool, task any) {
		if ended {
			out.Completed = append(out.Completed, task)
		} else {
			out.Tasks = append(out.Tasks, task)
		}
	}
	if b.row == nil {
		add(!b.live, taskOf(q.View, b.app, q.cluster.ID))
	}
	for _, t := range b.tasks {
		add(t.Ended(), frameworkTaskOf(q.View, b.row, t))
	}
	return out
}

// flags returns those of an agent's settings that masters know.
func (q *visit) flags() map[string]string {
	port, _ := q.agentAddress(q.node)
	return map[string]string{"hostname": q.node.Hostname, "ip": q.node.IP, "port": strconv.Itoa(port), "containerizers": "mesos"}
}

// metrics returns the gauges of Mesos' agent.
func (q *visit) metrics() map[string]float64 {
	m := map[string]float64{"slave/registered": 0, "slave/executors_running": 0}
	if q.node.State == dcos.NodeActive {
		m["slave/registered"], m["slave/uptime_secs"] = 1, max(q.now.Sub(q.node.Since).Seconds(), 0)
	}
	total, used := resourcesOf(q.node.Total), resourcesOf(useOf(q.View, q.node).used)
	for name, of := range map[string][2]float64{
		"cpus": {total.CPUs, used.CPUs}, "mem": {total.Mem, used.Mem}, "disk": {total.Disk, used.Disk}, "gpus": {total.GPUs, used.GPUs},
	} {
		m["slave/"+name+"_total"], m["slave/"+name+"_used"], m["slave/"+name+"_percent"] = of[0], of[1], 0
		if of[0] > 0 {
			m["slave/"+name+"_percent"] = of[1] / of[0]
		}
	}
	for _, state := range []string{"staging", "starting", "running", "killing"} {
		m["slave/tasks_"+state] = 0
	}
	boxes := q.boxes()
	for _, t := range q.tasksIn(boxes).LaunchedTasks {
		m["slave/tasks_"+strings.ToLower(strings.TrimPrefix(t.GetState().String(), "TASK_"))]++
	}
	m["slave/executors_running"], m["slave/frameworks_active"] = float64(len(executorsOf(boxes).Executors)), float64(len(frameworksWith(boxes).Frameworks))
	return m
}

// containers returns the node's running containers with what they use. Those in a task group
// count for their pod, and are listed too if nested is set.
func (s *nodeServer) containers(q *visit, nested bool) ([]*agentpb.Response_GetContainers_Container, error) {
	b, err := s.ask(q, statisticsRoute, nil)
	if err != nil {
		return nil, err
	}
	var measured agentpb.Response_GetContainers
	if mesos.Protobuf.Unmarshal(b, &measured) != nil {
		return nil, q.garbled()
	}
	use := map[string]*mesospb.ResourceStatistics{}
	for _, c := range measured.Containers {
		use[c.GetContainerId().GetValue()] = c.ResourceStatistics
	}
	var all []*agentpb.Response_GetContainers_Container
	for _, b := range slices.DeleteFunc(q.boxes(), func(b *box) bool { return !b.live }) {
		ids := []*mesospb.ContainerID{{Value: new(string(b.container))}}
		for _, t := range b.tasks {
			if nested && t.Container != b.container && !t.Ended() {
				ids = append(ids, convert.ContainerID(t.Container))
			}
		}
		for _, id := range ids {
			all = append(all, &agentpb.Response_GetContainers_Container{
				FrameworkId: b.framework.Id, ExecutorId: b.executor.ExecutorId, ExecutorName: new(b.executor.GetName()), ContainerId: id,
				ContainerStatus: &mesospb.ContainerStatus{ContainerId: id}, ResourceStatistics: use[id.GetValue()],
			})
		}
	}
	return all, nil
}

// serveContainers handles /containers and the older /monitor/statistics. As in Mesos, the
// latter leaves out what has not been measured.
func (s *nodeServer) serveContainers(w http.ResponseWriter, q *visit) error {
	query := q.URL.Query()
	all, err := s.containers(q, query.Get("show_nested") == "true")
	if err != nil {
		return err
	}
	type row struct {
		Framework  string          `json:"framework_id"`
		Executor   string          `json:"executor_id"`
		Name       string          `json:"executor_name"`
		Source     string          `json:"source"`
		Container  string          `json:"container_id"`
		Statistics json.RawMessage `json:"statistics,omitempty"`
		Status     json.RawMessage `json:"status"`
	}
	out := []row{}
	for _, c := range all {
		id, executor := c.ContainerId.GetValue(), c.ExecutorId.GetValue()
		if query.Has("container_id") && query.Get("container_id") != id || c.ResourceStatistics == nil && !strings.HasSuffix(q.URL.Path, "/containers") {
			continue
		}
		out = append(out, row{c.FrameworkId.GetValue(), executor, c.GetExecutorName(), executor, id, rawJSON(c.ResourceStatistics), rawJSON(c.ContainerStatus)})
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}
