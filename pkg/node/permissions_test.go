package node

import (
	"maps"
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
)

// A grant is refused unless it covers a listed permission.
func TestListedPermissionsAreThoseOfTheRoutes(t *testing.T) {
	t.Parallel()
	needed := map[auth.Permission]bool{ // handlers ask for these
		{Path: "/walls", Action: auth.ActionWrite}:        true,
		{Path: auth.SecretsPath, Action: auth.ActionExec}: true, {Path: auth.SecretValuesPath, Action: auth.ActionRead}: true,
		{Path: auth.FrameworksPath, Action: auth.ActionWrite}:           true,
		{Path: auth.PrioritiesPath + "/high", Action: auth.ActionWrite}: true, {Path: auth.PrioritiesPath + "/critical", Action: auth.ActionWrite}: true,
	}
	m := testMaster(t)
	for _, d := range append(m.dialects(apitest.New().State()), api.Dialect{Routes: m.appProxy.Routes()}) {
		for _, r := range d.Routes {
			if r.Access == api.Permitted {
				needed[r.Need] = true
			}
		}
	}
	for _, p := range auth.Permissions() {
		if !needed[p] {
			t.Errorf("no route needs %s", p)
		}
		delete(needed, p)
	}
	if len(needed) > 0 {
		t.Errorf("auth.Permissions lacks %v", slices.Collect(maps.Keys(needed)))
	}
}
