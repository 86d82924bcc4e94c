package traffic

import (
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Without returns a definition that no longer asks for some of its routes. A host of labels goes
// with all its paths.
func Without(a *dcos.App, routes []dcos.Route) dcos.App {
	unwanted := func(r dcos.Route) bool {
		return slices.ContainsFunc(routes, func(o dcos.Route) bool { return o.Group == r.Group && o.Address() == r.Address() })
	}
	out := *a
	out.Routes, out.Labels = nil, maps.Clone(a.Labels)
	for i, r := range Routes(a)[:len(a.Routes)] {
		if !unwanted(r) {
			out.Routes = append(out.Routes, a.Routes[i])
		}
	}
	for range out.Ports { // a later port may ask for what an earlier one gives up
		for _, r := range Routes(&out)[len(out.Routes):] {
			if unwanted(r) {
				dropFromLabels(out.Labels, &r)
			}
		}
	}
	return out
}

func dropFromLabels(labels map[string]string, r *dcos.Route) {
	p := port{index: int(r.Port)}
	if r.Host == "" {
		labels[p.key("PORT")] = "0"
		return
	}
	labels[p.key("VHOST")] = strings.Join(slices.DeleteFunc(words(labels[p.key("VHOST")]), func(name string) bool {
		host, _ := ParseHost(name) // "" for what is no host
		return host == r.Host
	}), ",")
}
