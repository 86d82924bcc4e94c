package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Call sends a document to the other machine. It decodes the answer into the
// value that into points to, unless into is nil.
func (p *Peer) Call(ctx context.Context, method, route string, body, into any) error {
	b, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("encode %T: %w", body, err)
	}
	r, err := http.NewRequestWithContext(ctx, method, route, bytes.NewReader(b))
	if err != nil {
		return fmt.Errorf("call another master: %w", err)
	}
	answer, err := p.RoundTrip(r)
	if err != nil {
		return fmt.Errorf("call another master: %w: %w", dcos.ErrUnavailable, err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, 64<<10))
	switch {
	case err != nil:
		return fmt.Errorf("call another master: %w: %w", dcos.ErrUnavailable, err)
	case answer.StatusCode == http.StatusConflict:
		return fmt.Errorf("%w: the other master answered: %.500s", dcos.ErrConflict, text)
	case answer.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%w: the other master answered: %.500s", dcos.ErrNotFound, text)
	case answer.StatusCode != http.StatusOK && answer.StatusCode != http.StatusNoContent:
		return fmt.Errorf("%w: the other master answered %d: %.500s", dcos.ErrUnavailable, answer.StatusCode, text)
	case into == nil:
		return nil
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("call another master: %w: decode the answer: %w", dcos.ErrUnavailable, err)
	}
	return nil
}

// PeerRoute returns a route for Peer.Call. It needs the permission to change the masters, and answers
// with what h returns.
func PeerRoute(log *slog.Logger, pattern string, by Place, h func(*http.Request) (any, error)) Route {
	return Route{
		Method: http.MethodPost, Pattern: pattern, Access: Permitted, AnsweredBy: by,
		Need: auth.Permission{Path: "/cluster/masters", Action: auth.ActionWrite},
		Handler: Handle(log, WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
			out, err := h(r)
			if err == nil {
				WriteJSON(w, http.StatusOK, out)
			}
			return err
		}),
	}
}

// FromMaster gives h a document that only masters may send. what completes "only masters may".
func FromMaster[T any](what string, h func(context.Context, T) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		if PrincipalOf(r.Context()).Kind != auth.KindNode {
			return nil, fmt.Errorf("%w: only masters may %s", dcos.ErrDenied, what)
		}
		var in T
		if err := ReadJSON(r, &in); err != nil {
			return nil, err
		}
		return h(r.Context(), in)
	}
}
