package traffic

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

func (s *server) vips(w http.ResponseWriter, r *http.Request) error {
	return endpoint.Page(s.Server, w, r, state.View.VIPNames, func(name string) string { return name }, vipRow, map[string]api.Column[client.VIP]{
		"name":    endpoint.Text(func(v client.VIP) string { return v.Name }),
		"address": endpoint.Text(func(v client.VIP) string { return v.Address }),
	})
}

func vipRow(v state.View, name string) client.VIP {
	out := client.VIP{Name: traffic.VIPHost(name), Ports: []client.VIPPort{}}
	if row, ok := v.VirtualIP(name); ok {
		out.Address = row.Addr
	} else {
		out.Problem = cmp.Or(v.VIPProblem(name), "its address was in use: restart the app to ask for it again")
	}
	for id := range v.VIPApps(name) {
		row, _ := v.App(id)
		for _, vip := range traffic.VIPs(row.App) {
			if vip.Name == name && vip.TCP {
				addVIPPort(&out, client.VIPPort{Port: int(vip.Port), Protocol: "tcp"}, id, vipBackends(v, row, vip))
			}
			if vip.Name == name && vip.UDP {
				addVIPPort(&out, client.VIPPort{Port: int(vip.Port), Protocol: "udp"}, id, vipBackends(v, row, vip))
			}
		}
	}
	return out
}

// addVIPPort counts the backends of an app in a port, and keeps the ports sorted.
func addVIPPort(to *client.VIP, port client.VIPPort, app dcos.AppID, backends int) {
	i, found := slices.BinarySearchFunc(to.Ports, port, func(a, b client.VIPPort) int {
		return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
	})
	if !found {
		to.Ports = slices.Insert(to.Ports, i, port)
	}
	p := &to.Ports[i]
	p.Apps, p.Backends = slices.Compact(append(p.Apps, string(app))), p.Backends+backends
}

// vipBackends counts the tasks of an app to which a virtual IP leads.
func vipBackends(v state.View, row *state.AppRow, vip traffic.VIP) (n int) {
	if _, ok := v.VirtualIP(vip.Name); !ok || row.Deleting {
		return 0
	}
	for t := range v.TasksOf(row.App.ID) {
		if own, ok := v.AppVersion(t.App, t.Version); ok && traffic.Serves(t) {
			if _, ok := traffic.PortIn(row.App, vip.Index, own); ok {
				n++
			}
		}
	}
	return n
}

// WhyVIPs says where the virtual IPs of an app lead, or why they have no effect.
func WhyVIPs(v state.View, id dcos.AppID) []string {
	row, ok := v.App(id)
	if !ok {
		return nil
	}
	out := traffic.VIPProblems(row.App)
	for _, vip := range traffic.VIPs(row.App) {
		all := vipRow(v, vip.Name)
		i := slices.IndexFunc(all.Ports, func(p client.VIPPort) bool { return p.Port == int(vip.Port) && slices.Contains(p.Apps, string(id)) })
		switch port := all.Ports[i]; {
		case all.Problem != "":
			out = append(out, fmt.Sprintf("the virtual IP %s has no effect: %s", vip, all.Problem))
		case port.Backends == 0:
			out = append(out, fmt.Sprintf("the virtual IP %s refuses connections, because no instance is ready", vip))
		case len(port.Apps) > 1:
			out = append(out, fmt.Sprintf("the virtual IP %s leads to %s of %d apps, which `dcos vip list` names", vip, english.Count(port.Backends, "ready instance"), len(port.Apps)))
		default:
			out = append(out, fmt.Sprintf("the virtual IP %s leads to %s", vip, english.Count(port.Backends, "ready instance")))
		}
	}
	return slices.Compact(out)
}
