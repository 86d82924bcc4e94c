package present

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
)

func TestAServiceIsListedAndStreamedWithItsPodsAndExplained(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	w.App(t, `{"id":"/a","cmd":"sleep 1","cpus":0.1}`)
	w.App(t, `{"id":"/z","cmd":"sleep 1","cpus":0.1}`)
	cmd, err := service.Install(w.View(), dcos.ServiceConfig{
		Service: "/ring", Package: "ring", Version: "1.0", Spec: "pods: {node: {count: 2, image: ring, command: [ring]}}",
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	next, _ := v1test.Listen(t, w.Admin, client.Topics{Names: []string{"services"}})
	v1test.Until(t, next, "end of the snapshot", func(e client.Event) bool { return e.Op == "ping" })
	w.Do(cmd)
	w.Settle() // the only machine has a place for one instance
	v1test.Until(t, next, "the service runs with one instance", func(e client.Event) bool {
		s, _ := client.Row[client.Service](e)
		return e.Key == "/ring" && s.Kind == "service" && s.Running == 1 && s.Waiting == 1
	})
	all, err := w.Admin.Services(ctx, client.Query{})
	if err != nil {
		t.Fatal(err)
	}
	var ids []string
	for _, s := range all.Items {
		ids = append(ids, s.ID+" "+s.Kind+" "+s.Service)
	}
	if d := cmp.Diff([]string{"/a  ", "/ring service ", "/ring/node-0  /ring", "/ring/node-1  /ring", "/z  "}, ids); d != "" {
		t.Error(d)
	}
	one, err := w.Admin.Service(ctx, "/ring")
	if err != nil || one.State != "deploying" || one.Running != 1 || one.Instances != 2 || one.Waiting != 1 || one.Package != "ring" || !userWords()["service "+one.Status] {
		t.Errorf("service %+v, %v", one, err)
	}
	why, err := w.Admin.Why(ctx, "/ring")
	text := strings.Join(append(why.Details, why.Summary), "\n")
	if err != nil || why.Running != 1 || why.Wanted != 2 || len(why.Funnel) == 0 || !strings.Contains(text, "node-1: it waits for a machine") || !strings.Contains(text, "plan deploy is under way") {
		t.Errorf("why %+v, %v", why, err)
	}
}
