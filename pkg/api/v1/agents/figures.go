package agents

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Limits of reading figures.
const (
	// FiguresFresh is how long a reading answers all who ask, so that they cannot load a service.
	FiguresFresh = 5 * time.Second
	// FiguresTimeout is the time of an instance, well within the 10 s of a scrape.
	FiguresTimeout = 4 * time.Second
	MaxReading     = 16 << 10
	// AgentFiguresPath is not below the paths that masters pass on for users: a query holds a command.
	AgentFiguresPath = "/internal/figures"
)

// FigureReader reads the figures of an agent's containers. *health.Prober implements it.
type FigureReader interface {
	Figures(ctx context.Context, q dcos.FigureQuery) (map[string]float64, error)
}

// FigureReading is an agent's answer to a dcos.FigureQuery.
type FigureReading struct {
	Values map[string]float64 `json:"values,omitempty"`
	Why    string             `json:"why,omitempty"`
}

func (a *agentServer) figures(w http.ResponseWriter, r *http.Request) error {
	var q dcos.FigureQuery
	if err := api.ReadJSON(r, &q); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), FiguresTimeout)
	defer cancel()
	values, err := a.Figures.Figures(ctx, q)
	out := FigureReading{Values: values}
	if err != nil {
		out.Why = fmt.Sprintf("%.300s", err)
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}
