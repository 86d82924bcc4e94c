package node

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/master/cluster/roster"
	"github.com/dcos-go/dcos/pkg/peer/membership"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// rowRoute is where a follower reports changes of its own row: after an
// upgrade, its version and feature level.
const rowRoute = "/dcos/v1/internal/masters/row"

// rowInterval is how often a master checks its row.
const rowInterval = 2 * time.Second

// reportRow keeps this master's row up to date while another one leads. The
// leader writes its own row; see changedRows. A leader of an older build does
// not know the route, so a follower keeps trying until it succeeds.
func (m *master) reportRow(ctx context.Context) error {
	logged := ""
	for {
		if !sleep.For(ctx, coarse.Round(rowInterval)) {
			return nil
		}
		if m.Leads() {
			continue
		}
		want, due := rowToReport(ctx, m.raft, m.row)
		if !due {
			logged = ""
			continue
		}
		if err := m.sendRow(ctx, want); err != nil && err.Error() != logged {
			logged = err.Error()
			m.log.Info("the leader does not accept this master's row yet", "err", err)
		}
	}
}

// rowToReport returns a master's row if the leader has to hear of it. own depends on the feature
// level, so a master that still replays its log must catch up first: it would report that it has no
// agent, and lose its edge. One that has moved may be unable to until the leader has its address.
func rowToReport(ctx context.Context, feed state.Feed, own func() dcos.Master) (_ dcos.Master, due bool) {
	is := own()
	row, ok := feed.View().Master(is.ID)
	if !ok || roster.WithOwnFields(row, is) == *row {
		return is, false
	}
	ctx, cancel := context.WithTimeout(ctx, rowInterval)
	defer cancel()
	_, err := feed.Read(ctx)
	if row, ok = feed.View().Master(is.ID); !ok {
		return is, false
	}
	want := roster.WithOwnFields(row, own())
	return want, want != *row && (err == nil || want.Peer != row.Peer)
}

func (m *master) sendRow(ctx context.Context, row dcos.Master) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return m.callLeader(ctx, http.MethodPost, rowRoute, row)
}

// acceptRow writes what another master reports about itself.
func (m *master) acceptRow(ctx context.Context, by auth.Principal, own dcos.Master) error {
	if by.Kind != auth.KindNode {
		return fmt.Errorf("%w: only masters may report their rows", dcos.ErrDenied)
	}
	known := false
	err := m.writeRows(ctx, func(v state.View) []state.Command {
		var row *dcos.Master
		if row, known = v.Master(own.ID); !known || roster.WithOwnFields(row, own) == *row {
			return nil
		}
		return []state.Command{state.PutMaster{Master: roster.WithOwnFields(row, own)}}
	})
	if err == nil && !known {
		return fmt.Errorf("%w: master %x", dcos.ErrNotFound, uint64(own.ID))
	}
	return err
}

// finishUpgrade raises the cluster's feature level to this build's if every
// master supports it. Older builds cannot read what is written from then on.
func (m *master) finishUpgrade(r *http.Request, st api.State) (client.UpgradeFinished, error) {
	dry, err := api.DryRun(r)
	if err != nil {
		return client.UpgradeFinished{}, err
	}
	v, err := st.Feed.Read(r.Context())
	if err != nil {
		return client.UpgradeFinished{}, fmt.Errorf("read the state: %w", err)
	}
	info, ok := v.Cluster()
	if !ok {
		return client.UpgradeFinished{}, fmt.Errorf("%w: there is no cluster yet, try again in a moment", dcos.ErrUnavailable)
	}
	out := client.UpgradeFinished{Before: info.Level, Level: max(info.Level, config.FeatureLevel), DryRun: dry}
	for row := range v.Masters() {
		if err := m.upgraded(row); err != nil {
			return out, err
		}
	}
	if dry || out.Level == out.Before {
		return out, nil
	}
	_, err = st.Propose(r, state.RaiseLevel{Level: out.Level})
	if err == nil {
		m.log.Info("upgrade finished", "feature level", out.Level, "before", out.Before)
	}
	return out, err
}

// upgraded returns an error if a master prevents a higher feature level. It
// checks the master's current version by gossip, since a row may be older than
// a downgrade.
func (m *master) upgraded(row *dcos.Master) error {
	if row.Level < config.FeatureLevel {
		return fmt.Errorf("%w: master %s (%x) runs %s, which supports feature level %d, not %d: upgrade it first",
			dcos.ErrConflict, row.Name, uint64(row.ID), row.Version, row.Level, config.FeatureLevel)
	}
	if row.ID == m.files.id {
		return nil
	}
	for _, g := range m.gossip.Members() {
		switch {
		case g.Master != row.ID || g.State != membership.Alive:
		case g.Version != row.Version:
			return fmt.Errorf("%w: master %s (%x) runs %s, but its row says %s: wait until both agree, or upgrade it",
				dcos.ErrConflict, row.Name, uint64(row.ID), g.Version, row.Version)
		default:
			return nil
		}
	}
	return fmt.Errorf("%w: master %s (%x) does not answer: start it, or remove it with `dcos master remove %016x`",
		dcos.ErrConflict, row.Name, uint64(row.ID), uint64(row.ID))
}

// upgradeRoutes returns the routes for feature levels and masters' rows.
func (m *master) upgradeRoutes(st api.State) api.Dialect {
	need := auth.Permission{Path: "/cluster/masters", Action: auth.ActionWrite}
	return api.Dialect{Name: "upgrade", WriteError: api.WriteProblem, Routes: []api.Route{
		{
			Method: http.MethodPost, Pattern: "/dcos/v1/upgrade/finish", Access: api.Permitted, AnsweredBy: api.LeaderOnly, Need: need, DryRun: true,
			Doc: api.Doc{Summary: "Raise the feature level after an upgrade", Answers: api.JSON(http.StatusOK, client.UpgradeFinished{}), SameWhenDry: true},
			Handler: api.Handle(m.log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
				warnings := labelWarnings(st.Feed.View())
				out, err := m.finishUpgrade(r, st)
				if err == nil {
					api.Warn(w, warnings...)
					api.WriteJSON(w, http.StatusOK, out)
				}
				return err
			}),
		},
		{
			Method: http.MethodPost, Pattern: rowRoute, Access: api.Permitted, AnsweredBy: api.LeaderOnly, Need: need,
			Handler: api.Handle(m.log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
				var row dcos.Master
				err := api.ReadJSON(r, &row)
				if err == nil {
					err = m.acceptRow(r.Context(), api.PrincipalOf(r.Context()), row)
				}
				if err == nil {
					api.WriteJSON(w, http.StatusOK, struct{}{})
				}
				return err
			}),
		},
	}}
}
