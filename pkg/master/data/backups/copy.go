package backups

import (
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// CopyOf returns the definition for an app that is restored beside another. It takes none of the
// other's clients: it has no routes, aliases, virtual IPs or service ports in common with it.
func CopyOf(old *dcos.App, id dcos.AppID, instances uint32) dcos.App {
	a := *old
	a.ID, a.Instances, a.Labels = id, instances, withoutTraffic(a.Labels)
	a.Routes, a.Aliases, a.Dependencies, a.Autoscale = nil, nil, nil, nil
	a.Ports = slices.Clone(a.Ports)
	for i := range a.Ports {
		if a.Ports[i].Labels = withoutTraffic(a.Ports[i].Labels); !a.RequirePorts {
			a.Ports[i].Port = 0
		}
	}
	if a.Pod == nil {
		return a
	}
	a.Pod = new(*a.Pod)
	a.Pod.Containers = slices.Clone(a.Pod.Containers)
	for i := range a.Pod.Containers {
		c := &a.Pod.Containers[i]
		c.Endpoints = slices.Clone(c.Endpoints)
		for j := range c.Endpoints {
			c.Endpoints[j].Labels = withoutTraffic(c.Endpoints[j].Labels)
		}
	}
	return a
}

func withoutTraffic(labels map[string]string) map[string]string {
	labels = maps.Clone(labels)
	maps.DeleteFunc(labels, func(key, _ string) bool {
		return slices.ContainsFunc([]string{"VIP", "HAPROXY_", "DCOS_SERVICE_", "DCOS_PACKAGE_"}, func(prefix string) bool {
			return strings.HasPrefix(strings.ToUpper(key), prefix)
		})
	})
	return labels
}
