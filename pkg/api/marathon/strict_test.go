package marathon

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestUnknownFieldsAreWarningsUnlessTheWriteIsStrict(t *testing.T) {
	t.Parallel()
	c := apitest.New()
	h := apitest.Handler(apitest.Admin(), Routes(Config{State: c.State(), Leader: func() dcos.MasterID { return 1 }, Log: apitest.Quiet()}))
	const pod = `{"id":"/p","owner":"x","containers":[{"name":"c","resources":{},"exec":{"command":{"shell":"sleep 1"}}}]}`
	for _, tt := range []struct{ method, path, body string }{
		{"POST", "/v2/apps", `{"id":"/a","cmd":"sleep 1","owner":"x"}`},
		{"PATCH", "/v2/apps/a", `{"mem":64,"owner":"x"}`},
		{"PUT", "/v2/apps", `[{"id":"/b","cmd":"sleep 1","owner":"x"}]`},
		{"POST", "/v2/pods", pod},
		{"PUT", "/v2/pods/p", pod},
	} {
		before := c.View().Index()
		if w := apitest.Do(h, tt.method, tt.path+"?force&strict", tt.body); w.Code/100 != 4 || !strings.Contains(w.Body.String(), "/owner") || c.View().Index() != before {
			t.Errorf("%s %s, strict: %d %s", tt.method, tt.path, w.Code, w.Body)
		}
		for _, query := range []string{"?force&dryRun", "?force"} {
			if w := apitest.Do(h, tt.method, tt.path+query, tt.body); w.Code/100 != 2 || !strings.Contains(w.Header().Get("Warning"), "/owner is an unknown field") {
				t.Errorf("%s %s%s: %d %s, warning %q", tt.method, tt.path, query, w.Code, w.Body, w.Header().Get("Warning"))
			}
		}
	}
}
