package node

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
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
		Dir:   filepath.Join(m.files.dir, "history"),
		Bytes: m.c.HistoryMB << 20, Age: time.Duration(m.c.HistoryDays) * 24 * time.Hour,
		View: func() state.View { return m.raft.View() },
		Room: func(bytes int64) bool {
			// The history stops growing well before the log runs out of space.
			room, err := journal.HasRoom(m.files.log, uint64(bytes), 2*reserve)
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

// compareHistory checks whether the history has entries that the log lacks. If
// the end of a log is cut off between two records, the log looks intact, and
// the history is the only other record of what was acknowledged.
func (m *master) compareHistory() {
	if m.history == nil {
		return
	}
	held := m.raft.LogAtStart()
	if last, at := m.history.Newest(); last > held.Last && held.Last > 0 {
		m.historyBeyond(held, last, at)
	}
	for _, note := range m.history.Notes() {
		m.log.Error("acknowledged writes are lost", "note", note)
		m.lostWrites = "acknowledged writes are lost, see the directories " + filepath.Join(m.files.dir, "history", "beyond-*")
	}
}

// historyBeyond reports that the log ends before the history. If this master is
// the only one, it also sets the rest of the history aside, because new entries
// will have the same indexes.
func (m *master) historyBeyond(held consensus.LogExtent, last dcos.Index, at dcos.Time) {
	logDir, historyDir := filepath.Join(m.files.dir, "raft"), filepath.Join(m.files.dir, "history")
	if !held.Alone {
		m.log.Warn("the log ends before the history of this master: unless the master was wiped, its disk has lost the end of the log",
			"log", logDir, "log_end", held.Last, "history", historyDir, "history_end", last, "history_time", at.String(),
			"next", "the other masters send the missing entries; if nobody wiped this master, check its disk and then run on it: "+dcos.RepairCommand)
		return
	}
	note := fmt.Sprintf(`The log of this master in
  %s
ends at index %d. Its history in
  %s
ends at index %d of %s. So the end of the log was cut off or removed, or the log was
replaced by an older copy. The writes in between were acknowledged, but the cluster has lost them.

What to do:
- If you still have an intact copy of the newest log file: stop this master, restore the file and start again.
  Do this before anything new is written.
- Otherwise find out what is missing and apply it again. This directory has the history files as they were
  (they were moved here because new writes get the same indexes).
- Find out what removed the data. A disk or file system that loses synced writes will do so again.
  Save snapshots (dcos master snapshot save), or better, run three masters.
- Then remove this directory. Until then, every start of this master reports the loss.
`, logDir, held.Last, historyDir, last, at)
	if _, err := m.history.SetAside(held.Last, note); err != nil {
		m.log.Error("acknowledged writes are lost", "note", note)
		m.log.Error("keeping no history: its files do not match the log and cannot be set aside", "err", err)
		m.lostWrites, m.history = "acknowledged writes are lost, see the log of this process", nil
	}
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
