package monitoring

import (
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// lastBytes is the free space with which a large disk counts as full. Agents try to make room long before.
const lastBytes = 256 << 20

// diskAttention returns a row for the connected nodes whose disk is full.
func (s *server) diskAttention(v state.View) []client.Attention {
	if s.ShortOfDisk == nil {
		return nil
	}
	var ids, names []string
	for _, id := range s.ShortOfDisk(lastBytes) {
		n, known := v.Node(id)
		if u, ok := s.Usage(id); ok && known && n.State == dcos.NodeActive && u.DiskTotal > 0 && u.DiskTotal-u.DiskBytes < min(u.DiskTotal/32, lastBytes) {
			ids, names = append(ids, string(n.ID)), append(names, n.Hostname)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return []client.Attention{{
		Severity: "bad", Kind: problem.DiskFull, Of: "node", Count: len(ids), IDs: ids, Title: "The disk is full on " + english.First(8, names),
		Cause: "Tasks may fail to start, and to write to their volumes and logs.", Act: "Free some space, or enlarge the disk.", Command: "dcos doctor",
	}}
}
