package dispatch

import (
	"fmt"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestANodeThatMissesTheStartOfTheOverlayIsTrustedOnceItHasTheRules(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.define("/web", "web.test", "")
	id := s.run("/web")
	want := func(when, nodes string) {
		t.Helper()
		s.pass(moment)
		if w := s.sets[clientSess].Network().Isolation; fmt.Sprint(w.Unguarded) != nodes {
			t.Fatalf("%s: %+v", when, w)
		}
	}
	s.step(Closed{Sess: workSess})
	s.change(func(a *dcos.App) { a.Network, a.Overlay = dcos.NetworkOverlay, dcos.DefaultNetwork })
	want("while it is away", "[10.0.0.2]")
	s.connect(workSess, s.ref(id))
	want("before it has answered", "[10.0.0.2]")
	s.confirm(workSess)
	want("afterwards", "[]")
}
