package node

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/client"
)

func TestTeamSeesItsCostAsAnOperatorDoesAndNotThatOfTheMachines(t *testing.T) {
	t.Parallel()
	c := newTwoTeams(t)
	c.must("admin", `PUT /dcos/v1/prices {"csv":"name,cpus,mem_gib,price_per_hour\nbox,4,8,1"}`)
	c.must("rival", `PUT /v2/apps/blog/web {"cpus":1,"mem":2048}`)
	c.must("owner", `POST /v2/apps {"id":"/zebra/a","cmd":"serve","cpus":2}`)
	report := func(user, query string) (out client.Report) {
		status, body := c.ask(user, "GET /dcos/v1/report"+query)
		if err := json.Unmarshal([]byte(body), &out); err != nil || status != http.StatusOK {
			t.Fatalf("for %s: %d %s", user, status, body)
		}
		return out
	}
	own, whole := report("rival", ""), report("admin", "?group=/blog")
	if own.Total.Reserved.Cost != 182.5 || whole.Capacity.Cost != 730 {
		t.Errorf("a quarter of a machine costs %v of %v a month, want 182.5 of 730", own.Total.Reserved.Cost, whole.Capacity.Cost)
	}
	whole.Nodes, whole.Capacity, whole.Unreserved, whole.Estimates = 0, client.ReportAmount{}, client.ReportAmount{}, own.Estimates
	if d := cmp.Diff(whole, own); d != "" {
		t.Errorf("(-operator, without machines +member):\n%s", d)
	}
}
