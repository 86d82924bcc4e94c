package launch

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestAPodsLaunchHasOneLaunchForEachContainer(t *testing.T) {
	t.Parallel()
	p := &dcos.Pod{
		Volumes: []dcos.VolumeMount{{ContainerPath: "shared"}, {ContainerPath: "etc", HostPath: "/etc/x"}, {ContainerPath: "data", Persistent: &dcos.PersistentVolume{Size: 1000}}},
		Containers: []dcos.PodContainer{
			{
				Name: "web", Args: []string{"serve"}, NoEntrypoint: true, Image: "web:1", Need: resource.Set{CPUs: 1000, Mem: 64000}, Env: map[string]string{"A": "own", "HOST": "mine"},
				Endpoints: []dcos.Endpoint{{Name: "http-in", Protocol: "tcp", ContainerPort: 80, Mapped: true}, {Name: "admin", ContainerPort: 81}},
				Mounts:    []dcos.PodMount{{Volume: "shared", Path: "www", ReadOnly: true}, {Volume: "data", Path: "/data"}},
			},
			{Name: "log", Kind: dcos.ContainerSidecar, Cmd: "tail", User: "nobody", Mounts: []dcos.PodMount{{Volume: "shared", Path: "in"}, {Volume: "etc", Path: "/conf"}}},
		},
	}
	app := &dcos.App{
		ID: "/pod", Pod: p, Need: p.Need(), Ports: p.Ports(), User: "web", Network: dcos.NetworkBridge, Env: map[string]string{"A": "pod", "B": "pod"},
		HealthChecks: []dcos.Check{{Purpose: dcos.ForHealth, Probe: dcos.ProbeTCP, Local: true, PortName: "admin"}},
	}
	row := dcos.NewTaskID("/pod", 1, 0, 2)
	l := New(app, &dcos.Task{ID: row, App: "/pod", Epoch: 9, Need: app.Need, Ports: []uint16{31000}, Hold: &dcos.TaskHold{Volumes: []dcos.VolumeID{"v1"}}}, &dcos.Node{Hostname: "h"})
	if l.Task != row || l.Image != "" || len(l.Containers) != 2 || l.Bridge == nil || l.Bridge.Ports[0].Task != 80 || l.Checks[0].Port != 81 {
		t.Fatalf("launch of the pod: %+v", l)
	}
	web, log := l.Containers[0].Launch, l.Containers[1].Launch
	if web.Task != dcos.ContainerTaskID(row, "web") || web.Instance != l.Instance || web.Epoch != 9 || web.Image != "web:1" || web.User != "web" || log.User != "nobody" || web.Process == nil || !web.Process.NoEntrypoint {
		t.Errorf("launch of a container: %+v", web)
	}
	if diff := cmp.Diff([]dcos.Mount{{Target: "www", Shared: "shared", ReadOnly: true}, {Target: "/data", Volume: "v1", Size: 1000}}, web.Mounts); diff != "" {
		t.Errorf("mounts, -want +got:\n%s", diff)
	}
	if diff := cmp.Diff([]dcos.Mount{{Target: "in", Shared: "shared"}, {Target: "/conf", HostPath: "/etc/x"}}, log.Mounts); diff != "" {
		t.Errorf("mounts, -want +got:\n%s", diff)
	}
	for name, want := range map[string]string{
		"A": "own", "B": "pod", "HOST": "h", "MARATHON_CONTAINER_ID": "web", "MESOS_TASK_ID": string(web.Task), "MARATHON_CONTAINER_RESOURCE_MEM": "64.0",
		"ENDPOINT_HTTP_IN": "80", "EP_HOST_HTTP_IN": "31000", "EP_CONTAINER_ADMIN": "81",
	} {
		if web.Env[name] != want {
			t.Errorf("%s is %q, want %q", name, web.Env[name], want)
		}
	}
}
