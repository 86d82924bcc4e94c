package compose

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/dcos-go/dcos/pkg/manifest"
)

// WebServer returns the service that has or publishes a port, and the name of that port. 0 stands
// for the likeliest one. The project's own services come first, since others with a web page are
// often tools for its database; then ports that are open to all.
func WebServer(ctx context.Context, o Options, port uint16) (service, name string, err error) {
	c, err := convert(ctx, o)
	if err != nil {
		return "", "", err
	}
	usual, best := []uint32{4000, 5000, 8000, 8080, 3000, 80}, -1 // the likeliest last
	for _, id := range sortedKeys(c.services) {
		s := c.services[id]
		for _, m := range s.maps {
			target, _ := m["containerPort"].(uint32)
			as, open := s.published(target)
			score := slices.Index(usual, target) + 1
			asked := port != 0 && (target == uint32(port) || as == fmt.Sprint(port))
			if m["protocol"] != "tcp" || !asked && (port != 0 || score == 0) {
				continue
			}
			if s.servesOwnCode() {
				score += 100
			}
			if open {
				score += 10
			}
			if score > best {
				best, service, name = score, id, fmt.Sprint(m["name"])
			}
		}
	}
	if best < 0 {
		return "", "", manifest.Problems{{File: o.Files[0], Text: "no service has the port of a web server under ports or expose: name one that it has with --port, or run `dcos apply` without a host name"}}
	}
	return service, name, nil
}

// published returns the number under which a port is published, or "", and whether that is on all addresses.
func (s *service) published(target uint32) (as string, open bool) {
	i := slices.IndexFunc(s.Ports, func(p types.ServicePortConfig) bool { return p.Target == target })
	if i < 0 {
		return "", false
	}
	ip, err := netip.ParseAddr(s.Ports[i].HostIP)
	return s.Ports[i].Published, err != nil || ip.IsUnspecified()
}

// servesOwnCode reports whether the service has a build, or stands in front of one that has.
func (s *service) servesOwnCode() bool {
	return s.Build != nil || slices.ContainsFunc(sortedKeys(s.DependsOn), func(name string) bool { return s.project.Services[name].Build != nil })
}
