package dispatch

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestTeamNamesSayWhichNetworksMayFindThem(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.define("/bank/db", "", "/bankdb:80")
	on := func(networks dcos.Networks) {
		row, _ := s.store.View().App("/bank/db")
		def := *row.App
		def.Network, def.Overlay, def.Aliases = dcos.NetworkOverlay, networks, []string{"db"}
		s.apply(state.PutApp{App: def, Force: true})
	}
	all := []string{"db.bank.dcos", "_db-bank._tcp.marathon.mesos", "db.bank." + dcos.AliasZone, "bankdb.marathon." + dcos.VIPZone}
	want := func(only dcos.Networks) {
		t.Helper()
		s.pass(namesDelay)
		for _, name := range all {
			if a := s.core.names.watched[name].answer; !a.Exists || a.Only != only {
				t.Errorf("%+v, want it for %q", a, only)
			}
		}
	}
	on("bank")
	s.step(Got{Sess: clientSess, Msg: wire.Watch{Add: all}})
	want("")
	s.apply(state.CreateTeam{Users: state.ChangeUserGroup{Name: "bank"}})
	want("bank")
	on("bank,shared")
	want("bank,shared")
}
