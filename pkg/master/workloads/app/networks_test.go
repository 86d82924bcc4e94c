package app_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
)

func TestWhatIsWrongWithANetworkIsRefusedByItsField(t *testing.T) {
	t.Parallel()
	const bridge = `"networks":[{"mode":"container/bridge"}]`
	for _, tt := range []struct{ name, doc, path, words string }{
		{"a name that is none", `"networks":[{"mode":"container","name":"a,b"}]`, "/networks(0)/name", "small letters"},
		{"IPv6", `"networks":[{"name":"dcos6"}]`, "/networks(0)/name", "not supported yet"},
		{"one network twice", `"networks":[{},{"name":"dcos"}]`, "/networks", "twice"},
		{"a named network and a bridge", `"networks":[{},{"mode":"container/bridge"}]`, "/networks", "expected one"},
		{"too many networks", `"networks":[` + strings.Repeat(`{},`, dcos.MaxNetworks) + `{}]`, "/networks", "8 or less"},
		{"a port for one of the networks", `"networks":[{},{"name":"a"}],"container":{"type":"MESOS","portMappings":[{"networkNames":["a"]}]}`, "/container/portMappings(0)/networkNames", "open on all"},
		{"another mode", `"networks":[{"mode":"overlay"}]`, "/networks(0)/mode", "enum"},
		{"a bridge with a name", `"networks":[{"mode":"container/bridge","name":"x"}]`, "/networks(0)/name", "must not be given"},
		{"a bridge with labels", `"networks":[{"mode":"container/bridge","labels":{"a":"b"}}]`, "/networks(0)/labels", "has no effect"},
		{"two networks", `"networks":[{"mode":"host"},{"mode":"container/bridge"}]`, "/networks", "expected one"},
		{"port definitions on a bridge", bridge + `,"portDefinitions":[{"port":0}]`, "/portDefinitions", "container.portMappings"},
		{"mappings on the host's network", `"container":{"type":"MESOS","portMappings":[{"containerPort":80}]}`, "/container/portMappings", "container/bridge"},
		{"a port out of range", bridge + `,"container":{"type":"MESOS","portMappings":[{"containerPort":65536}]}`, "/container/portMappings(0)/containerPort", ""},
		{"a host port out of range", bridge + `,"container":{"type":"MESOS","portMappings":[{"hostPort":-1}]}`, "/container/portMappings(0)/hostPort", ""},
		{"a protocol", bridge + `,"container":{"type":"MESOS","portMappings":[{"protocol":"sctp"}]}`, "/container/portMappings(0)/protocol", "enum"},
		{"an unknown field", bridge + `,"container":{"type":"MESOS","portMappings":[{"containerport":80}]}`, "/container/portMappings(0)/containerport", "containerPort"},
		{"named networks of a mapping", bridge + `,"container":{"type":"MESOS","portMappings":[{"networkNames":["a"]}]}`, "/container/portMappings(0)/networkNames", "not among"},
		{"one host port twice", bridge + `,"container":{"type":"MESOS","portMappings":[{"hostPort":8000},{"hostPort":8000,"protocol":"udp"}]}`, "/container/portMappings(1)/hostPort", "twice"},
		{"one name twice", bridge + `,"container":{"type":"MESOS","portMappings":[{"name":"a"},{"name":"a"}]}`, "/container/portMappings", "unique"},
		{"one service port twice", bridge + `,"container":{"type":"MESOS","portMappings":[{"servicePort":80},{"servicePort":80}]}`, "/container/portMappings", "unique"},
		{"mappings in both places", `"container":{"docker":{"image":"x","network":"BRIDGE","portMappings":[{}]},"portMappings":[{},{}]}`, "/container/portMappings", "together"},
		{"networks and the deprecated field for another", `"networks":[{"mode":"host"}],"container":{"docker":{"image":"x","network":"BRIDGE"}}`, "/container/docker/network", "must not contradict"},
		{"no network", `"container":{"docker":{"image":"x","network":"NONE"}}`, "/container/docker/network", "not supported yet"},
		{"an address on the host's network", `"ipAddress":{},"container":{"docker":{"image":"x","network":"HOST"}}`, "/ipAddress", "USER"},
		{"an address beside networks", bridge + `,"ipAddress":{}`, "/ipAddress", "together"},
		{"an address with groups", `"ipAddress":{"groups":["a"]}`, "/ipAddress/groups", "not supported yet"},
	} {
		_, err := app.Parse([]byte(`{"id":"a","cmd":"sleep 1",` + tt.doc + `}`))
		var bad *dcos.InvalidFields
		if !errors.As(err, &bad) {
			t.Errorf("%s: got %v, want a refusal of %s", tt.name, err, tt.path)
			continue
		}
		found := false
		for _, f := range bad.Fields {
			found = found || f.Path == tt.path && strings.Contains(f.Code+" "+f.Rule, tt.words)
		}
		if !found {
			t.Errorf("%s: got %v, want %s with %q", tt.name, bad.Fields, tt.path, tt.words)
		}
	}
}

func TestMergeChangesTheNetworkAsMarathonDoes(t *testing.T) {
	t.Parallel()
	web := []dcos.PortDef{{Protocol: "tcp", Name: "http", ContainerPort: 80, HostPort: 8000}}
	const mapped = `"container":{"type":"MESOS","portMappings":[{"containerPort":80,"hostPort":8000,"name":"http"}]}`
	none := []dcos.PortDef{{Protocol: "tcp", Name: "default"}}
	for _, tt := range []struct {
		name, stored, patch string
		network             dcos.NetworkMode
		ports               []dcos.PortDef
	}{
		{"scaling keeps the ports", `"networks":[{"mode":"container/bridge"}],` + mapped, `{"instances":2}`, dcos.NetworkBridge, web},
		{"no definitions are none", `"networks":[{"mode":"container/bridge"}],` + mapped, `{"portDefinitions":[],"ports":[]}`, dcos.NetworkBridge, web},
		{"another container has its own", `"networks":[{"mode":"container/bridge"}],` + mapped, `{"container":{"type":"MESOS"}}`, dcos.NetworkBridge, none},
		{"an empty list is none", `"networks":[{"mode":"container/bridge"}],` + mapped, `{"container":{"type":"MESOS","portMappings":[]}}`, dcos.NetworkBridge, nil},
		{"from the host to a bridge", `"ports":[1234]`, `{"networks":[{"mode":"container/bridge"}],` + mapped + `}`, dcos.NetworkBridge, web},
		{"without mappings", `"ports":[1234]`, `{"networks":[{"mode":"container/bridge"}]}`, dcos.NetworkBridge, none},
		{"back to the host", `"networks":[{"mode":"container/bridge"}],` + mapped, `{"networks":[{"mode":"host"}]}`, dcos.NetworkHost, none},
		{"back to the host with ports", `"networks":[{"mode":"container/bridge"}],` + mapped, `{"networks":[],"ports":[7]}`, dcos.NetworkHost, []dcos.PortDef{{Port: 7, Protocol: "tcp"}}},
	} {
		stored, err := app.Parse([]byte(`{"id":"a","cmd":"sleep 1",` + tt.stored + `}`))
		if err != nil {
			t.Fatal(err)
		}
		got, err := app.Merge(stored, []byte(tt.patch))
		if err != nil {
			t.Errorf("%s: %v", tt.name, err)
			continue
		}
		if d := cmp.Diff(tt.ports, got.Ports); d != "" || got.Network != tt.network {
			t.Errorf("%s: network %d, want %d; ports:\n%s", tt.name, got.Network, tt.network, d)
		}
	}
}

// The host ports of a task with its own network are in its environment, and its
// launch maps them to container ports.
func TestALaunchTellsWhereHostPortsLead(t *testing.T) {
	t.Parallel()
	a, err := app.Parse([]byte(`{"id":"a","cmd":"sleep 1","networks":[{"mode":"container/bridge"}],"container":{"type":"MESOS","portMappings":[
		{"containerPort":80,"name":"http"},{"containerPort":53,"protocol":"udp,tcp"},{"containerPort":0}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	l := launch.New(&a, &dcos.Task{ID: "t", App: "/a", Ports: []uint16{31001, 31002, 31003}}, &dcos.Node{})
	want := &dcos.Bridge{Ports: []dcos.PortMap{{Host: 31001, Task: 80, TCP: true}, {Host: 31002, Task: 53, TCP: true, UDP: true}, {Host: 31003, Task: 31003, TCP: true}}}
	if d := cmp.Diff(want, l.Bridge); d != "" {
		t.Errorf("differs:\n%s", d)
	}
	for name, want := range map[string]string{
		"PORT": "31001", "PORT0": "31001", "PORT_80": "31001", "PORT_HTTP": "31001", "PORT_53": "31002", "PORT_31003": "31003", "PORTS": "31001,31002,31003",
	} {
		if got := l.Env[name]; got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}
