package member

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/master/cluster/roster"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// Row returns what this master's row says about itself.
func (m *Member) Row() dcos.Master {
	return dcos.Master{ID: m.Files.ID, Name: m.Hostname, Peer: m.PeerAddr, API: m.APIAddr, Level: config.FeatureLevel, Version: config.Version, Node: m.ownAgent()}
}

// writeRows proposes the changes that a function derives from the masters'
// rows. Calls run one at a time, since two that read the same row would undo
// each other's change.
func (m *Member) writeRows(ctx context.Context, change func(state.View) []state.Command) error {
	release, err := m.rowLock.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	if cmds := change(m.Raft.View()); len(cmds) > 0 {
		return m.Propose(ctx, cmds...)
	}
	return nil
}

func (m *Member) changedRows(v state.View) []state.Command {
	own := m.Row()
	return append(m.devEdges(v, own), roster.Rows(v, m.Raft.Stats().Status, own, dcos.TimeOf(time.Now()))...)
}

// rowRoute is where a follower reports changes of its own row: after an
// upgrade, its version and feature level.
const rowRoute = "/dcos/v1/internal/masters/row"

// rowInterval is how often a master checks its row.
const rowInterval = 2 * time.Second

// ReportRow keeps this master's row up to date while another one leads. The
// leader writes its own row; see changedRows. A leader of an older build does
// not know the route, so a follower keeps trying until it succeeds.
func (m *Member) ReportRow(ctx context.Context) error {
	logged := ""
	for {
		if !sleep.For(ctx, coarse.Round(rowInterval)) {
			return nil
		}
		if m.Leads() {
			continue
		}
		want, due := rowToReport(ctx, m.Raft, m.Row)
		if !due {
			logged = ""
			continue
		}
		if err := m.sendRow(ctx, want); err != nil && err.Error() != logged {
			logged = err.Error()
			m.Log.Info("the leader does not accept this master's row yet", "err", err)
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

func (m *Member) sendRow(ctx context.Context, row dcos.Master) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return m.CallLeader(ctx, http.MethodPost, rowRoute, row)
}

// acceptRow writes what another master reports about itself.
func (m *Member) acceptRow(ctx context.Context, own dcos.Master) error {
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
