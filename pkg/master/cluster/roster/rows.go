package roster

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/state"
)

// Rows returns the commands that correct the masters' rows: the leader's own fields, who
// votes, who is behind, and whose disk is almost full.
func Rows(v state.View, s consensus.Status, own dcos.Master, now dcos.Time) []state.Command {
	var cmds []state.Command
	for row := range v.Masters() {
		want := *row
		if row.ID == own.ID {
			want = WithOwnFields(row, own)
			want.Behind, want.Low = 0, s.Low
		} else if f, known := s.Followers[row.ID]; known {
			want.Behind, want.Low = behind(row, f, now), f.Low
		}
		want.Voter = slices.Contains(s.Voters, row.ID)
		if v.CheckLevel(state.PutMaster{Master: want}) != nil {
			want.Behind, want.Low = 0, false // older masters cannot store these fields
		}
		if want != *row {
			cmds = append(cmds, state.PutMaster{Master: want})
		}
	}
	if _, ok := v.Master(own.ID); !ok {
		own.Voter = slices.Contains(s.Voters, own.ID)
		cmds = append(cmds, state.PutMaster{Master: own})
	}
	return cmds
}

// WithOwnFields returns a copy of a master's row with the fields that only the
// master itself knows taken from own.
func WithOwnFields(row *dcos.Master, own dcos.Master) dcos.Master {
	out := *row
	out.Name, out.Peer, out.API, out.Level, out.Version = own.Name, own.Peer, own.API, own.Level, own.Version
	out.Node = own.Node
	return out
}

// behindAfter is how long a master may lag before its row says that it is
// behind. A restart takes less.
const behindAfter = 5 * time.Second

// behind returns since when a master has been behind the log, or 0 if it is
// not. A new leader keeps the time in the row until its own measurement is long
// enough.
func behind(row *dcos.Master, f consensus.Follower, now dcos.Time) dcos.Time {
	switch {
	case f.Lag == 0:
		return 0
	case f.Lag >= behindAfter && row.Behind == 0:
		return now.Add(-f.Lag)
	}
	return row.Behind
}
