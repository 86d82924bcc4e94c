package appproxy

import (
	"net/http"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestTeamReachesOnlyItsAppsOnEveryRoute(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.Do(state.PutUser{User: dcos.User{ID: "reader", Grants: []dcos.Grant{{Path: "/service/shop", Actions: []string{"full"}}}}})
	w.serve("shop/web", echo)
	w.serve("bank/web", echo)
	for _, r := range w.portal.Routes() {
		w.want(http.StatusOK, r.Method, r.Method+" /service/shop/web/x", w.as("reader"))
		for path, status := range map[string]int{"/x": http.StatusNotFound, "/v1/x": http.StatusTeapot} {
			none := w.want(status, "", r.Method+" /service/bank/none"+path, w.as("reader"))
			w.want(status, none.Body.String(), r.Method+" /service/bank/web"+path, w.as("reader"))
		}
	}
}
