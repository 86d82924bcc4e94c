package names

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// vipKey returns the key of a name below the zone of virtual IPs. No id has it.
func vipKey(name string) string { return "/vip/" + name }

// UpdateVIP makes the index agree with a view about one virtual IP, which may be gone. It
// returns the keys of the names whose answers may have changed.
func (x *Index) UpdateVIP(v state.View, name string) []string {
	row, ok := v.VirtualIP(name)
	keys := []string{vipKey(name)}
	if named := ok && !row.Literal(); named == x.vips[name] {
		return keys
	}
	by := 1
	if x.vips[name] = true; !ok {
		by = -1
		delete(x.vips, name)
	}
	for _, parent, ok := strings.Cut(name, "."); ok; _, parent, ok = strings.Cut(parent, ".") {
		key := vipKey(parent)
		if x.below[key] += by; x.below[key] == 0 {
			delete(x.below, key)
		}
		keys = append(keys, key)
	}
	return keys
}

// answerVIP answers with the one address of a virtual IP, whether or not it has backends.
func (x *Index) answerVIP(v state.View, a *wire.Answer, name string) {
	a.Exists = x.below[vipKey(name)] > 0
	if row, ok := v.VirtualIP(name); ok && !row.Literal() {
		if addr, err := netip.ParseAddr(row.Addr); err == nil {
			a.Exists, a.Hosts = true, []netip.AddrPort{netip.AddrPortFrom(addr, 0)}
			a.Only = only(v, slices.Collect(v.VIPApps(name)))
		}
	}
}
