package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	orderTimeout = 10 * time.Second
	maxReport    = state.MaxEntry * 7 / 8 // bytes; an inventory must fit into the log
)

// Order sends the leader's order to an agent, and returns its report.
func Order[Report any](ctx context.Context, g *Gateway, node dcos.NodeID, path string, o any) (report Report, err error) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	body, err := json.Marshal(o)
	if err != nil {
		return report, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://agent"+path, bytes.NewReader(body))
	if err != nil {
		return report, err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := g.Ask(node, req)
	if err != nil {
		return report, err
	}
	defer res.Body.Close()
	if body, err = io.ReadAll(io.LimitReader(res.Body, maxReport)); err != nil {
		return report, err
	}
	if res.StatusCode != http.StatusOK {
		return report, fmt.Errorf("its agent answers %s: %.200s", res.Status, body)
	}
	err = json.Unmarshal(body, &report)
	return report, err
}

// OrderRoute returns the agent's end of Order.
func OrderRoute[In, Report any](log *slog.Logger, path, summary string, obey func(context.Context, In) (Report, error)) api.Route {
	return api.Route{
		Method: http.MethodPost, Pattern: path, Access: api.Permitted, Need: auth.Permission{Path: "/nodes", Action: auth.ActionWrite},
		Doc: api.Doc{Summary: summary, Answers: api.JSON(http.StatusOK, *new(Report))},
		Handler: api.Handle(log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
			var o In
			if err := json.NewDecoder(io.LimitReader(r.Body, wire.MaxFrame)).Decode(&o); err != nil { // a newer master may add fields
				return fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
			}
			report, err := obey(r.Context(), o)
			if err == nil {
				api.WriteJSON(w, http.StatusOK, report)
			}
			return err
		}),
	}
}
