package launch

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// appEnv returns the variables that Marathon sets for an app's task, or Mesos for a framework's.
func appEnv(a *dcos.App, t *dcos.Task, n *dcos.Node) map[string]string {
	if a.Framework != nil {
		return frameworkEnv(a, t, n)
	}
	env := map[string]string{
		"MESOS_TASK_ID":                   string(t.ID),
		"MARATHON_APP_ID":                 string(a.ID),
		"MARATHON_APP_VERSION":            t.Version.String(),
		"MARATHON_APP_RESOURCE_CPUS":      decimal(a.Need.CPUs),
		"MARATHON_APP_RESOURCE_MEM":       decimal(a.Need.Mem),
		"MARATHON_APP_RESOURCE_DISK":      decimal(a.Need.Disk),
		"MARATHON_APP_RESOURCE_GPUS":      fmt.Sprint(a.Need.GPUs),
		"MARATHON_APP_ENFORCE_GROUP_ROLE": "FALSE",
		"HOST":                            n.Hostname,
	}
	if a.Container != nil && a.Container.Type == "DOCKER" && a.Container.Image != "" {
		env["MARATHON_APP_DOCKER_IMAGE"] = a.Container.Image
	}
	addLabels(env, a.Labels)
	if a.Labels[traffic.LabelCompose] != "" { // many images take HOST and PORT for where to listen
		delete(env, "HOST")
	} else {
		addPorts(env, a, t.Ports)
	}
	if a.Run != nil {
		addRun(env, a.Run, t)
	}
	return env
}

// addRun sets the variables that tell a task of a run what it is.
func addRun(env map[string]string, r *dcos.RunOf, t *dcos.Task) {
	env["DCOS_RUN_ID"], env["DCOS_RUN_ATTEMPT"] = string(r.Run), fmt.Sprint(t.Attempt)
	if r.Job != "" {
		env["DCOS_JOB_ID"] = string(r.Job)
	}
	if r.Array {
		env["DCOS_ARRAY_INDEX"] = fmt.Sprint(t.Ordinal)
	}
}

// containerEnv returns the environment of one container of a pod. As in Marathon,
// and unlike for apps and frameworks, the system's variables win over the definition's.
func containerEnv(a *dcos.App, c *dcos.PodContainer, t, pod *dcos.Task, n *dcos.Node) map[string]string {
	if a.Framework != nil {
		env := frameworkEnv(a, pod, n)
		maps.Copy(env, c.Env)
		return env
	}
	env := make(map[string]string, len(a.Env)+len(c.Env)+16)
	maps.Copy(env, a.Env)
	maps.Copy(env, c.Env)
	maps.Copy(env, map[string]string{
		"HOST":                             n.Hostname,
		"MESOS_TASK_ID":                    string(t.ID),
		"MESOS_EXECUTOR_ID":                dcos.InstanceOf(t.ID),
		"MARATHON_APP_ID":                  string(a.ID),
		"MARATHON_APP_VERSION":             t.Version.String(),
		"MARATHON_CONTAINER_ID":            c.Name,
		"MARATHON_CONTAINER_RESOURCE_CPUS": decimal(c.Need.CPUs),
		"MARATHON_CONTAINER_RESOURCE_MEM":  decimal(c.Need.Mem),
		"MARATHON_CONTAINER_RESOURCE_DISK": decimal(c.Need.Disk),
		"MARATHON_CONTAINER_RESOURCE_GPUS": fmt.Sprint(c.Need.GPUs),
		"MARATHON_APP_ENFORCE_GROUP_ROLE":  "FALSE",
	})
	if a.Managed() {
		for fact, value := range facts(n) {
			env["DCOS_"+strings.ToUpper(fact)] = value
		}
	}
	labels := maps.Clone(a.Labels)
	if labels == nil {
		labels = make(map[string]string, len(c.Labels))
	}
	maps.Copy(labels, c.Labels)
	addLabels(env, labels)
	addEndpoints(env, a.Pod, pod.Ports)
	return env
}

// Marathon does not pass on labels whose key or value is this long or longer.
const maxLabelKey, maxLabelValue = 512 - 19, 512

func addLabels(env, labels map[string]string) {
	var names []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if len(key) >= maxLabelKey || len(labels[key]) >= maxLabelValue {
			continue
		}
		name := labelName(key)
		names = append(names, name)
		env["MARATHON_APP_LABEL_"+name] = labels[key]
	}
	env["MARATHON_APP_LABELS"] = strings.Join(names, " ")
}

// labelName returns a label's key in upper case, with an underscore for each
// run of characters that names of variables cannot have.
func labelName(key string) string {
	var b strings.Builder
	replaced := false
	for _, c := range []byte(strings.ToUpper(key)) {
		if (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' {
			b.WriteByte(c)
			replaced = false
		} else if !replaced {
			b.WriteByte('_')
			replaced = true
		}
	}
	return b.String()
}

// addPorts sets PORT, PORTS, PORT<index>, PORT_<number> and PORT_<NAME> to host
// ports, or to the container port where there is none. Those come last in PORTS.
func addPorts(env map[string]string, a *dcos.App, ports []uint16) {
	if len(ports) == 0 {
		return
	}
	var all, private []string
	for i, p := range ports {
		text := fmt.Sprint(p)
		if i < len(a.Ports) && a.Ports[i].Private {
			text = fmt.Sprint(a.Ports[i].ContainerPort)
			private = append(private, text)
		} else {
			all = append(all, text)
		}
		env[fmt.Sprintf("PORT%d", i)] = text
		if i >= len(a.Ports) {
			continue
		}
		number := a.Ports[i].Port
		if a.Network != dcos.NetworkHost {
			number = a.Ports[i].ContainerPort
		}
		if number == 0 {
			number = p
		}
		env[fmt.Sprintf("PORT_%d", number)] = text
		if name := a.Ports[i].Name; name != "" {
			env["PORT_"+strings.ToUpper(name)] = text
		}
	}
	all = append(all, private...)
	env["PORT"], env["PORTS"] = all[0], strings.Join(all, ",")
}

// addEndpoints sets the ports of all endpoints of a pod: each container gets
// them all.
func addEndpoints(env map[string]string, p *dcos.Pod, ports []uint16) {
	for i := range p.Containers {
		for _, e := range p.Containers[i].Endpoints {
			name, hostPort := strings.Map(endpointRune, e.Name), uint16(0)
			if (e.Mapped || e.Private) && len(ports) > 0 {
				hostPort, ports = ports[0], ports[1:]
			}
			if e.Mapped {
				env["EP_HOST_"+name] = fmt.Sprint(hostPort)
			}
			containerPort := e.ContainerPort
			if containerPort == 0 {
				containerPort = hostPort
			}
			env["EP_CONTAINER_"+name] = fmt.Sprint(containerPort)
			env["ENDPOINT_"+name] = fmt.Sprint(containerPort)
		}
	}
}

// endpointRune maps a character of an endpoint's name to one of a variable's
// name.
func endpointRune(c rune) rune {
	switch {
	case c >= 'a' && c <= 'z':
		return c - 'a' + 'A'
	case c >= 'A' && c <= 'Z', c >= '0' && c <= '9':
		return c
	}
	return '_'
}

// decimal formats a scalar as Java does, with at least one decimal place.
func decimal(s resource.Scalar) string {
	text := s.String()
	if strings.Contains(text, ".") {
		return text
	}
	return text + ".0"
}
