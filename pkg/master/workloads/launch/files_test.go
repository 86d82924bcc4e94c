package launch

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func member() (*dcos.App, *dcos.Task, *dcos.Node) {
	pod := &dcos.App{
		ID: "/db/node-0", Member: &dcos.Member{Service: "/db", Pod: "node"}, Env: map[string]string{"DCOS_IP": "mine"},
		Pod: &dcos.Pod{
			Containers: []dcos.PodContainer{
				{Name: "db", Image: "db:1", Mounts: []dcos.PodMount{{Volume: "data", Path: "/data"}}, Files: []dcos.File{
					{Path: "/etc/db.conf", Parts: []dcos.FilePart{{Text: "ip="}, {Fact: dcos.FactIP}, {Text: "\nzone="}, {Fact: dcos.FactZone}}},
					{Path: "/etc/key", Mode: 0o400, Parts: []dcos.FilePart{{Secret: []byte("sealed")}}},
				}},
				{Name: "log"},
			},
			Volumes: []dcos.VolumeMount{{ContainerPath: "data", Borrow: "v1"}},
		},
	}
	return pod, &dcos.Task{ID: "db_node-0.instance-1._app.1", App: pod.ID}, &dcos.Node{ID: "n1", IP: "10.0.0.7", Hostname: "h1", Region: "eu"}
}

func TestFilesHaveFactsOfTheNodeAndOpenedSecrets(t *testing.T) {
	t.Parallel()
	pod, task, node := member()
	l := New(pod, task, node)
	open := func(sealed []byte) ([]byte, error) { return append([]byte("opened "), sealed...), nil }
	if err := Files(&l, pod, node, nil, nil, open); err != nil {
		t.Fatal(err)
	}
	want := []dcos.LaunchFile{
		{Path: "/etc/db.conf", Mode: 0o444, Text: []byte("ip=10.0.0.7\nzone=default"), Plain: true},
		{Path: "/etc/key", Mode: 0o400, Text: []byte("opened sealed"), Secrets: []byte("opened sealed\x00")},
	}
	if d := cmp.Diff(want, l.Containers[0].Launch.Files); d != "" {
		t.Errorf("files (-want +got):\n%s", d)
	}
	if n := len(l.Containers[1].Launch.Files); n != 0 {
		t.Errorf("the other container has %d files", n)
	}
}

func TestAFileWhoseSecretCannotBeOpenedIsNamed(t *testing.T) {
	t.Parallel()
	pod, task, node := member()
	l := New(pod, task, node)
	err := Files(&l, pod, node, nil, nil, func([]byte) ([]byte, error) { return nil, dcos.ErrInvalid })
	if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "/etc/key") {
		t.Errorf("error %v", err)
	}
}

func TestOnlyServicesGetTheFactsOfTheirNodeAsVariables(t *testing.T) {
	t.Parallel()
	pod, task, node := member()
	env := New(pod, task, node).Containers[0].Launch.Env
	for name, want := range map[string]string{"DCOS_IP": "10.0.0.7", "DCOS_HOSTNAME": "h1", "DCOS_NODE": "n1", "DCOS_ZONE": "default", "DCOS_REGION": "eu"} {
		if env[name] != want {
			t.Errorf("%s is %q, want %q", name, env[name], want)
		}
	}
	pod.Member = nil
	env = New(pod, task, node).Containers[0].Launch.Env
	if _, set := env["DCOS_ZONE"]; set || env["DCOS_IP"] != "mine" {
		t.Errorf("a pod of no service has %v", env)
	}
}

func TestBorrowedVolumesAreMountedWithoutBeingTheTasksOwn(t *testing.T) {
	t.Parallel()
	pod, task, node := member()
	l := New(pod, task, node)
	if d := cmp.Diff([]dcos.Mount{{Target: "data", Volume: "v1", Borrowed: true}}, l.Mounts); d != "" {
		t.Errorf("mounts of the pod (-want +got):\n%s", d)
	}
	if d := cmp.Diff([]dcos.Mount{{Target: "/data", Volume: "v1", Borrowed: true}}, l.Containers[0].Launch.Mounts); d != "" {
		t.Errorf("mounts of the container (-want +got):\n%s", d)
	}
	if pod.Resident() {
		t.Error("the pod waits for a reservation of its own")
	}
}

func TestFactsAndSecretsAreEscapedAndAnInstanceKeepsItsRack(t *testing.T) {
	t.Parallel()
	pod, task, node := member()
	node.Zone = "c"
	pod.Pod.Containers[0].Files = []dcos.File{{Path: "/f", Parts: []dcos.FilePart{
		{Fact: dcos.FactRack, Escapes: []string{"property"}},
		{Text: " of "},
		{Fact: dcos.FactRacks},
		{Secret: []byte(` it's\`), Escapes: []string{"property", "shell"}},
	}}}
	for want, racks := range map[string]map[string]string{
		`K\u00F6ln of 2\ it'\''s\\`: {"node-0": "Köln", "node-1": "b", "node-2": "b", "node-x-0": "d"},
		`c of 3\ it'\''s\\`:         {"node-1": "a", "node-2": "b"},
	} {
		l := New(pod, task, node)
		if err := Files(&l, pod, node, racks, nil, func(b []byte) ([]byte, error) { return b, nil }); err != nil {
			t.Fatal(err)
		}
		if got := string(l.Containers[0].Launch.Files[0].Text); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTheTaskOfARunGetsItsFiles(t *testing.T) {
	t.Parallel()
	var l dcos.Launch
	a := &dcos.App{Run: &dcos.RunOf{}, Files: []dcos.File{{Path: "conf"}}}
	if err := Files(&l, a, &dcos.Node{}, nil, nil, nil); err != nil || len(l.Files) != 1 {
		t.Errorf("files %+v, %v", l.Files, err)
	}
}
