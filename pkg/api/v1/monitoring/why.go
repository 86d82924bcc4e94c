package monitoring

import (
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/agents"
	"github.com/dcos-go/dcos/pkg/api/v1/data"
	"github.com/dcos-go/dcos/pkg/api/v1/frameworks"
	"github.com/dcos-go/dcos/pkg/api/v1/scheduling"
	"github.com/dcos-go/dcos/pkg/api/v1/traffic"
	"github.com/dcos-go/dcos/pkg/api/v1/workloads"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// why explains why an app's instances do not run.
func (s *server) why(w http.ResponseWriter, r *http.Request) error {
	id, err := dcos.ParseAppID(r.PathValue("app"))
	if err != nil {
		return err
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	if why, failed, ok := workloads.WhyJobOrRun(v, string(id), s.State.Time()); ok {
		why.Log = agents.LastWords(s.Server, r, v, failed)
		api.WriteJSON(w, http.StatusOK, why)
		return nil
	}
	why, err := workloads.Explain(v, id, s.State.Time())
	if err != nil {
		return err
	}
	why.Traffic = append(traffic.WhyVIPs(v, id), traffic.WhyTraffic(s.Server, traffic.EdgeFactsOf(s.Server, v, api.AsksForPast(r)), id)...)
	if !api.AsksForPast(r) {
		why.Size = scheduling.WhySize(s.Server, v, id)
	}
	why.Details = append(why.Details, workloads.WhyNoGrowth(s.Server, r, v, id)...)
	why.Details = append(why.Details, data.WhyBackups(s.Server, v, id)...)
	scheduling.ExplainScaling(s.Server, r, v, &why)
	frameworks.ExplainNamesake(v, id, &why)
	why.Log = agents.LastWords(s.Server, r, v, agents.FailingTask(v, id, s.State.Time()))
	api.WriteJSON(w, http.StatusOK, why)
	return nil
}
