package node

import (
	"context"
	"path/filepath"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/master/monitoring/history"
	"github.com/dcos-go/dcos/pkg/state"
)

// openHistory opens the history of earlier states. A master also works without
// one, so errors are only logged.
func (m *master) openHistory() {
	if m.c.HistoryMB == 0 {
		return
	}
	reserve := uint64(m.c.DiskReserveMB) << 20
	h, err := history.Open(history.Config{
		Dir:   filepath.Join(m.files.Dir, "history"),
		Bytes: m.c.HistoryMB << 20, Age: time.Duration(m.c.HistoryDays) * 24 * time.Hour,
		View: func() state.View { return m.raft.View() },
		Room: func(bytes int64) bool {
			// The history stops growing well before the log runs out of space.
			room, err := journal.HasRoom(m.files.Log, uint64(bytes), 2*reserve)
			return room && err == nil
		},
		Log: m.log,
	})
	if err != nil {
		m.log.Warn("cannot open the history, keeping none", "err", err)
		return
	}
	m.history = h
}

// applied returns the function that raft calls for each applied entry, or nil.
func (m *master) applied() func(dcos.Index, dcos.Time, []byte) {
	if m.history == nil {
		return nil
	}
	return m.history.Applied
}

func (m *master) runHistory(ctx context.Context) error {
	if m.history == nil {
		<-ctx.Done()
		return nil
	}
	return m.history.Run(ctx)
}

func (m *master) compareHistory() {
	if m.history == nil {
		return
	}
	held := m.raft.LogAtStart()
	lost, usable := m.history.Compare(history.Log{Dir: filepath.Join(m.files.Dir, "raft"), Last: held.Last, Alone: held.Alone})
	if m.lostWrites = lost; !usable {
		m.history = nil
	}
}
