package vip

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

func TestEachNodeKeepsItsSubsetOfManyBackends(t *testing.T) {
	var all []table.Target
	for i := range 200 {
		all = append(all, table.Target{Node: "far", Addr: netip.AddrPortFrom(netip.MustParseAddr(farIP), uint16(i+1))})
	}
	used := map[table.Target]bool{}
	for i := range 40 {
		p := place{node: dcos.NodeID(fmt.Sprint("n", i))}
		before := p.choose(all)
		after := p.choose(slices.DeleteFunc(slices.Clone(all), func(t table.Target) bool { return t == before[0] }))
		if len(before) != maxBackends || len(after) != maxBackends || !slices.Equal(before[1:], after[:maxBackends-1]) {
			t.Fatalf("%v\nbecame\n%v", before, after)
		}
		for _, t := range before {
			used[t] = true
		}
	}
	if n := len(used); n != len(all) {
		t.Errorf("%d of %d backends are used", n, len(all))
	}
}
