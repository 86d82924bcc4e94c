package floating

import (
	"net"
	"net/netip"
	"testing"

	"github.com/dcos-go/dcos/pkg/peer/table"
)

var loopback = netip.MustParseAddr("127.0.0.1")

func TestTheHolderKeepsAnnouncingWhileAMachineLivesWithoutItsEdge(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	p := plan{port: netip.MustParseAddrPort(l.Addr().String()).Port(), members: []table.Member{{Node: "self"}, {Node: "other", IP: loopback}}}
	var w watch
	for round := range 3 * patience {
		w.repeats = 0
		if w.update(p, probeAll(t.Context(), p)); w.repeats == 0 {
			t.Fatalf("no announcement in round %d", round)
		}
	}
}
