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

var taskLists = [...]string{listLive, listUnreachable, listEnded}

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

// appTasks returns the tasks in rows that have or had an agent, without the containers
// of frameworks.
func appTasks(v state.View, rows iter.Seq[*dcos.Task]) iter.Seq[mesosTask] {
	return func(yield func(mesosTask) bool) {
		var def *dcos.App
		for k := range rows {
			if def == nil || def.ID != k.App || def.Version != k.Version { // neighbours mostly share it
				def, _ = v.AppVersion(k.App, k.Version)
			}
			if !splitTask(k, def, yield) {
				return
			}
		}
	}
}

// splitTask yields what appTasks makes of one row, and reports whether to go on. Its
// definition may be nil.
func splitTask(k *dcos.Task, def *dcos.App, yield func(mesosTask) bool) bool {
	if k.State == dcos.TaskWaiting || def != nil && def.Framework != nil {
		return true
	}
	t, n := mesosTask{Task: k, def: def, pod: def != nil && def.Pod != nil}, 1
	if t.pod {
		n = len(def.Pod.Containers)
	}
	for t.container = range n {
		t.list = listOf(t.state().Terminal(), k.Unreachable != 0)
		if !yield(t) {
			return false
		}
	}
	return true
}

func listOf(ended, unreachable bool) string {
	switch {
	case ended:
		return listEnded
	case unreachable:
		return listUnreachable
	}
	return listLive
}

// tasksOf returns the tasks of one list of the framework marathon.
func tasksOf(v state.View, list, framework string) iter.Seq[any] {
	return func(yield func(any) bool) {
		for t := range appTasks(v, v.Tasks()) {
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
	all := findTasks(v, q.Get("framework_id"), q.Get("task_id"))
	slices.SortStableFunc(all, func(a, b foundTask) int {
		if order == "asc" {
			return cmp.Compare(a.placed, b.placed)
		}
		return cmp.Compare(b.placed, a.placed)
	})
	out := struct {
		Tasks []any `json:"tasks"`
	}{[]any{}}
	all = all[min(offset, len(all)):]
	for _, t := range all[:min(limit, len(all), api.MaxPage)] {
		out.Tasks = append(out.Tasks, t.document(v))
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// foundTask is a task of a framework, or else one of an app.
type foundTask struct {
	placed      dcos.Time
	ofFramework *dcos.FrameworkTask
	ofApp       mesosTask
}

func (t foundTask) document(v state.View) any {
	if t.ofFramework != nil {
		f, _ := v.Framework(t.ofFramework.Framework) // findTasks came by it
		return frameworkTaskOf(v, f, t.ofFramework)
	}
	info, _ := v.Cluster()
	return taskOf(v, t.ofApp, info.ID)
}

// findTasks returns the tasks of a framework that have an id. "" stands for any.
func findTasks(v state.View, framework, id string) (all []foundTask) {
	if info, _ := v.Cluster(); framework == "" || framework == info.ID {
		for t := range appTasks(v, v.Tasks()) {
			if id == "" || string(t.id()) == id {
				all = append(all, foundTask{placed: t.PlacedAt, ofApp: t})
			}
		}
	}
	for f := range v.Frameworks() {
		if framework != "" && framework != string(f.ID) {
			continue
		}
		for t := range frameworkTasks(v, f.ID) {
			if id == "" || t.ID == id {
				all = append(all, foundTask{placed: t.CreatedAt, ofFramework: t})
			}
		}
	}
	return all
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
