package mesos

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// The lists of a framework's tasks.
const (
	listLive        = "tasks"
	listUnreachable = "unreachable_tasks"
	listEnded       = "completed_tasks"
)

type (
	// task is a task as Mesos' master shows it.
	task struct {
		ID          string         `json:"id"`
		Name        string         `json:"name"`
		FrameworkID string         `json:"framework_id"`
		ExecutorID  string         `json:"executor_id"`
		SlaveID     string         `json:"slave_id"`
		State       string         `json:"state"`
		Resources   resources      `json:"resources"`
		Role        string         `json:"role"`
		User        string         `json:"user,omitempty"`
		Statuses    []status       `json:"statuses"`
		Labels      []label        `json:"labels,omitempty"`
		Discovery   *discovery     `json:"discovery,omitempty"`
		Container   *containerInfo `json:"container,omitempty"`
	}
	status struct {
		State     string  `json:"state"`
		Timestamp float64 `json:"timestamp"`
		Healthy   *bool   `json:"healthy,omitempty"`
		Container struct {
			ID struct {
				Value string `json:"value"`
			} `json:"container_id"`
			Networks []network `json:"network_infos"`
		} `json:"container_status"`
	}
	network struct {
		Addresses []address `json:"ip_addresses"`
	}
	address struct {
		Protocol string `json:"protocol"`
		IP       string `json:"ip_address"`
	}
	label struct {
		Key   string `json:"key"`
		Value string `json:"value"`
	}
	discovery struct {
		Visibility string `json:"visibility"`
		Name       string `json:"name"`
		Ports      struct {
			Ports []port `json:"ports"`
		} `json:"ports"`
	}
	port struct {
		Number   int    `json:"number"`
		Name     string `json:"name,omitempty"`
		Protocol string `json:"protocol"`
	}
	containerInfo struct {
		Type  string `json:"type"`
		Mesos struct {
			Image struct {
				Type   string `json:"type"`
				Docker struct {
					Name string `json:"name"`
				} `json:"docker"`
			} `json:"image"`
		} `json:"mesos"`
	}
)

// mesosTask is what Mesos regards as a task: a task of an app, or one container
// of a pod's task.
type mesosTask struct {
	*dcos.Task
	def       *dcos.App // nil if the state no longer keeps it
	pod       bool
	container int    // index in the pod's definition
	list      string // the list of the framework that contains it
}

// id returns the id for clients of Mesos.
func (t mesosTask) id() dcos.TaskID {
	if t.pod {
		return dcos.ContainerTaskID(t.ID, t.def.Pod.Containers[t.container].Name)
	}
	return t.ID
}

func (t mesosTask) state() dcos.TaskState {
	if t.pod {
		return t.Container(t.container).State
	}
	return t.State
}

// mesosTasks returns all tasks that have or had an agent, in the order of their
// rows.
func mesosTasks(v state.View) iter.Seq[mesosTask] {
	return func(yield func(mesosTask) bool) {
		for k := range v.Tasks() {
			if k.State == dcos.TaskWaiting {
				continue
			}
			t, n := mesosTask{Task: k}, 1
			if def, ok := v.AppVersion(k.App, k.Version); ok {
				if t.def, t.pod = def, def.Pod != nil; t.pod {
					n = len(def.Pod.Containers)
				}
			}
			for t.container = range n {
				switch {
				case t.state().Terminal():
					t.list = listEnded
				case k.Unreachable != 0:
					t.list = listUnreachable
				default:
					t.list = listLive
				}
				if !yield(t) {
					return
				}
			}
		}
	}
}

// tasksOf returns the tasks of one list of a framework.
func tasksOf(v state.View, list, framework string) iter.Seq[task] {
	return func(yield func(task) bool) {
		for t := range mesosTasks(v) {
			if t.list == list && !yield(taskOf(v, t, framework)) {
				return
			}
		}
	}
}

func taskOf(v state.View, t mesosTask, framework string) task {
	out := task{
		ID: string(t.id()), Name: taskName(t.App), FrameworkID: framework, SlaveID: string(t.Node), State: stateName(t.Task, t.state()),
		Resources: resourcesOf(t.Need), Role: string(dcos.DefaultRole), Statuses: []status{},
	}
	if t.def != nil {
		out.addDefinition(t)
	}
	ip := ""
	if n, ok := v.Node(t.Node); ok {
		ip = n.IP
	}
	if t.Hold != nil && t.Hold.IP != "" {
		ip = t.Hold.IP
	}
	addStatus := func(state string, at dcos.Time) {
		s := status{State: state, Timestamp: seconds(at)}
		s.Container.ID.Value = out.ID // see AgentRoutes
		s.Container.Networks = []network{{Addresses: []address{{Protocol: "IPv4", IP: ip}}}}
		if healthy := t.Health.Healthy(); healthy || t.Health.Unhealthy() {
			s.Healthy = &healthy
		}
		out.Statuses = append(out.Statuses, s)
	}
	running := dcos.TaskRunning.String()
	if t.StartedAt != 0 {
		addStatus(running, t.StartedAt)
	}
	if out.State != running {
		addStatus(out.State, max(t.PlacedAt, t.StartedAt, t.EndedAt, t.Unreachable))
	}
	return out
}

// addDefinition sets the fields that come from the app's definition.
func (out *task) addDefinition(t mesosTask) {
	labels, image, ports := t.def.Labels, "", t.def.Ports
	out.Role, out.User = string(t.def.EffectiveRole()), t.def.User
	switch {
	case t.pod:
		c := &t.def.Pod.Containers[t.container]
		out.Name, out.Resources = c.Name, resourcesOf(c.Need)
		out.User = cmp.Or(c.User, out.User)
		labels, image, ports = c.Labels, c.Image, nil
	case t.def.Container != nil:
		image = t.def.Container.Image
	}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		out.Labels = append(out.Labels, label{key, labels[key]})
	}
	if image != "" {
		out.Container = &containerInfo{Type: "MESOS"}
		out.Container.Mesos.Image.Type, out.Container.Mesos.Image.Docker.Name = "DOCKER", image
	}
	out.Discovery = &discovery{Visibility: "FRAMEWORK", Name: taskName(t.App)}
	out.Discovery.Ports.Ports = []port{}
	for i, def := range ports {
		if i < len(t.Ports) {
			out.Discovery.Ports.Ports = append(out.Discovery.Ports.Ports, port{int(cmp.Or(t.Ports[i], def.ContainerPort)), def.Name, def.Protocol})
		}
	}
}

// taskName returns Marathon's name for the tasks of an app: the parts of its
// path, the last one first, separated by dots.
func taskName(id dcos.AppID) string {
	parts := strings.Split(strings.Trim(string(id), "/"), "/")
	slices.Reverse(parts)
	return strings.Join(parts, ".")
}

func seconds(t dcos.Time) float64 { return float64(t) / 1000 }

// tasks handles GET /tasks. It returns tasks in any state, by default those
// placed last first.
func (s *server) tasks(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	limit, err := queryInt(q, "limit", 100)
	if err != nil {
		return err
	}
	offset, err := queryInt(q, "offset", 0)
	if err != nil {
		return err
	}
	order := q.Get("order")
	if order != "" && order != "asc" && order != "des" {
		return fmt.Errorf("%w: order %.40q, expected asc or des", dcos.ErrInvalid, order)
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	info, _ := v.Cluster()
	var all []mesosTask
	if f := q.Get("framework_id"); f == "" || f == info.ID {
		id := dcos.TaskID(q.Get("task_id"))
		for t := range mesosTasks(v) {
			if id == "" || t.id() == id {
				all = append(all, t)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b mesosTask) int {
		if order == "asc" {
			return cmp.Compare(a.PlacedAt, b.PlacedAt)
		}
		return cmp.Compare(b.PlacedAt, a.PlacedAt)
	})
	out := struct {
		Tasks []task `json:"tasks"`
	}{[]task{}}
	all = all[min(offset, len(all)):]
	for _, t := range all[:min(limit, len(all), api.MaxPage)] {
		out.Tasks = append(out.Tasks, taskOf(v, t, info.ID))
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func queryInt(q url.Values, name string, byDefault int) (int, error) {
	text := q.Get(name)
	if text == "" {
		return byDefault, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("%w: %s %.40q, expected 0 or more", dcos.ErrInvalid, name, text)
	}
	return n, nil
}
