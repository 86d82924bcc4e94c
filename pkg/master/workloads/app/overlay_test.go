package app_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
)

func overlayPorts(a *dcos.App) string {
	var all []string
	for _, p := range a.Ports {
		all = append(all, fmt.Sprint(p.ContainerPort, map[bool]string{false: fmt.Sprint("<", p.HostPort)}[p.Private]))
	}
	return strings.Join(all, " ")
}

func TestEveryFormOfANamedNetworkLeadsToTheOverlay(t *testing.T) {
	t.Parallel()
	const shop = `"networks":[{"mode":"container","name":"shop"}],"container":{"type":"MESOS","portMappings":[{"containerPort":80}]}`
	for _, tt := range []struct {
		doc, patch string
		networks   dcos.Networks
		ports      string
	}{
		{`"networks":[{}]`, ``, "dcos", "8080"},
		{`"networks":[{"mode":"container","name":"shop"},{"name":"dcos"}]`, ``, "dcos,shop", "8080"},
		{`"networks":[{}],"container":{"type":"MESOS","portMappings":[{"containerPort":8080,"hostPort":0,"networkNames":["dcos"]},{},{"containerPort":53,"hostPort":null}]}`, ``, "dcos", "8080<0 8081 53"},
		{`"container":{"docker":{"image":"x","network":"USER","portMappings":[{"containerPort":80}]}}`, ``, "dcos", "80"},
		{`"container":{"docker":{"image":"x","network":"USER"}},"ipAddress":{"networkName":"shop","groups":[]}`, ``, "shop", "8080"},
		{`"ipAddress":{"discovery":{"ports":[{"number":80,"name":"http"}]}}`, ``, "dcos", "80"},
		{shop, `{"instances":2}`, "shop", "80"},
		{shop, `{"container":{"docker":{"image":"x","network":"USER"}}}`, "shop", "8080"},
		{shop, `{"ipAddress":{}}`, "shop", "80"},
		{shop, `{"container":null}`, "shop", "8080"},
		{shop, `{"networks":[{}]}`, "dcos", "80"},
		{shop, `{"networks":[{"mode":"container/bridge"}]}`, "", "80<0"},
		{shop, `{"networks":null}`, "", "0<0"},
	} {
		a, err := app.Parse([]byte(`{"id":"a","cmd":"sleep 1",` + tt.doc + `}`))
		if err == nil && tt.patch != "" {
			a, err = app.Merge(a, []byte(tt.patch))
		}
		if err == nil {
			err = a.Check()
		}
		if err != nil || a.Overlay != tt.networks || overlayPorts(&a) != tt.ports {
			t.Errorf("%s %s: networks %q and ports %q (%v), want %q and %q", tt.doc, tt.patch, a.Overlay, overlayPorts(&a), err, tt.networks, tt.ports)
			continue
		}
		text, _ := json.Marshal(app.Render(&a))
		if again, err := app.Parse(text); err != nil || again.Overlay != a.Overlay || overlayPorts(&again) != tt.ports {
			t.Errorf("%s is read back as %+v (%v)", text, again, err)
		}
	}
}

func TestALaunchOnTheOverlayHasItsAddressAndContainerPorts(t *testing.T) {
	t.Parallel()
	a, err := app.Parse([]byte(`{"id":"a","cmd":"sleep 1","networks":[{"name":"shop"}],"container":{"type":"MESOS","portMappings":[
		{"containerPort":80,"name":"http"},{"containerPort":90,"hostPort":0}]},
		"healthChecks":[{"protocol":"HTTP"},{"protocol":"TCP","portIndex":1},{"protocol":"MESOS_TCP"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	l := launch.New(&a, &dcos.Task{ID: "t", App: "/a", Ports: []uint16{0, 31002}, Hold: &dcos.TaskHold{IP: "10.196.0.1", Overlay: true}}, &dcos.Node{})
	if d := cmp.Diff(&dcos.Bridge{Ports: []dcos.PortMap{{Host: 31002, Task: 90, TCP: true}}, IP: "10.196.0.1", Networks: "shop"}, l.Bridge); d != "" {
		t.Errorf("differs:\n%s", d)
	}
	for name, want := range map[string]string{"PORT0": "80", "PORT_80": "80", "PORT_HTTP": "80", "PORT1": "31002", "PORT_90": "31002", "PORT": "31002", "PORTS": "31002,80"} {
		if got := l.Env[name]; got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	if got := fmt.Sprint(l.Checks[0].Port, l.Checks[1].Port, l.Checks[2].Port); got != "80 90 80" {
		t.Errorf("the checks probe the ports %s", got)
	}
	if launch.Needs(&a).In(2) {
		t.Error("an agent from before the overlay may run it")
	}
}

func TestAPodsEndpointsTakeHostPortsOnTheOverlayOnlyIfTheyAsk(t *testing.T) {
	t.Parallel()
	a, err := app.ParsePod([]byte(`{"id":"/p","networks":[{"mode":"container","name":"shop"}],"containers":[{"name":"c","resources":{"cpus":0.1,"mem":32},
		"exec":{"command":{"shell":"serve"}},"endpoints":[{"name":"db","containerPort":5432,"networkNames":["shop"]},{"name":"web","containerPort":80,"hostPort":0}]}]}`))
	if err != nil || a.Check() != nil {
		t.Fatal(err, a.Check())
	}
	text, _ := json.Marshal(app.RenderPod(&a))
	if again, err := app.ParsePod(text); err != nil || again.Overlay != "shop" || overlayPorts(&again) != "5432 80<0" {
		t.Errorf("%s is read back as %+v (%v)", text, again, err)
	}
	env := launch.New(&a, &dcos.Task{ID: "t", App: "/p", Ports: []uint16{0, 31002}}, &dcos.Node{}).Containers[0].Launch.Env
	if got := fmt.Sprintf("%q", []string{env["EP_HOST_DB"], env["ENDPOINT_DB"], env["EP_HOST_WEB"]}); got != `["" "5432" "31002"]` {
		t.Errorf("the variables are %s", got)
	}
}
