package monitoring

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestFiltersHideWhatTheyDoNotKnow(t *testing.T) {
	t.Parallel()
	shop := dcos.NewScope("/shop")
	st, member := &stream{scopes: map[string]dcos.Scope{"new": shop}}, &witness{apps: shop, secrets: shop}
	for what, shown := range map[string]bool{
		"topic":           !st.hides("new", "/shop/web"),
		"kind of problem": present.Sight{Apps: shop, Cluster: true}.Sees("new"),
		"act":             member.seesChange(state.New().View(), &state.AuditRow{Act: "new", Subject: "/shop/web"}),
	} {
		if shown {
			t.Errorf("a member sees an unknown %s", what)
		}
	}
	for _, kind := range append(dcos.HappeningKinds(), "new") {
		for _, h := range []dcos.Happening{{}, {Of: "/"}, {Of: "/bank/web"}, {Of: "/shop", Host: "n1"}} {
			if h.Kind = kind; member.seesHappening(&h) {
				t.Errorf("a member sees %+v", h)
			}
		}
	}
}
