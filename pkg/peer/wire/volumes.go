package wire

import "github.com/dcos-go/dcos/pkg/dcos"

// The paths in an agent's API to which the leader posts a CopyOrder, as JSON, for as long as a
// move lasts. The answer is a CopyReport.
const (
	PathSendVolumes  = "/dcos/v1/volumes/send"
	PathFetchVolumes = "/dcos/v1/volumes/fetch"
)

// PathSurveyVolumes is where a restored leader posts the ids of the volumes that it expects on a
// node, as JSON. The answer is a dcos.Inventory.
const PathSurveyVolumes = "/dcos/v1/volumes/survey"

// CopyOrder tells both ends of a move what to copy. They ignore those of earlier rounds.
type CopyOrder struct {
	Round   uint64       `json:"round"`
	From    dcos.NodeID  `json:"from"`
	Addr    string       `json:"addr"` // of From
	To      dcos.NodeID  `json:"to"`   // "" ends the permission to read
	Volumes []VolumeCopy `json:"volumes"`
	// Last means that the volumes no longer change.
	Last bool `json:"last,omitempty"`
	// Instance is that of the home. The target keeps it with the copies, for restored masters.
	Instance string `json:"instance,omitempty"`
	// Epoch is that of the home's last task. Both ends keep that of a Last order, likewise.
	Epoch dcos.Epoch `json:"epoch,omitempty"`
}

// VolumeCopy is a volume and its copy.
type VolumeCopy struct {
	Volume dcos.VolumeID `json:"volume"`
	Copy   dcos.VolumeID `json:"copy"`
	Disk   string        `json:"disk,omitempty"` // of the copy
	Bytes  int64         `json:"bytes"`          // that the copy may hold
}

// CopyReport says how far the round of a CopyOrder has come.
type CopyReport struct {
	// The source reports whether the volumes' own task, or one that borrows them, may still run.
	Owned    bool `json:"owned,omitempty"`
	Borrowed bool `json:"borrowed,omitempty"`

	// Done means that little is left to copy. For a Last order it means that the copies are
	// verified and durable, and that only a later round can change them.
	Done  bool  `json:"done,omitempty"`
	Bytes int64 `json:"bytes,omitempty"`
	// Trouble is why the last attempt failed. Another one follows, unless it is Fatal.
	Trouble string `json:"trouble,omitempty"`
	Fatal   bool   `json:"fatal,omitempty"`
	// Ahead means that a copy is of a later round than the order, or that a task has had it.
	Ahead bool `json:"ahead,omitempty"`
}

func encodeNetworkVolume(e *encoder, n *dcos.NetworkVolume) {
	if n == nil {
		return
	}
	e.msg(721, func(e *encoder) {
		e.str(1, n.Driver)
		e.str(2, n.Name)
		e.strMap(3, n.Options)
		e.int(4, n.GiB)
		e.bool(5, n.Shared)
	})
}

func (d *decoder) networkVolume(n *dcos.NetworkVolume, f field) error {
	return d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			return set(&n.Driver, f)
		case 2:
			return set(&n.Name, f)
		case 3:
			return d.strMap(&n.Options, f)
		case 4:
			n.GiB = int64(f.u)
		case 5:
			n.Shared = f.u != 0
		}
		return nil
	})
}
