package accept_test

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/traffic/names"
)

func TestDockersAliasIsAShortNameOnTheOverlay(t *testing.T) {
	t.Parallel()
	const alias = `,"parameters":[{"key":"net-alias","value":"DB"}]`
	const overlaid = `"container":{"type":"DOCKER","network_infos":[{"name":"shop"}],"docker":{"image":"web","network":"USER"` + alias + `}}`
	w := newWorld(t, 0)
	w.pass(withFields(overlaid))
	if a := names.NewIndex(w.View()).Answer(w.View(), 1, "db.shop."+dcos.AliasZone); len(a.Hosts) != 1 || a.Hosts[0].Addr().String() != w.launched("a").Bridge.IP {
		t.Errorf("the name stands for %v", a.Hosts)
	}
	wantText(t, strings.Join(newWorld(t, 0).pass(withFields(inDocker(alias))).Warnings, "\n"), "net-alias has no effect")
	wantText(t, said(newWorld(t, 0).accept(withFields(strings.Replace(overlaid, "DB", "leader.mesos", 1))).Refused), "outside the cluster's own domains")
}
