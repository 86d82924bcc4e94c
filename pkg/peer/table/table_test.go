package table

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func apply(t *testing.T, s *Set, parts [][]byte) {
	t.Helper()
	for _, p := range parts {
		u, err := Decode[Update](p)
		if err != nil {
			t.Fatal(err)
		}
		s.Apply(u)
	}
}

func TestLargeTopicArrivesWholeInSeveralParts(t *testing.T) {
	items := [][]byte{Encode(Item{Key: GroupKey, Group: &Group{}})}
	for i := range 1000 {
		items = append(items, Encode(Item{Key: fmt.Sprint(i), Cert: &Cert{Chain: bytes.Repeat([]byte{1}, 6000)}}))
	}
	var s Set
	apply(t, &s, Parts(Change{Topic: OfGroup("g")}, [][]byte{Encode(Item{Key: "outdated"})}))
	parts := Parts(Change{Topic: OfGroup("g"), Whole: true, Hash: 7}, items)
	apply(t, &s, parts)
	if got := s.Edge(); len(parts) < 5 || len(got) != len(items) || got["outdated"] != nil || s.Hashes()[OfGroup("g")] != 7 {
		t.Errorf("%d parts gave %d of %d items, with hashes %v", len(parts), len(got), len(items), s.Hashes())
	}
	apply(t, &s, Parts(Change{Topic: OfGroup("g"), Drop: []string{GroupKey}}, nil))
	if s.Edge() != nil {
		t.Error("there is something to serve without a group")
	}
}

func TestNetworkTellsUnknownAddressesFromUnwatchedOnes(t *testing.T) {
	known, unknown := netip.MustParseAddr("198.18.0.1"), netip.MustParseAddr("198.18.0.2")
	vip := &VIP{Addr: known, Ports: []VIPPort{{Port: 80, Targets: []Target{{Node: "n", Addr: netip.MustParseAddrPort("10.0.0.1:31000")}}}}}
	var s Set
	apply(t, &s, Parts(Change{Topic: OfVIP(known)}, [][]byte{Encode(Item{Key: "v", VIP: vip})}))
	apply(t, &s, Parts(Change{Topic: OfVIP(unknown), Whole: true}, nil))
	if got, want := s.Network().VIPs, (map[netip.Addr]*VIP{known: vip, unknown: nil}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	apply(t, &s, Parts(Change{Topic: OfVIP(known), Gone: true}, nil))
	if got := s.Network().VIPs; len(got) != 1 || s.Updates() != nil {
		t.Errorf("left: %v, to save: %v", got, s.Updates())
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(Encode(Report{First: true, Have: map[Topic]uint64{Everyone: 1}, Standing: &Standing{Edge: &EdgeStatus{Use: []Use{{App: "/a"}}}}}))
	f.Add(Parts(Change{Topic: Everyone, Drop: []string{"x"}}, [][]byte{Encode(Item{Key: "b", Block: &Block{}}), {0xf6}})[0])
	f.Fuzz(func(t *testing.T, b []byte) {
		_, reportErr := Decode[Report](b)
		u, updateErr := Decode[Update](b)
		for _, err := range []error{reportErr, updateErr} {
			if err != nil && !errors.Is(err, dcos.ErrInvalid) {
				t.Errorf("error of another kind: %v", err)
			}
		}
		var s Set
		s.Apply(u)
		s.Edge()
		s.Network()
		for _, u := range s.Updates() {
			Encode(u)
		}
	})
}
