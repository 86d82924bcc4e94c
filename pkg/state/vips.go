package state

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/cow"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// TableVirtualIPs holds the virtual IPs. Its rows follow from the labels of apps.
const TableVirtualIPs Table = 21

// VIPRest is how long the address of a virtual IP that no app names is kept from other
// names, unless the range has no other. Clients may still have it.
const VIPRest = 24 * time.Hour

var virtualIPRows = plain[dcos.VirtualIP]{table: TableVirtualIPs, name: "virtual-ips", key: func(v *dcos.VirtualIP) string { return v.Name }}

var virtualIPObject = object{
	rows: virtualIPKind(),
	commands: []*command{
		define(150, "set-vip-range", (*txn).setVIPRange, func(c SetVIPRange) string { return cmp.Or(c.Range, dcos.DefaultVIPRange) }).since(4),
	},
}

func virtualIPKind() rowKind {
	k := virtualIPRows.kind()
	read := k.read
	k.read = func(t *tables, key string, body []byte) (any, error) {
		row, err := read(t, key, body)
		if vip, ok := row.(*dcos.VirtualIP); ok && err == nil {
			t.vips.reindex(nil, vip)
		}
		return row, err
	}
	return k
}

// SetVIPRange changes the range of named virtual IPs. Those outside it get new addresses.
type SetVIPRange struct {
	Range string `cbor:"1,keyasint,omitempty"` // in CIDR form; "" means the default
}

func (SetVIPRange) isCommand() {}

// vipIndex is derived from the apps and the virtual IPs.
type vipIndex struct {
	users cow.Map[string, struct{}]        // a name, a blank and the id of an app that names it
	taken cow.Map[string, struct{}]        // the addresses of named rows, freed ones too
	freed cow.Map[string, *dcos.VirtualIP] // by freedKey
}

func (x *vipIndex) copy() vipIndex { return vipIndex{x.users.Copy(), x.taken.Copy(), x.freed.Copy()} }

func freedKey(v *dcos.VirtualIP) string { return fmt.Sprintf("%020d %s", int64(v.Freed), v.Name) }

func (x *vipIndex) reindex(before, after *dcos.VirtualIP) {
	if before != nil && !before.Literal() {
		x.taken.Delete(before.Addr)
		x.freed.Delete(freedKey(before))
	}
	if after != nil && !after.Literal() {
		x.taken.Set(after.Addr, struct{}{})
		if after.Freed != 0 {
			x.freed.Set(freedKey(after), after)
		}
	}
}

// reindexUser notes which virtual IPs an app names. Either row may be nil.
func (x *vipIndex) reindexUser(before, after *AppRow) {
	for _, vip := range vipsOf(before) {
		x.users.Delete(vip.Name + " " + string(before.App.ID))
	}
	for _, vip := range vipsOf(after) {
		x.users.Set(vip.Name+" "+string(after.App.ID), struct{}{})
	}
}

func vipsOf(row *AppRow) []traffic.VIP {
	if row == nil {
		return nil
	}
	return traffic.VIPs(row.App)
}

// VirtualIP returns a virtual IP that is in force, by its name.
func (v View) VirtualIP(name string) (*dcos.VirtualIP, bool) {
	if row, ok := virtualIPRows.in(v.t).Get(name); ok && row.Freed == 0 {
		return row, true
	}
	return nil, false
}

// VirtualIPs yields the virtual IPs that are in force, in the order of their names.
func (v View) VirtualIPs() iter.Seq[*dcos.VirtualIP] {
	return func(yield func(*dcos.VirtualIP) bool) {
		virtualIPRows.in(v.t).Scan(func(_ string, row *dcos.VirtualIP) bool { return row.Freed != 0 || yield(row) })
	}
}

// VIPNames yields the names of virtual IPs that apps ask for, in force or not, in order.
func (v View) VIPNames() iter.Seq[string] {
	return func(yield func(string) bool) {
		last := ""
		v.t.vips.users.Scan(func(key string, _ struct{}) bool {
			name, app, _ := strings.Cut(key, " ")
			if v.lacks(dcos.AppID(app)) {
				return true
			}
			again := name == last
			last = name
			return again || yield(name)
		})
	}
}

// VIPApps yields the apps that name a virtual IP, in the order of their ids.
func (v View) VIPApps(name string) iter.Seq[dcos.AppID] {
	return func(yield func(dcos.AppID) bool) {
		v.t.vips.users.Ascend(name+" ", func(key string, _ struct{}) bool {
			id, ok := strings.CutPrefix(key, name+" ")
			return ok && (v.lacks(dcos.AppID(id)) || yield(dcos.AppID(id)))
		})
	}
}

// VIPProblem says why a virtual IP is not in force, or would not be if an app named it, and
// what would help. It returns "" if nothing is in the way.
func (v View) VIPProblem(name string) string {
	if _, ok := v.VirtualIP(name); ok {
		return ""
	}
	addr, err := netip.ParseAddr(name)
	switch {
	case v.t.level() < traffic.Level:
		return fmt.Sprintf("virtual IPs need feature level %d, the cluster is at %d: upgrade every master, then run `dcos upgrade finish`", traffic.Level, v.t.level())
	case err == nil:
		if what := v.t.literalConflict(addr); what != "" {
			return "the address belongs to " + what + ": use a name, or another address"
		}
	case v.t.vipRangeFull():
		return fmt.Sprintf("all addresses in %s are in use: choose a larger range with `dcos network set --vip-range`", v.t.cluster.VIPPrefix())
	}
	return ""
}

// literalConflict says what a literal virtual IP would take traffic from, or returns "".
func (t *tables) literalConflict(addr netip.Addr) string {
	if p := t.cluster.VIPPrefix(); p.Contains(addr) {
		return "the range of named virtual IPs, " + p.String()
	}
	return t.rangeConflict(netip.PrefixFrom(addr, addr.BitLen()))
}

// rangeConflict names something of the cluster that has an address in a range, or returns "".
// It looks at all machines, which only literal addresses and new ranges need.
func (t *tables) rangeConflict(p netip.Prefix) string {
	if overlay := t.cluster.OverlayPrefix(); overlay.Overlaps(p) {
		return "the overlay, " + overlay.String()
	}
	in := func(text string) bool {
		addr, _ := netip.ParseAddr(text)
		return p.Contains(addr)
	}
	v := View{t}
	for m := range v.Masters() {
		if in(hostIn(m.Peer)) || in(hostIn(m.API)) {
			return "master " + m.Name
		}
	}
	for n := range v.Nodes() {
		if in(n.IP) {
			return "node " + n.Hostname
		}
	}
	for g := range edgeGroupRows.in(t).All() {
		if in(g.Floating) {
			return "the edges of group " + g.Name
		}
	}
	return ""
}

func hostIn(hostPort string) string {
	host, _, _ := strings.Cut(hostPort, ":")
	return host
}

// vipCapacity returns the number of addresses in a range without the first and the last.
func vipCapacity(p netip.Prefix) int { return 1<<(32-p.Bits()) - 2 }

func (t *tables) namedVIPs() int { return t.vips.taken.Len() - t.vips.freed.Len() }

func (t *tables) vipRangeFull() bool { return t.namedVIPs() >= vipCapacity(t.cluster.VIPPrefix()) }

// followVIPs makes the virtual IPs agree with a change of an app. Either row may be nil.
func (x *txn) followVIPs(before, after *AppRow) {
	if before != nil && after != nil && before.App == after.App {
		return
	}
	for _, vip := range slices.Concat(vipsOf(before), vipsOf(after)) {
		x.settleVIP(vip.Name)
	}
}

// yieldVIP ends the literal virtual IP, if any, whose address a machine has got.
func (x *txn) yieldVIP(addr string) {
	if row, ok := virtualIPRows.in(x.t).Get(addr); ok && row.Literal() {
		x.setVIP(row, nil)
	}
}

// settleVIPs makes all virtual IPs agree with the level and the ranges of the cluster.
func (x *txn) settleVIPs() {
	for _, row := range slices.Collect(virtualIPRows.in(x.t).All()) {
		if !row.Literal() && !usableVIP(x.t.cluster.VIPPrefix(), row.Addr) {
			x.setVIP(row, nil)
		}
	}
	for _, name := range slices.Collect(View{x.t}.VIPNames()) {
		x.settleVIP(name)
	}
}

func usableVIP(p netip.Prefix, text string) bool {
	addr, _ := netip.ParseAddr(text)
	return p.Contains(addr.Prev()) && p.Contains(addr.Next())
}

// settleVIP gives a name an address if an app names it, and takes it back otherwise.
func (x *txn) settleVIP(name string) {
	if x.t.level() < traffic.Level {
		return
	}
	wanted := false
	for range (View{x.t}).VIPApps(name) {
		wanted = true
		break
	}
	row, had := virtualIPRows.in(x.t).Get(name)
	if !wanted && !had {
		return
	}
	switch addr, err := netip.ParseAddr(name); {
	case err == nil:
		if wanted = wanted && x.t.literalConflict(addr) == ""; wanted && !had {
			x.setVIP(nil, &dcos.VirtualIP{Name: name, Addr: name})
		} else if had && !wanted {
			x.setVIP(row, nil)
		}
	case !had:
		if !x.t.vipRangeFull() {
			x.setVIP(nil, &dcos.VirtualIP{Name: name, Addr: x.freeVIPAddr(name)})
		}
	case wanted && row.Freed != 0:
		x.setVIP(row, &dcos.VirtualIP{Name: name, Addr: row.Addr})
	case !wanted && row.Freed == 0:
		full := x.t.vipRangeFull()
		x.setVIP(row, &dcos.VirtualIP{Name: name, Addr: row.Addr, Freed: max(x.t.time, 1)})
		if full { // another name may be waiting
			x.settleVIPs()
		}
	}
}

// freeVIPAddr returns an address for a name. The range must not be full. The search begins
// at a hash of the name, so a freed address is no more likely to be taken than any other.
func (x *txn) freeVIPAddr(name string) string {
	p := x.t.cluster.VIPPrefix()
	size := vipCapacity(p)
	if _, oldest, ok := x.t.vips.freed.Min(); ok && x.t.vips.taken.Len() >= size {
		x.setVIP(oldest, nil)
		return oldest.Addr
	}
	first := binary.BigEndian.Uint32(p.Addr().AsSlice()) + 1
	for at := xxhash.Sum64String(name) % uint64(size); ; at = (at + 1) % uint64(size) {
		addr := netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, first+uint32(at)))).String()
		if _, taken := x.t.vips.taken.Get(addr); !taken {
			return addr
		}
	}
}

// setVIP writes or removes a row. All writes must go through it.
func (x *txn) setVIP(before, after *dcos.VirtualIP) {
	if after == nil {
		virtualIPRows.remove(x, before.Name)
	} else {
		virtualIPRows.put(x, after)
	}
	x.t.vips.reindex(before, after)
}

// expireVIPs removes the rows whose addresses have rested long enough.
func (x *txn) expireVIPs() {
	for range maxExpired {
		_, oldest, ok := x.t.vips.freed.Min()
		if !ok || oldest.Freed.Add(VIPRest) >= x.t.time {
			return
		}
		x.setVIP(oldest, nil)
	}
}

func (x *txn) setVIPRange(c SetVIPRange) error {
	info, text := x.t.cluster, cmp.Or(c.Range, dcos.DefaultVIPRange)
	p, err := netip.ParsePrefix(text)
	switch {
	case info.ID == "":
		return fmt.Errorf("%w: there is no cluster yet", dcos.ErrConflict)
	case err != nil || !p.Addr().Is4() || p.Bits() < 8 || p.Bits() > 28 || p != p.Masked():
		return fmt.Errorf("%w: range of virtual IPs: got %.60q, expected an IPv4 network from /8 to /28, such as %s", dcos.ErrInvalid, text, dcos.DefaultVIPRange)
	case traffic.Reserved(p) != "":
		return fmt.Errorf("%w: range of virtual IPs: %s has addresses that are reserved for %s: choose another", dcos.ErrInvalid, p, traffic.Reserved(p))
	case p == info.VIPPrefix():
		return nil
	case vipCapacity(p) < x.t.namedVIPs():
		return fmt.Errorf("%w: range of virtual IPs: %s has %d addresses, and %d are in use: choose a larger one", dcos.ErrConflict, p, vipCapacity(p), x.t.namedVIPs())
	}
	what := x.t.rangeConflict(p)
	for vip := range (View{x.t}).VirtualIPs() {
		if addr, _ := netip.ParseAddr(vip.Addr); vip.Literal() && p.Contains(addr) {
			what = cmp.Or(what, "the literal virtual IP "+vip.Addr)
		}
	}
	if what != "" {
		return fmt.Errorf("%w: range of virtual IPs: %s overlaps %s: choose another", dcos.ErrConflict, p, what)
	}
	info.VIPRange = c.Range
	x.setCluster(info)
	return nil
}
