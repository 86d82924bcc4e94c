package v1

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
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// figuresFresh is how long a reading answers all who ask, so that they cannot load a service.
	figuresFresh = 5 * time.Second
	// figuresTimeout is the time of an instance, well within the 10 s of a scrape.
	figuresTimeout = 4 * time.Second
	maxReading     = 16 << 10
	// agentFiguresPath is not below the paths that masters pass on for users: a query holds a command.
	agentFiguresPath = "/internal/figures"
)

// FigureReader reads the figures of an agent's containers. *health.Prober implements it.
type FigureReader interface {
	Figures(ctx context.Context, q dcos.FigureQuery) (map[string]float64, error)
}

// figureReading is an agent's answer to a dcos.FigureQuery.
type figureReading struct {
	Values map[string]float64 `json:"values,omitempty"`
	Why    string             `json:"why,omitempty"`
}

func (a *agentServer) figures(w http.ResponseWriter, r *http.Request) error {
	var q dcos.FigureQuery
	if err := api.ReadJSON(r, &q); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), figuresTimeout)
	defer cancel()
	values, err := a.Figures.Figures(ctx, q)
	out := figureReading{Values: values}
	if err != nil {
		out.Why = fmt.Sprintf("%.300s", err)
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func (s *server) addFigures(rt *Router) {
	rt.Get("figures/{id...}", "/apps", s.figures, shows[client.Figures]("Read the figures of a service from its instances")).By(api.LeaderOnly)
	rt.Get("metrics/targets", "/metrics", s.metricsTargets, shows[[]client.MetricsTarget]("List the ports on which tasks serve metrics, for Prometheus"))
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
	maps.DeleteFunc(m.of, func(_ dcos.AppID, f sharedFigures) bool { return now.Sub(f.begun) >= figuresFresh })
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
	ctx, cancel := context.WithTimeout(ctx, figuresTimeout+time.Second/2)
	defer cancel()
	sources := service.FigureSources(v, row)
	readings := make([]figureReading, len(sources))
	var asking sync.WaitGroup
	for i, from := range sources {
		if readings[i].Why = from.Why; from.Why != "" {
			continue
		}
		asking.Go(func() {
			if err := s.askFigures(ctx, from, &readings[i]); err != nil {
				readings[i] = figureReading{Why: err.Error()}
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

func (s *server) askFigures(ctx context.Context, from service.FigureSource, into *figureReading) error {
	if s.Agents == nil {
		return fmt.Errorf("%w: this master reaches no agents", dcos.ErrUnavailable)
	}
	body, err := json.Marshal(from.Query)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://agent"+agentFiguresPath, bytes.NewReader(body))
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
		return json.NewDecoder(io.LimitReader(res.Body, maxReading)).Decode(into)
	case http.StatusNotFound:
		return fmt.Errorf("the agent of node %s cannot read figures: upgrade it", from.Node)
	}
	return fmt.Errorf("the agent of node %s answers with status %d", from.Node, res.StatusCode)
}

// addReading adds what an instance has told of the figures that it was asked for.
func addReading(out *client.Figures, from *service.FigureSource, got figureReading) {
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

func (s *server) figureMetrics(ctx context.Context, x *exposition, v state.View) {
	rows := slices.Collect(v.Services())
	all := make([]client.Figures, len(rows))
	var asking sync.WaitGroup
	for i, row := range rows {
		asking.Go(func() { all[i] = s.figuresOf(ctx, v, row) })
	}
	asking.Wait()
	for _, of := range all {
		if len(of.Figures) > 0 {
			x.add("dcos_service_unread_instances", "Instances whose figures could not be read.", float64(len(of.Unread)), labels("service", of.Service))
		}
		for _, f := range of.Figures {
			for _, name := range slices.Sorted(maps.Keys(f.Instances)) {
				x.add("dcos_service_figure", "A figure that an instance of a service reports about itself.", f.Instances[name],
					labels("service", of.Service, "pod", f.Pod, "member", name, "figure", f.Name))
			}
		}
	}
}
