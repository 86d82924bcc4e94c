package member

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// Routes returns the routes that change the group of masters, with more that masters call.
func (m *Member) Routes(more ...api.Route) api.Dialect {
	change := func(verb, summary string, do func(r *http.Request, id string) error) api.Route {
		route := api.PeerRoute(m.Log, "/dcos/v1/masters/{id}"+verb, api.LeaderOnly, func(r *http.Request) (any, error) {
			return struct{}{}, do(r, r.PathValue("id"))
		})
		route.Doc = api.Doc{Summary: summary, Answers: api.JSON(http.StatusOK, struct{}{})}
		return route
	}
	remove := change("", "Remove a master", func(r *http.Request, id string) error {
		leave, err := api.Flag(r.URL.Query(), "leave", false)
		if err != nil {
			return err
		}
		return m.removeMaster(r.Context(), id, leave)
	})
	remove.Method, remove.Doc.Params = http.MethodDelete, []api.Param{{Name: "leave", Type: false, Text: "Remove it even if it is alive."}}
	own := []api.Route{
		remove,
		change("/promote", "Give a master a vote", func(r *http.Request, id string) error { return m.setVote(r.Context(), id, true) }),
		change("/demote", "Take a master's vote away", func(r *http.Request, id string) error { return m.setVote(r.Context(), id, false) }),
		change("/lead", "Make a master the leader", func(r *http.Request, text string) error {
			id, err := m.findMaster(text)
			if err != nil {
				return err
			}
			return m.Raft.Transfer(r.Context(), id)
		}),
		api.PeerRoute(m.Log, masterdir.MemberRoute, api.LeaderOnly, api.FromMaster("forward joins", func(ctx context.Context, row masterdir.NewMember) (any, error) {
			return struct{}{}, m.addMaster(ctx, row.Master, row.Replaces)
		})),
		api.PeerRoute(m.Log, startRoute, api.AnyMaster, api.FromMaster("report their starts", func(ctx context.Context, s start) (any, error) {
			return m.checkStart(ctx, s), nil
		})),
	}
	return api.Dialect{Name: "members", WriteError: api.WriteProblem, Routes: append(append(own, more...), m.snapshotRoute())}
}

// snapshotRoute returns the route that streams the whole state. The state
// contains password hashes, so the route requires permission to write and is
// not a GET.
func (m *Member) snapshotRoute() api.Route {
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
			err := m.Raft.WriteSnapshot(r.Context(), covered, func(index dcos.Index) (io.Writer, error) {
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
				m.Log.Warn("sending a snapshot failed", "err", err)
				panic(http.ErrAbortHandler) // or the client would take it for complete
			}
		},
	}
}

// PeerAuth authenticates requests that come through another master: those it
// forwards by the user's own token, and its own by its certificate.
type PeerAuth struct {
	api.Credentials
}

// Authenticate implements api.Authenticator.
func (f PeerAuth) Authenticate(r *http.Request) (auth.Principal, error) {
	if api.IsOwn(r) {
		// The certificate of a removed master stays valid until it expires. All that
		// such a master may do is ask to join again.
		if c, ok := api.ConnOf(r.Context()).(*link.Conn); ok && r.URL.Path != masterdir.MemberRoute && r.URL.Path != startRoute {
			id, isMaster := c.Peer.Master()
			if _, known := f.Feed.View().Master(id); !isMaster || !known {
				return auth.Principal{}, fmt.Errorf("%w: master %s is not a member of the cluster", dcos.ErrDenied, c.Peer.ID)
			}
		}
		return auth.Principal{ID: "master", Kind: auth.KindNode, Grants: auth.System().Grants}, nil
	}
	return f.Credentials.Authenticate(r)
}
