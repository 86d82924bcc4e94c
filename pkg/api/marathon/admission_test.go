package marathon

import (
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestARollbackBringsBackNoHostPathThatIsNoLongerAllowed(t *testing.T) {
	t.Parallel()
	c := apitest.New()
	c.Do(state.PutNode{Node: apitest.Node("n1")})
	master := func(allowed ...string) http.Handler {
		s := c.State()
		s.HostPaths = allowed
		return apitest.Handler(apitest.Admin(), Routes(Config{State: s, Leader: func() dcos.MasterID { return 1 }, Log: apitest.Quiet()}))
	}
	before, now := master("/srv"), master()
	const mounts = `{"cmd":"serve","container":{"type":"MESOS","volumes":[{"containerPath":"srv","hostPath":"/srv","mode":"RO"}]}}`
	if got := apitest.Do(before, "PUT", "/v2/apps/web", mounts); got.Code != http.StatusCreated {
		t.Fatal(got.Body)
	}
	c.Settle()
	got := apitest.Do(now, "PUT", "/v2/apps/web?partialUpdate=false", `{"cmd":"serve"}`)
	d, ok := c.View().DeploymentOf("/web")
	if got.Code != http.StatusOK || !ok {
		t.Fatal(got.Body)
	}
	back := "/v2/deployments/" + string(d.ID)
	for _, path := range []string{back + "?dryRun=true", back} {
		if got := apitest.Do(now, "DELETE", path, ""); got.Code != http.StatusUnprocessableEntity || !strings.Contains(got.Body.String(), "host path /srv") {
			t.Errorf("%s: %d %s", path, got.Code, got.Body)
		}
	}
	if got := apitest.Do(before, "DELETE", back, ""); got.Code != http.StatusOK {
		t.Errorf("with the path allowed: %d %s", got.Code, got.Body)
	}
}
