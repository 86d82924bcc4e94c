package traffic

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func onNetworks(id, networks string) string {
	return `{"id":"` + id + `","cmd":"serve","cpus":0.1,"mem":32,"networks":[` + networks + `],"container":{"type":"MESOS","portMappings":[{"containerPort":80,"labels":{"VIP_0":"` + id + `:80"}}]}}`
}

func TestNetworksAreListedAndTheirRangesChangeOnlyWhileUnused(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	set := func(in client.NetworkRanges, kind error, words string) {
		t.Helper()
		_, dry := w.Admin.Try(func(c *client.Client) error { return c.SetNetworkRanges(ctx, in) })
		for _, err := range []error{dry, w.Admin.SetNetworkRanges(ctx, in)} {
			if !errors.Is(err, kind) || err != nil && !strings.Contains(err.Error(), words) {
				t.Errorf("%+v: %v, want %v with %q", in, err, kind, words)
			}
		}
	}
	set(client.NetworkRanges{}, dcos.ErrInvalid, "give overlayRange")
	set(client.NetworkRanges{OverlayRange: "172.20.0.0/16", VIPRange: "nonsense"}, dcos.ErrInvalid, "nonsense")
	set(client.NetworkRanges{OverlayRange: "198.18.0.0/16", VIPRange: "172.21.0.0/16"}, nil, "")
	w.App(t, onNetworks("/web", `{},{"name":"shop"}`))
	w.App(t, onNetworks("/db", `{"name":"shop"}`))
	w.Settle()
	set(client.NetworkRanges{OverlayRange: "172.20.0.0/16"}, dcos.ErrConflict, "scale the apps")
	set(client.NetworkRanges{VIPRange: "172.22.0.0/16"}, dcos.ErrConflict, "2 virtual IPs are in use")
	set(client.NetworkRanges{VIPRange: "172.22.0.0/16", Force: true}, nil, "")
	got, err := w.Admin.Networks(ctx)
	want := client.Networks{
		OverlayRange: "198.18.0.0/16", VIPRange: "172.22.0.0/16", BlocksUsed: 2, Blocks: 1792, Problems: []client.NetworkProblem{},
		Networks: []client.NetworkUse{{Name: "dcos", Apps: []string{"/web"}, Tasks: 1, Nodes: 1}, {Name: "shop", Apps: []string{"/db", "/web"}, Tasks: 2, Nodes: 1}},
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	tasks, err := w.Admin.AppTasks(ctx, "/db")
	if err != nil || len(tasks) != 1 || len(tasks[0].Ports) != 0 || !strings.HasPrefix(tasks[0].IPAddresses[0].IPAddress, "198.18.32.") {
		t.Errorf("Marathon's task is %+v (%v), want an address on the overlay and no host port", tasks, err)
	}
}

func TestJoiningANetworkTakesAGrantExceptForTheDefaultOne(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	grants := []client.Grant{{Path: "/apps", Actions: []string{"full"}}, {Path: "/networks/blog", Actions: []string{"write"}}}
	if _, err := w.Admin.CreateUser(ctx, client.User{ID: "ann", Password: v1test.Password, Grants: grants}); err != nil {
		t.Fatal(err)
	}
	ann := w.As(t, "ann")
	w.App(t, onNetworks("/db", `{"name":"shop"}`))
	w.Settle()
	for _, tt := range []struct {
		id, doc string
		want    error
	}{
		{"/a", onNetworks("/a", `{}`), nil},
		{"/b", onNetworks("/b", `{},{"name":"blog"}`), nil},
		{"/c", onNetworks("/c", `{"name":"blog"},{"name":"shop"}`), dcos.ErrDenied},
		{"/a", `{"networks":[{"name":"shop"}]}`, dcos.ErrDenied},
		{"/db", `{"cmd":"spy"}`, dcos.ErrDenied},
		{"/db", `{"instances":2}`, nil},
	} {
		put := func(c *client.Client) error {
			_, err := c.PutApp(ctx, tt.id, []byte(tt.doc), client.Write{Force: true})
			return err
		}
		_, dry := ann.Try(put)
		for _, err := range []error{dry, put(ann)} {
			if !errors.Is(err, tt.want) || err != nil && !strings.Contains(err.Error(), "write on /networks/shop") {
				t.Errorf("%s %s: %v, want %v", tt.id, tt.doc, err, tt.want)
			}
		}
	}
	if err := ann.SetNetworkRanges(ctx, client.NetworkRanges{OverlayRange: "172.20.0.0/16"}); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("a grant for one network changes the ranges: %v", err)
	}
}
