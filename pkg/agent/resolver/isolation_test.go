package resolver

import (
	"net/netip"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// anybody is an asker that belongs to no team.
var anybody = netip.MustParseAddr("127.0.0.1")

func TestTeamFindsOnlyThoseNamesOfOthersThatItReaches(t *testing.T) {
	t.Parallel()
	shop, guest := netip.MustParseAddr("10.200.0.1"), netip.MustParseAddr("10.200.0.33")
	db := answer("db.bank.dcos", "10.200.1.1:0")
	db.Only = "bank,shared"
	s := newServer(openFile(t, "answers", ""), &upstreams{})
	s.cache.restore(time.Now(), []wire.Answer{db, answer("web.dcos", "10.0.0.1:0")})
	asked, say := connectAgent(t, s)
	tell := func(w isolated) {
		say(wire.Answers{Answers: w.answers()})
		say(wire.Welcome{})
		<-asked
	}
	want := func(s *server, asker netip.Addr, name string, code int) {
		t.Helper()
		if m := s.answer(query(name, dns.TypeA), asker, false); m.Rcode != code {
			t.Errorf("%s for %s: %s", name, asker, short(m))
		}
	}
	tell(isolated{shop: "shop", guest: "shared,shop"})
	s.write()
	for _, one := range []*server{s, newServer(s.file, &upstreams{})} {
		want(one, shop, "db.bank.dcos.", dns.RcodeNameError)
		want(one, shop, "web.dcos.", dns.RcodeSuccess)
		want(one, guest, "db.bank.dcos.", dns.RcodeSuccess)
		want(one, anybody, "db.bank.dcos.", dns.RcodeSuccess)
	}
	tell(nil) // another task has the address
	want(s, shop, "db.bank.dcos.", dns.RcodeSuccess)
}
