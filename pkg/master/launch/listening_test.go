package launch

import (
	"fmt"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestRoutedPortsAreProbedWhereEdgesReachThem(t *testing.T) {
	t.Parallel()
	a := &dcos.App{
		Ports:  []dcos.PortDef{{Name: "a", Protocol: "tcp", ContainerPort: 80}, {Name: "b", Protocol: "tcp", ContainerPort: 81}},
		Routes: []dcos.Route{{Host: "a.example"}}, Labels: map[string]string{"HAPROXY_1_GROUP": "external", "HAPROXY_1_VHOST": "b.example"},
		Pod: &dcos.Pod{Containers: []dcos.PodContainer{{Kind: dcos.ContainerInit}, {Endpoints: []dcos.Endpoint{{Name: "a"}, {Name: "b"}}}}},
	}
	// Old agents cannot probe, or cannot give up.
	for features, want := range map[uint32]string{0: "", 2: "31000 false 1 0;", 3: "31000 false 1 0;81 true 1 60000;"} {
		got := ""
		for _, c := range Listening(a, &dcos.Task{Ports: []uint16{31000, 0}}, features) {
			got += fmt.Sprintf("%d %v %d %d;", c.Port, c.Local, c.Container, c.GraceMillis)
		}
		if got != want {
			t.Errorf("features %d: got %q, want %q", features, got, want)
		}
	}
}
