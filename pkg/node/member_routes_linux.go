package node

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// memberRoute is where a master forwards a join to the leader, and where a
// wiped master asks to become a member again.
const memberRoute = "/dcos/v1/internal/masters"

// newMember is a master that wants to become a member.
type newMember struct {
	dcos.Master
	Replaces dcos.MasterID `json:",omitempty"` // its id before its data was wiped
}

// callLeader sends a request to the leader, which must be another master.
func (m *master) callLeader(ctx context.Context, method, route string, body any) error {
	l, _ := m.raft.Leadership()
	if l.Leader == 0 || l.Leader == m.files.id {
		return dcos.NotLeader{}
	}
	return request(ctx, m.masterPeer(l.Leader), method, route, body, nil)
}

// post posts a document to another master and decodes the answer; see request.
func post(ctx context.Context, to *api.Peer, route string, body, into any) error {
	return request(ctx, to, http.MethodPost, route, body, into)
}

// request sends a document to another master. It decodes the answer into the
// value that into points to, unless into is nil.
func request(ctx context.Context, to *api.Peer, method, route string, body, into any) error {
	b, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("encode %T: %w", body, err)
	}
	r, err := http.NewRequestWithContext(ctx, method, route, bytes.NewReader(b))
	if err != nil {
		return fmt.Errorf("call another master: %w", err)
	}
	answer, err := to.RoundTrip(r)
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

// members returns the routes that change the group of masters.
func (m *master) members() api.Dialect {
	d := api.Dialect{Name: "members", WriteError: api.WriteProblem}
	add := func(method, pattern string, place api.Place, doc api.Doc, h func(r *http.Request) (any, error)) {
		d.Routes = append(d.Routes, api.Route{
			Method: method, Pattern: pattern, Access: api.Permitted, AnsweredBy: place, Doc: doc,
			Need: auth.Permission{Path: "/cluster/masters", Action: auth.ActionWrite},
			Handler: api.Handle(m.log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
				out, err := h(r)
				if err == nil {
					api.WriteJSON(w, http.StatusOK, out)
				}
				return err
			}),
		})
	}
	empty := struct{}{}
	does := func(summary string, params ...api.Param) api.Doc {
		return api.Doc{Summary: summary, Params: params, Answers: api.JSON(http.StatusOK, empty)}
	}
	remove := does("Remove a master", api.Param{Name: "leave", Type: false, Text: "Remove it even if it is alive."})
	add(http.MethodDelete, "/dcos/v1/masters/{id}", api.LeaderOnly, remove, func(r *http.Request) (any, error) {
		leave, err := api.Flag(r.URL.Query(), "leave", false)
		if err != nil {
			return nil, err
		}
		return empty, m.removeMaster(r.Context(), r.PathValue("id"), leave)
	})
	add(http.MethodPost, "/dcos/v1/masters/{id}/promote", api.LeaderOnly, does("Give a master a vote"), func(r *http.Request) (any, error) {
		return empty, m.setVote(r.Context(), r.PathValue("id"), true)
	})
	add(http.MethodPost, "/dcos/v1/masters/{id}/demote", api.LeaderOnly, does("Take a master's vote away"), func(r *http.Request) (any, error) {
		return empty, m.setVote(r.Context(), r.PathValue("id"), false)
	})
	add(http.MethodPost, "/dcos/v1/masters/{id}/lead", api.LeaderOnly, does("Make a master the leader"), func(r *http.Request) (any, error) {
		id, err := m.findMaster(r.PathValue("id"))
		if err != nil {
			return nil, err
		}
		return empty, m.raft.Transfer(r.Context(), id)
	})
	add(http.MethodPost, memberRoute, api.LeaderOnly, api.Doc{}, func(r *http.Request) (any, error) {
		var row newMember
		if err := readFromMaster(r, "forward joins", &row); err != nil {
			return nil, err
		}
		return empty, m.addMaster(r.Context(), row.Master, row.Replaces)
	})
	add(http.MethodPost, startRoute, api.AnyMaster, api.Doc{}, func(r *http.Request) (any, error) {
		var s start
		if err := readFromMaster(r, "report their starts", &s); err != nil {
			return nil, err
		}
		return m.checkStart(r.Context(), s), nil
	})
	add(http.MethodPost, rentedRoute, api.LeaderOnly, api.Doc{}, m.takeNews)
	add(http.MethodPost, visitsRoute, api.LeaderOnly, api.Doc{}, m.takeVisits)
	d.Routes = append(d.Routes, m.snapshotRoute())
	return d
}

// readFromMaster decodes a document that only masters may send.
func readFromMaster(r *http.Request, what string, into any) error {
	if api.PrincipalOf(r.Context()).Kind != auth.KindNode {
		return fmt.Errorf("%w: only masters may %s", dcos.ErrDenied, what)
	}
	return api.ReadJSON(r, into)
}

// snapshotRoute returns the route that streams the whole state. The state
// contains password hashes, so the route requires permission to write and is
// not a GET.
func (m *master) snapshotRoute() api.Route {
	return api.Route{
		Method: http.MethodPost, Pattern: "/dcos/v1/snapshot", Access: api.Permitted, Stream: true,
		Need: auth.Permission{Path: "/cluster/snapshot", Action: auth.ActionWrite},
		Doc: api.Doc{
			Summary: "Download the whole state, as a backup",
			Details: "The header X-Dcos-Index holds its log index.",
			Params:  []api.Param{{Name: "plain", Type: false, Text: "If present, leave out the cover that is added for the dcos command line."}},
			Answers: []api.Answer{{Status: http.StatusOK, Media: "application/octet-stream"}},
		},
		Handler: func(w http.ResponseWriter, r *http.Request) {
			begun := false
			// Command lines that can keep a snapshot of a later version say so.
			covered := strings.HasPrefix(r.UserAgent(), "dcos/") && !r.URL.Query().Has("plain")
			err := m.raft.WriteSnapshot(r.Context(), covered, func(index dcos.Index) (io.Writer, error) {
				begun = true
				w.Header().Set("Content-Type", "application/octet-stream")
				w.Header().Set("X-Dcos-Index", strconv.FormatUint(uint64(index), 10))
				return w, nil
			})
			switch {
			case err == nil:
			case !begun:
				api.WriteProblem(w, r, err)
			default:
				m.log.Warn("sending a snapshot failed", "err", err)
				panic(http.ErrAbortHandler) // or the client would take it for complete
			}
		},
	}
}
