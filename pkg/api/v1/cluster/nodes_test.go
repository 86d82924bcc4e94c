package cluster

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestADryRunOfADrainSaysWhatItDoesToTheAppsOfTheNode(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/web","cmd":"sleep 1"}`)
	w.Run("/web", "n1")
	w.End()
	u, _ := w.View().User("admin")
	token, err := w.Gate.Issue(u)
	if err != nil {
		t.Fatal(err)
	}
	try := func(method, path string) (out client.DryRun, status int) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, w.Server.URL+"/dcos/v1/nodes/n1"+path+"dryRun=1", strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "token="+token)
		r.Header.Set("Content-Type", "application/json")
		res, err := w.Server.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		if err := json.NewDecoder(res.Body).Decode(&out); err != nil {
			t.Fatal(err)
		}
		return out, res.StatusCode
	}
	out, _ := try(http.MethodPost, "/drain?")
	if len(out.Apps) != 1 || out.Apps[0].Started != 0 || len(out.Apps[0].Reasons) == 0 {
		t.Errorf("without another node: got %+v, want /web to stay, and why", out.Apps)
	}
	w.Do(state.PutNode{Node: apitest.Node("n2")})
	out, _ = try(http.MethodPost, "/drain?")
	if len(out.Apps) != 1 || out.Apps[0].Started != 1 || out.Apps[0].Stopped != 1 {
		t.Errorf("with another node: got %+v, want /web moved", out.Apps)
	}
	if _, status := try(http.MethodDelete, "?"); status != http.StatusConflict {
		t.Errorf("the removal of an active node would answer %d, want %d", status, http.StatusConflict)
	}
	if n, _ := w.View().Node("n1"); n.Drain != nil {
		t.Error("a dry run drained the node")
	}
}
