package state

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestTheNearestSettingHoldsNeedsLevelFourAndSurvivesASnapshot(t *testing.T) {
	t.Parallel()
	c := secretCluster(t, 3)
	c.must(PutMaster{Master: dcos.Master{ID: 7, Name: "m7", Level: 4}})
	if err := c.refusal(dcos.ErrConflict, SetGroupRightsize{"/shop", dcos.RightsizeAll}); !strings.Contains(err.Error(), "dcos upgrade finish") {
		t.Errorf("below level 4: %v", err)
	}
	c.must(RaiseLevel{Level: 4})
	c.refuse(dcos.ErrInvalid, SetGroupRightsize{"shop/", dcos.RightsizeAll})
	c.refuse(dcos.ErrInvalid, SetGroupRightsize{"/shop", "most"})
	c.must(PutApp{App: testApp("/shop/eu/web", 1)})
	for _, step := range []struct {
		cmd  Command
		want string
	}{
		{SetGroupRightsize{"/sho", dcos.RightsizeAll}, "off "},
		{SetRoleRightsize{dcos.DefaultRole, dcos.RightsizeCPU}, "cpu role *"},
		{SetGroupRightsize{RootGroup, dcos.RightsizeOff}, "off /"},
		{SetGroupRightsize{"/shop", dcos.RightsizeAll}, "all /shop"},
		{SetGroupRightsize{"/shop/eu", dcos.RightsizeCPU}, "cpu /shop/eu"},
		{SetAppRightsize{"/shop/eu/web", dcos.RightsizeOff}, "off /shop/eu/web"},
		{SetAppRightsize{App: "/shop/eu/web"}, "cpu /shop/eu"},
		{SetGroupRightsize{Group: "/shop/eu"}, "all /shop"},
	} {
		c.must(step.cmd)
		c.s = reread(t, c.s.View())
		row, _ := c.s.View().App("/shop/eu/web")
		if mode, by := c.s.View().RightsizeOf(row.App); string(mode)+" "+by != step.want {
			t.Errorf("after %+v: %s %s, want %s", step.cmd, mode, by, step.want)
		}
	}
}
