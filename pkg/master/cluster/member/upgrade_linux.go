package member

import (
	"context"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/membership"
	"github.com/dcos-go/dcos/pkg/state"
)

// finishUpgrade raises the cluster's feature level to this build's if every
// master supports it. Older builds cannot read what is written from then on.
func (m *Member) finishUpgrade(r *http.Request, st api.State) (client.UpgradeFinished, error) {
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
		m.Log.Info("upgrade finished", "feature level", out.Level, "before", out.Before)
	}
	return out, err
}

// upgraded returns an error if a master prevents a higher feature level. It
// checks the master's current version by gossip, since a row may be older than
// a downgrade.
func (m *Member) upgraded(row *dcos.Master) error {
	if row.Level < config.FeatureLevel {
		return fmt.Errorf("%w: master %s (%x) runs %s, which supports feature level %d, not %d: upgrade it first",
			dcos.ErrConflict, row.Name, uint64(row.ID), row.Version, row.Level, config.FeatureLevel)
	}
	if row.ID == m.Files.ID {
		return nil
	}
	for _, g := range m.Gossip.Members() {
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

// UpgradeRoutes returns the routes for feature levels and masters' rows.
func (m *Member) UpgradeRoutes(st api.State) api.Dialect {
	need := auth.Permission{Path: "/cluster/masters", Action: auth.ActionWrite}
	return api.Dialect{Name: "upgrade", WriteError: api.WriteProblem, Routes: []api.Route{
		{
			Method: http.MethodPost, Pattern: "/dcos/v1/upgrade/finish", Access: api.Permitted, AnsweredBy: api.LeaderOnly, Need: need, DryRun: true,
			Doc: api.Doc{Summary: "Raise the feature level after an upgrade", Answers: api.JSON(http.StatusOK, client.UpgradeFinished{}), SameWhenDry: true},
			Handler: api.Handle(m.Log, api.WriteProblem, func(w http.ResponseWriter, r *http.Request) error {
				warnings := labelWarnings(st.Feed.View())
				out, err := m.finishUpgrade(r, st)
				if err == nil {
					api.Warn(w, warnings...)
					api.WriteJSON(w, http.StatusOK, out)
				}
				return err
			}),
		},
		api.PeerRoute(m.Log, rowRoute, api.LeaderOnly, api.FromMaster("report their rows", func(ctx context.Context, row dcos.Master) (any, error) {
			return struct{}{}, m.acceptRow(ctx, row)
		})),
	}}
}
