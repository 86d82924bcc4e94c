package launch

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Peer is where a member of a gang listens for the others.
type Peer struct {
	IP   string
	Port uint16
}

// PeerOf returns the Peer of a placed member. Its node is nil if it is gone.
func PeerOf(a *dcos.App, t *dcos.Task, n *dcos.Node) (p Peer) {
	if a.Network == dcos.NetworkOverlay {
		return Peer{t.OverlayIP(), dcos.GangPort}
	}
	if n != nil && len(t.Ports) > 0 {
		p = Peer{n.IP, t.Ports[0]}
	}
	return p
}

// Gang tells a member of a gang who it is and where the others are, under dcos' names and those that
// PyTorch and torchrun read. The definition's own variables win.
func Gang(l *dcos.Launch, a *dcos.App, rank int, peers []Peer) {
	hosts := make([]string, len(peers))
	for i, p := range peers {
		hosts[i] = p.IP
	}
	own, size, port := fmt.Sprint(rank), fmt.Sprint(len(peers)), fmt.Sprint(peers[0].Port)
	offer(l, a, map[string]string{
		"DCOS_RANK": own, "DCOS_MEMBERS": size, "DCOS_HOSTS": strings.Join(hosts, ","),
		"RANK": own, "NODE_RANK": own, "LOCAL_RANK": "0", "WORLD_SIZE": size, "MASTER_ADDR": hosts[0], "MASTER_PORT": port,
		"PET_NODE_RANK": own, "PET_NNODES": size, "PET_MASTER_ADDR": hosts[0], "PET_MASTER_PORT": port,
		"PET_NPROC_PER_NODE": fmt.Sprint(cmp.Or(a.Need.GPUs, 1)),
	})
}
