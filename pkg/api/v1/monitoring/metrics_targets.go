package monitoring

import (
	"cmp"
	"net/http"
	"net/netip"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// The labels of a port with metrics, as in DC/OS.
const (
	labelMetricsFormat   = "DCOS_METRICS_FORMAT"
	labelMetricsEndpoint = "DCOS_METRICS_ENDPOINT"
)

// metricsTargets lists unhealthy and unreachable tasks too: a scraper should see them fail.
func (s *server) metricsTargets(w http.ResponseWriter, _ *http.Request) error {
	v, out := s.State.Feed.View(), []client.MetricsTarget{}
	for t := range v.Tasks() {
		if t.State == dcos.TaskRunning {
			out = append(out, metricsTargetsOf(v, t)...)
		}
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func metricsTargetsOf(v state.View, t *dcos.Task) (out []client.MetricsTarget) {
	def, ok := v.AppVersion(t.App, t.Version)
	if !ok {
		return nil
	}
	for i, port := range def.Ports {
		if !strings.EqualFold(port.Labels[labelMetricsFormat], "prometheus") {
			continue
		}
		n, ok := v.Node(t.Node)
		if !ok {
			return nil
		}
		ip, _ := netip.ParseAddr(n.IP) // without one, the target is not valid
		if at, _ := traffic.Target(def, t, ip, i); at.IsValid() {
			out = append(out, client.MetricsTarget{Targets: []string{at.String()}, Labels: map[string]string{
				"app": string(t.App), "task": string(t.ID), "hostname": n.Hostname,
				"__metrics_path__": cmp.Or(port.Labels[labelMetricsEndpoint], "/metrics"),
			}})
		}
	}
	return out
}
