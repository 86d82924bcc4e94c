package monitoring

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/agents"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) addFigures(rt *endpoint.Router) {
	rt.Get("figures/{id...}", "/apps", s.figures, endpoint.Shows[client.Figures]("Read the figures of a service from its instances")).By(api.LeaderOnly)
	rt.Get("metrics/targets", "/metrics", s.metricsTargets, endpoint.Shows[[]client.MetricsTarget]("List the ports on which tasks serve metrics, for Prometheus"))
}

func (s *server) figures(w http.ResponseWriter, r *http.Request) error {
	id, err := dcos.ParseAppID(r.PathValue("id"))
	if err != nil {
		return err
	}
	if api.AsksForPast(r) {
		return fmt.Errorf("%w: figures have no history: the package prometheus keeps one", dcos.ErrInvalid)
	}
	v := s.State.Local(r)
	row, ok := v.Service(id)
	if !ok {
		return fmt.Errorf("%w: service %s: `dcos service list` shows what is installed", dcos.ErrNotFound, id)
	}
	api.WriteJSON(w, http.StatusOK, s.figuresOf(r.Context(), v, row))
	return nil
}

// figureMemo holds the readings that are fresh or under way.
type figureMemo struct {
	mu sync.Mutex
	of map[dcos.AppID]sharedFigures // guarded by mu
}

type sharedFigures struct {
	begun time.Time
	get   func() client.Figures
}

// figuresOf returns the figures of a service, which the caller must not change.
func (s *server) figuresOf(ctx context.Context, v state.View, row *dcos.Service) client.Figures {
	m, now := &s.readings, time.Now()
	m.mu.Lock()
	maps.DeleteFunc(m.of, func(_ dcos.AppID, f sharedFigures) bool { return now.Sub(f.begun) >= agents.FiguresFresh })
	f, ok := m.of[row.ID]
	if !ok {
		if m.of == nil {
			m.of = map[dcos.AppID]sharedFigures{}
		}
		f = sharedFigures{now, sync.OnceValue(func() client.Figures { return s.readFigures(context.WithoutCancel(ctx), v, row) })}
		m.of[row.ID] = f
	}
	m.mu.Unlock()
	return f.get()
}

// readFigures asks all instances at once, so that silent ones delay the answer only once.
func (s *server) readFigures(ctx context.Context, v state.View, row *dcos.Service) client.Figures {
	ctx, cancel := context.WithTimeout(ctx, agents.FiguresTimeout+time.Second/2)
	defer cancel()
	sources := service.FigureSources(v, row)
	readings := make([]agents.FigureReading, len(sources))
	var asking sync.WaitGroup
	for i, from := range sources {
		if readings[i].Why = from.Why; from.Why != "" {
			continue
		}
		asking.Go(func() {
			if err := s.askFigures(ctx, from, &readings[i]); err != nil {
				readings[i] = agents.FigureReading{Why: err.Error()}
			}
		})
	}
	asking.Wait()
	out := client.Figures{Service: string(row.ID), ReadAt: s.State.Time().String(), Figures: []client.Figure{}, Unread: map[string]string{}}
	for i := range sources {
		addReading(&out, &sources[i], readings[i])
	}
	return out
}

func (s *server) askFigures(ctx context.Context, from service.FigureSource, into *agents.FigureReading) error {
	if s.Agents == nil {
		return fmt.Errorf("%w: this master reaches no agents", dcos.ErrUnavailable)
	}
	body, err := json.Marshal(from.Query)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://agent"+agents.AgentFiguresPath, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := s.Agents.Ask(from.Node, req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	switch res.StatusCode {
	case http.StatusOK:
		return json.NewDecoder(io.LimitReader(res.Body, agents.MaxReading)).Decode(into)
	case http.StatusNotFound:
		return fmt.Errorf("the agent of node %s cannot read figures: upgrade it", from.Node)
	}
	return fmt.Errorf("the agent of node %s answers with status %d", from.Node, res.StatusCode)
}

// addReading adds what an instance has told of the figures that it was asked for.
func addReading(out *client.Figures, from *service.FigureSource, got agents.FigureReading) {
	if got.Why != "" {
		out.Unread[from.Name] = got.Why
	}
	for _, asked := range from.Query.Figures {
		at := slices.IndexFunc(out.Figures, func(f client.Figure) bool { return f.Name == asked.Name && f.Pod == from.Pod })
		if at < 0 {
			at = len(out.Figures)
			out.Figures = append(out.Figures, client.Figure{
				Name: asked.Name, Pod: from.Pod, Title: asked.Title, Unit: asked.Unit, Total: asked.Total, Instances: map[string]float64{},
			})
		}
		n, ok := got.Values[asked.Name]
		if !ok {
			continue
		}
		f := &out.Figures[at]
		switch f.Instances[from.Name] = n; {
		case f.Value == nil:
		case f.Total == "max":
			n = max(n, *f.Value)
		case f.Total == "min":
			n = min(n, *f.Value)
		default:
			n = max(-math.MaxFloat64, min(n+*f.Value, math.MaxFloat64)) // JSON has no infinity
		}
		f.Value = &n
	}
}

func (s *server) figureMetrics(ctx context.Context, x *endpoint.Exposition, v state.View) {
	rows := slices.Collect(v.Services())
	all := make([]client.Figures, len(rows))
	var asking sync.WaitGroup
	for i, row := range rows {
		asking.Go(func() { all[i] = s.figuresOf(ctx, v, row) })
	}
	asking.Wait()
	for _, of := range all {
		if len(of.Figures) > 0 {
			x.Add("dcos_service_unread_instances", "Instances whose figures could not be read.", float64(len(of.Unread)), endpoint.Labels("service", of.Service))
		}
		for _, f := range of.Figures {
			for _, name := range slices.Sorted(maps.Keys(f.Instances)) {
				x.Add("dcos_service_figure", "A figure that an instance of a service reports about itself.", f.Instances[name],
					endpoint.Labels("service", of.Service, "pod", f.Pod, "member", name, "figure", f.Name))
			}
		}
	}
}
