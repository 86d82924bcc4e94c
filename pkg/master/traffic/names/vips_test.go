package names_test

import (
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/traffic/names"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestNameOfAVirtualIPComesAndGoesWithItsRow(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.run("/web", nil, 0)
	before := w.store.View()
	row, _ := before.App("/web")
	def := *row.App
	def.Ports = []dcos.PortDef{{Protocol: "tcp", Labels: map[string]string{"VIP_0": "/api.shop:80", "VIP_1": "1.2.3.4:80"}}}
	w.apply(state.PutApp{App: def, Force: true})
	after := w.store.View()
	const zone = "." + dcos.VIPZone
	x := names.NewIndex(after)
	if a := x.Answer(after, 1, "shop.marathon"+zone); !a.Exists {
		t.Error("a new index does not know the virtual IP")
	}
	for _, v := range []state.View{before, after, before} {
		keys := x.UpdateVIP(v, "api.shop.marathon")
		vip, exists := v.VirtualIP("api.shop.marathon")
		for name, hosts := range map[string]int{"api.shop.marathon" + zone: 1, "shop.marathon" + zone: 0, "marathon" + zone: 0} {
			a := x.Answer(v, 1, name)
			if a.Exists != exists || !slices.Contains(keys, names.Key(name)) || exists && len(a.Hosts) != hosts {
				t.Errorf("the row exists: %t; %+v; keys %q", exists, a, keys)
			}
			if len(a.Hosts) > 0 && a.Hosts[0].Addr().String() != vip.Addr {
				t.Errorf("%+v, want %s", a, vip.Addr)
			}
		}
		if a := x.Answer(v, 1, "1.2.3.4"+zone); a.Exists {
			t.Errorf("a literal address has a name: %+v", a)
		}
	}
}
