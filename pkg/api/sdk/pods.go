package sdk

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) podNames(r *request) error {
	_, st, err := s.status(r)
	if err != nil {
		return err
	}
	names := make([]string, len(st.Instances))
	for i := range st.Instances {
		names[i] = st.Instances[i].Name
	}
	return r.answer(http.StatusOK, names)
}

// typeOf returns the kind of an instance: "node" for node-1.
func typeOf(instance string) string { return instance[:max(0, strings.LastIndexByte(instance, '-'))] }

func (s *server) pods(r *request) error {
	v, st, err := s.status(r)
	if err != nil {
		return err
	}
	out := client.ServicePods{Service: strings.TrimPrefix(string(r.id), "/"), Pods: []client.ServicePodType{}}
	for i := range st.Instances {
		in := &st.Instances[i]
		if n := len(out.Pods); n == 0 || out.Pods[n-1].Name != typeOf(in.Name) {
			out.Pods = append(out.Pods, client.ServicePodType{Name: typeOf(in.Name)})
		}
		last := &out.Pods[len(out.Pods)-1]
		last.Instances = append(last.Instances, podOf(v, in))
	}
	return r.answer(http.StatusOK, out)
}

// instance returns the instance that the request names.
func (s *server) instance(r *request) (state.View, *service.InstanceStatus, error) {
	v, st, err := s.status(r)
	if err != nil {
		return v, nil, err
	}
	for i := range st.Instances {
		if st.Instances[i].Name == r.args[0] {
			return v, &st.Instances[i], nil
		}
	}
	return v, nil, fmt.Errorf("service %s has no pod %.80q: %w: `dcos service pod list %s` shows its pods", r.id, r.args[0], dcos.ErrNotFound, r.id)
}

func (s *server) pod(r *request) error {
	v, in, err := s.instance(r)
	if err != nil {
		return err
	}
	return r.answer(http.StatusOK, podOf(v, in))
}

func podOf(v state.View, in *service.InstanceStatus) client.ServicePod {
	return client.ServicePod{
		Name: in.Name, Tasks: tasksOf(v, in), Ready: in.Ready, Message: in.Why, Node: string(in.Node), Hostname: in.Host, IP: in.IP,
	}
}

// tasksOf returns the containers of an instance, which the SDK calls its tasks.
func tasksOf(v state.View, in *service.InstanceStatus) []client.ServiceTask {
	out := []client.ServiceTask{}
	k, ok := v.Task(in.Task)
	if !ok {
		return out
	}
	def, ok := v.AppVersion(k.App, k.Version)
	if !ok || def.Pod == nil {
		return out
	}
	for i := range def.Pod.Containers {
		name, is := def.Pod.Containers[i].Name, k.Container(i).State
		if is == 0 {
			is = k.State
		}
		out = append(out, client.ServiceTask{
			Name: in.Name + "-" + name, ID: string(dcos.ContainerTaskID(k.ID, name)), Status: strings.TrimPrefix(is.String(), "TASK_"),
		})
	}
	return out
}

// podInfo answers with the tasks of an instance as Mesos describes them.
func (s *server) podInfo(r *request) error {
	v, in, err := s.instance(r)
	if err != nil {
		return err
	}
	type value struct {
		Value string `json:"value"`
	}
	out := []map[string]any{}
	for _, k := range tasksOf(v, in) {
		networks := []any{}
		if in.IP != "" {
			networks = append(networks, map[string]any{"ipAddresses": []any{map[string]string{"ipAddress": in.IP}}})
		}
		out = append(out, map[string]any{
			"info": map[string]any{"name": k.Name, "taskId": value{k.ID}, "slaveId": value{string(in.Node)}},
			"status": map[string]any{
				"taskId": value{k.ID}, "slaveId": value{string(in.Node)}, "state": "TASK_" + k.Status, "message": in.Why, "healthy": in.Ready,
				"containerStatus": map[string]any{"networkInfos": networks},
			},
		})
	}
	return r.answer(http.StatusOK, out)
}

// changePod restarts or replaces an instance.
func (s *server) changePod(r *request) error {
	pod, word := r.args[0], r.args[1]
	var decide func(state.View, dcos.AppID, string) (state.Command, error)
	switch word {
	case "restart":
		decide = service.RestartPod
	case "replace":
		decide = service.ReplacePod
	case "pause", "resume":
		return fmt.Errorf("%w: a pod cannot be paused: run a command in it with `dcos task exec`, or pause a plan", dcos.ErrInvalid)
	default:
		return fmt.Errorf("%w: pods do not know %.40q", api.ErrNoRoute, word)
	}
	_, err := s.State.Decide(r.Request, func(v state.View) (state.Command, error) { return decide(v, r.id, pod) })
	if err != nil {
		return err
	}
	out := client.ServicePodChange{Pod: pod, Tasks: []string{}}
	v := s.State.Local(r.Request)
	if st, err := service.StatusOf(v, r.id, s.State.Time()); err == nil {
		for i := range st.Instances {
			if st.Instances[i].Name != pod {
				continue
			}
			for _, k := range tasksOf(v, &st.Instances[i]) {
				out.Tasks = append(out.Tasks, k.Name)
			}
		}
	}
	return r.answer(http.StatusOK, out)
}

// The words for the state of a service.
const (
	running   = "running"
	deploying = "deploying"
)

// health answers with 200 if the service runs as wanted, 202 while it is being
// changed, and 503 otherwise. The SDK's other codes confused health checks.
func (s *server) health(r *request) error {
	_, st, err := s.status(r)
	if err != nil {
		return err
	}
	status := http.StatusServiceUnavailable
	switch st.State {
	case running:
		status = http.StatusOK
	case deploying:
		status = http.StatusAccepted
	}
	return r.answer(status, client.ServiceHealth{Status: strings.ToUpper(cmp.Or(st.State, "unknown")), Message: st.Why})
}
