package resolver

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/dcos-go/dcos/pkg/peer/wire"
)

func query(name string, kind uint16) *dns.Msg { return new(dns.Msg).SetQuestion(name, kind) }

func answer(name string, hosts ...string) wire.Answer {
	a := wire.Answer{Name: name, Exists: true}
	for _, h := range hosts {
		a.Hosts = append(a.Hosts, netip.MustParseAddrPort(h))
	}
	return a
}

// short returns the code of a reply and its records without their common parts.
func short(m *dns.Msg) string {
	out := []string{dns.RcodeToString[m.Rcode]}
	for _, rr := range slices.Concat(m.Answer, m.Extra) {
		f := strings.Fields(rr.String())
		out = append(out, strings.Join(f[3:], " "))
	}
	return strings.Join(out, "; ")
}

func TestRepliesContainTheRecordsThatWereAskedFor(t *testing.T) {
	t.Parallel()
	web := answer("web.dcos", "10.0.0.1:0", "[fd00::1]:0", "10.0.0.2:0")
	port := answer("_http._tcp.web.dcos", "10.0.0.1:31000", "10.0.0.1:31001")
	for _, tt := range []struct {
		a     wire.Answer
		kind  uint16
		first int
		want  string
	}{
		{web, dns.TypeA, 0, "NOERROR; A 10.0.0.1; A 10.0.0.2"},
		{web, dns.TypeA, 5, "NOERROR; A 10.0.0.2; A 10.0.0.1"},
		{web, dns.TypeAAAA, 0, "NOERROR; AAAA fd00::1"},
		{web, dns.TypeSRV, 0, "NOERROR"},
		{web, dns.TypeMX, 0, "NOERROR"},
		{port, dns.TypeA, 0, "NOERROR"},
		{port, dns.TypeSRV, 1, "NOERROR; SRV 0 1 31001 10-0-0-1.ip.thisdcos.directory.; SRV 0 1 31000 10-0-0-1.ip.thisdcos.directory.; A 10.0.0.1; A 10.0.0.1"},
		{wire.Answer{Name: "no.dcos"}, dns.TypeA, 0, "NXDOMAIN"},
	} {
		m := reply(query("WEB.dcos.", tt.kind), tt.a, tt.first)
		if got := short(m); got != tt.want {
			t.Errorf("%s %s: %s, want %s", tt.a.Name, dns.TypeToString[tt.kind], got, tt.want)
		}
		if soa := len(m.Ns) == 1; soa != (len(m.Answer) == 0) || !m.Authoritative {
			t.Errorf("%s: wrong authority in %v", tt.a.Name, m)
		}
	}
}

func TestHostsOfServicesHaveNames(t *testing.T) {
	t.Parallel()
	for _, ip := range []string{"10.0.0.5", "fd00::1", "::1"} {
		name := hostName(netip.MustParseAddr(ip))
		if a, ok := hostOf(name); !ok || !a.Exists || a.Hosts[0].Addr().String() != ip {
			t.Errorf("%s: %s leads to %+v", ip, name, a)
		}
	}
	if a, ok := hostOf("web.ip.thisdcos.directory"); !ok || a.Exists {
		t.Errorf("a name without an address: %+v", a)
	}
	if _, ok := hostOf("web.dcos"); ok {
		t.Error("web.dcos is taken for the name of a host")
	}
}

func TestLargeRepliesAreTruncatedForUDPOnly(t *testing.T) {
	t.Parallel()
	a := answer("web.dcos")
	for i := range wire.MaxHosts {
		a.Hosts = append(a.Hosts, netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 0))
	}
	for _, tt := range []struct {
		edns uint16
		tcp  bool
		size int
	}{{0, false, 512}, {100, false, 512}, {1232, false, 1232}, {0, true, 0}} {
		q := query("web.dcos.", dns.TypeA)
		if tt.edns > 0 {
			q.SetEdns0(tt.edns, false)
		}
		m := reply(q, a, 0)
		fit(q, m, tt.tcp)
		b, err := m.Pack()
		if err != nil || m.Truncated == tt.tcp || !tt.tcp && len(b) > tt.size || tt.tcp && len(m.Answer) != wire.MaxHosts {
			t.Errorf("%+v: %d bytes, %d records, truncated %t, %v", tt, len(b), len(m.Answer), m.Truncated, err)
		}
	}
}

func TestRandomNamesPushOutOnlyEachOther(t *testing.T) {
	t.Parallel()
	c, now := newCache(), time.Now()
	if _, ask := c.get(now, "web.dcos", ""); len(ask.Add) != 1 {
		t.Fatalf("a new name is not asked for: %+v", ask)
	}
	c.put([]wire.Answer{answer("web.dcos", "10.0.0.1:0"), answer("unasked.dcos")})
	refused := 0
	for i := range 2 * wire.MaxNames {
		now = now.Add(askEvery / 2)
		name := fmt.Sprintf("x%d.dcos", i)
		if e, _ := c.get(now, name, ""); e == nil {
			refused++
		}
		c.put([]wire.Answer{{Name: name}})
	}
	if len(c.names) > wire.MaxNames || refused < wire.MaxNames/2 {
		t.Errorf("%d names are kept, %d were refused", len(c.names), refused)
	}
	if e, ask := c.get(now, "web.dcos", ""); e == nil || !e.answer.Exists || len(ask.Add) != 0 {
		t.Error("a name that exists was pushed out")
	}
	old := c.expire(now.Add(keepFor + time.Second))
	if len(c.names) != 0 || !slices.IsSorted(old) || !slices.Contains(old, "web.dcos") {
		t.Errorf("%d names are left, %d were dropped", len(c.names), len(old))
	}
}

// FuzzQuery answers every message as the server does.
func FuzzQuery(f *testing.F) {
	for _, m := range []*dns.Msg{query("web.dcos.", dns.TypeA), query("_http._tcp.web.dcos.", dns.TypeSRV), query("x.ip.thisdcos.directory.", dns.TypeANY), new(dns.Msg)} {
		m.SetEdns0(4096, true)
		b, err := m.Pack()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b, false)
		f.Add(b, true)
	}
	f.Fuzz(func(t *testing.T, b []byte, tcp bool) {
		q := new(dns.Msg)
		if q.Unpack(b) != nil {
			return
		}
		m := failure(q, dns.RcodeNotImplemented)
		if name, ok := questionOf(q); ok {
			a, ok := hostOf(name)
			if !ok {
				a = answer(name, "10.0.0.1:31000", "[fd00::1]:1")
			}
			m = reply(q, a, len(b))
		}
		fit(q, m, tcp)
		if m.Id != q.Id || !m.Response {
			t.Errorf("%v answers %v", m, q)
		}
		if out, err := m.Pack(); err == nil && !tcp && len(out) > 0xffff {
			t.Errorf("a reply of %d bytes", len(out))
		}
	})
}

func TestTeamUsesUpOnlyItsOwnNames(t *testing.T) {
	t.Parallel()
	c, now := newCache(), time.Now()
	c.get(now, "old.dcos", "blog")
	for i := range 2 * wire.MaxNames {
		now = now.Add(askEvery / 2)
		c.get(now, fmt.Sprintf("x%d.dcos", i), "shop")
	}
	if e, _ := c.get(now, "new.dcos", "blog"); e == nil || c.names["old.dcos"] == nil {
		t.Errorf("another team's new name: %v, its old one: %v", e, c.names["old.dcos"])
	}
}

func TestTeamLeavesOthersRoomForQueries(t *testing.T) {
	t.Parallel()
	s := newServer(openFile(t, "answers", ""), &upstreams{})
	shop, blog := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	s.isolated = isolated{shop: "shop", blog: "blog"}
	for range maxQueries {
		s.queries <- struct{}{}
		if _, ok := s.admit(shop); !ok {
			<-s.queries
		}
	}
	leave, ok := s.admit(blog)
	if !ok || len(s.queries) != maxQueries/2 {
		t.Fatalf("one team has %d queries; another is admitted: %t", len(s.queries), ok)
	}
	if leave(); len(s.cache.open) != 1 {
		t.Errorf("still counted: %v", s.cache.open)
	}
}
