package history

import (
	"fmt"
	"path/filepath"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Log describes a master's replicated log at its start.
type Log struct {
	Dir   string
	Last  dcos.Index
	Alone bool // there is no other master
}

// Compare checks whether the history has entries that the log lacks. If
// the end of a log is cut off between two records, the log looks intact, and
// the history is the only other record of what was acknowledged.
// It returns what the status has to say about lost writes, and whether the history can be used.
func (h *History) Compare(held Log) (lost string, usable bool) {
	if last, at := h.Newest(); last > held.Last && held.Last > 0 && !h.reportBeyond(held, last, at) {
		return "acknowledged writes are lost, see the log of this process", false
	}
	for _, note := range h.Notes() {
		h.cfg.Log.Error("acknowledged writes are lost", "note", note)
		lost = "acknowledged writes are lost, see the directories " + filepath.Join(h.cfg.Dir, "beyond-*")
	}
	return lost, true
}

// reportBeyond reports that the log ends before the history. If this master is
// the only one, it also sets the rest of the history aside, because new entries
// will have the same indexes.
func (h *History) reportBeyond(held Log, last dcos.Index, at dcos.Time) (usable bool) {
	if !held.Alone {
		h.cfg.Log.Warn("the log ends before the history of this master: unless the master was wiped, its disk has lost the end of the log",
			"log", held.Dir, "log_end", held.Last, "history", h.cfg.Dir, "history_end", last, "history_time", at.String(),
			"next", "the other masters send the missing entries; if nobody wiped this master, check its disk and then run on it: "+dcos.RepairCommand)
		return true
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
`, held.Dir, held.Last, h.cfg.Dir, last, at)
	if _, err := h.SetAside(held.Last, note); err != nil {
		h.cfg.Log.Error("acknowledged writes are lost", "note", note)
		h.cfg.Log.Error("keeping no history: its files do not match the log and cannot be set aside", "err", err)
		return false
	}
	return true
}
