package launch

import (
	"fmt"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

func TestRoutedPortsAreProbedWhereEdgesReachThem(t *testing.T) {
	t.Parallel()
	a := &dcos.App{
		Ports:  []dcos.PortDef{{Name: "a", Protocol: "tcp", ContainerPort: 80}, {Name: "b", Protocol: "tcp", ContainerPort: 81}},
		Routes: []dcos.Route{{Host: "a.example"}}, Labels: map[string]string{"HAPROXY_1_GROUP": "external", "HAPROXY_1_VHOST": "b.example"},
		Pod: &dcos.Pod{Containers: []dcos.PodContainer{{Kind: dcos.ContainerInit}, {Endpoints: []dcos.Endpoint{{Name: "a"}, {Name: "b"}}}}},
	}
	for _, row := range []struct {
		network  dcos.NetworkMode
		second   uint16 // host port
		features uint32 // old agents cannot probe, or cannot give up
		want     string
	}{
		{dcos.NetworkBridge, 31001, 0, ""},
		{dcos.NetworkBridge, 31001, 2, "31000 false 1 0;"},
		{dcos.NetworkBridge, 31001, 3, "31000 false 1 0;31001 false 1 60000;"},
		{dcos.NetworkOverlay, 0, 3, "80 false 1 0;81 false 1 60000;"},
	} {
		got := ""
		a.Network = row.network
		for _, c := range Listening(a, &dcos.Task{Ports: []uint16{31000, row.second}}, row.features) {
			got += fmt.Sprintf("%d %v %d %d;", c.Port, c.Local, c.Container, c.GraceMillis)
		}
		if got != row.want {
			t.Errorf("%+v: got %q", row, got)
		}
	}
}

func TestOnlyThePortsOfAComposeServiceAreAlternatives(t *testing.T) {
	t.Parallel()
	for label, want := range map[string]bool{traffic.LabelCompose: true, "other": false} {
		checks := make([]dcos.Check, 2)
		AnyPort(&dcos.App{Labels: map[string]string{label: "web"}}, checks)
		if got := checks[0].Name != "" && checks[0].Name == checks[1].Name; got != want {
			t.Errorf("%s: got %+v", label, checks)
		}
	}
}
