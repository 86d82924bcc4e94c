package builds

import (
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestShipABuildNamesTheNodesThatCannotRunItsImage(t *testing.T) {
	nodes := []*dcos.Node{{Arch: "amd64"}, {Hostname: "old"}, {Hostname: "gone", Arch: "arm64", State: dcos.NodeRemoved}, {Hostname: "pi", Arch: "arm64"}}
	var alike, mixed strings.Builder
	warnOfArch(&alike, nodes[0], slices.Values(nodes[:3]))
	warnOfArch(&mixed, nodes[0], slices.Values(nodes))
	if alike.Len() > 0 || !strings.Contains(mixed.String(), "for amd64, like the builder's node, and does not run on pi:") {
		t.Errorf("got %q and %q", &alike, &mixed)
	}
}
