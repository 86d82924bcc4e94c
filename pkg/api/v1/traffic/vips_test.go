package traffic

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
)

func TestVirtualIPsAreListedAndExplained(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/a","cmd":"serve","cpus":0.1,"instances":2,"portDefinitions":[{"protocol":"udp,tcp","labels":{"VIP_0":"/web:80","VIP_1":"10.0.0.1:8443","VIP_2":"web"}}]}`)
	w.App(t, `{"id":"/b","cmd":"serve","cpus":0.1,"portDefinitions":[{"labels":{"VIP_0":"/web:80","VIP_1":"/web:79"}}]}`)
	w.Run("/a", "n1")
	all, err := w.As(t, "reader").VIPs(t.Context(), client.Query{})
	if err != nil || len(all.Items) != 2 {
		t.Fatalf("%+v, %v", all, err)
	}
	if got := all.Items[0]; got.Name != "10.0.0.1" || got.Address != "" || !strings.Contains(got.Problem, "master m1") || got.Ports[0].Backends != 0 {
		t.Errorf("the address of a master: %+v", got)
	}
	row, _ := w.View().VirtualIP("web.marathon")
	if d := cmp.Diff(client.VIP{Name: "web.marathon.l4lb.thisdcos.directory", Address: row.Addr, Ports: []client.VIPPort{
		{Port: 79, Protocol: "tcp", Apps: []string{"/b"}},
		{Port: 80, Protocol: "tcp", Apps: []string{"/a", "/b"}, Backends: 2},
		{Port: 80, Protocol: "udp", Apps: []string{"/a"}, Backends: 2},
	}}, all.Items[1]); d != "" {
		t.Error(d)
	}
	for want, app := range map[string]string{
		"directory:80 leads to 2 ready instances of 2 apps": "/a", "10.0.0.1:8443 has no effect": "/a", `"VIP_2" has no effect`: "/a",
		"directory:79 refuses connections": "/b",
	} {
		why, err := w.Admin.Why(t.Context(), app)
		if err != nil || !slices.ContainsFunc(why.Traffic, func(d string) bool { return strings.Contains(d, want) }) {
			t.Errorf("%s: %q, %v; want %q", app, why.Traffic, err, want)
		}
	}
}
