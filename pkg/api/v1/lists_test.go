package v1

import (
	"encoding/json"
	"net/url"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// A page is found by binary search, so the state must give rows sorted by key.
func TestPagesOfOneRowMakeUpTheWholeList(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	for _, n := range []dcos.MasterID{0x100, 0x20, 3} {
		w.Do(state.PutMaster{Master: dcos.Master{ID: n, Name: "m", Voter: true, Level: state.Level}})
	}
	for _, n := range []string{"n2", "n10", "N3"} {
		w.Do(state.PutNode{Node: apitest.Node(n)})
	}
	for _, id := range []string{"/b", "/a/b", "/a-b", "/a.b", "/ab"} {
		w.App(t, `{"id":"`+id+`","cmd":"sleep 1","cpus":0.1,"mem":10,"instances":2}`)
		w.Run(dcos.AppID(id), "n1")
	}
	for _, role := range []string{"b", "a", "a/b", "a-b"} {
		if err := w.Admin.PutRole(t.Context(), role, client.RoleSettings{}); err != nil {
			t.Fatal(err)
		}
	}
	for range 3 {
		if _, err := w.Admin.CreateToken(t.Context(), "agent"); err != nil {
			t.Fatal(err)
		}
	}
	u, _ := w.View().User("admin")
	token, err := w.Gate.Issue(u)
	if err != nil {
		t.Fatal(err)
	}
	get := func(list, cursor, limit string) client.List[json.RawMessage] {
		t.Helper()
		q := url.Values{"cursor": {cursor}, "limit": {limit}}
		res := apitest.Do(w.Server.Config.Handler, "GET", "/dcos/v1/"+list+"?"+q.Encode(), "", "Authorization: token="+token)
		var out client.List[json.RawMessage]
		if err := json.Unmarshal(res.Body.Bytes(), &out); err != nil || res.Code != 200 {
			t.Fatalf("%s after %q: %d %s", list, cursor, res.Code, res.Body)
		}
		return out
	}
	for _, list := range []string{"masters", "nodes", "tasks", "services", "deployments", "tokens", "roles", "users", "events"} {
		whole := get(list, "", "5000")
		if len(whole.Items) < 2 {
			t.Errorf("%s has %d rows, want some to tell apart", list, len(whole.Items))
		}
		var parts []json.RawMessage
		for next := (client.List[json.RawMessage]{}); len(parts) == 0 || next.Cursor != "" && len(parts) < whole.Total; {
			next = get(list, next.Cursor, "1")
			parts = slices.Concat(parts, next.Items)
		}
		if d := cmp.Diff(whole.Items, parts); d != "" {
			t.Errorf("%s (-whole +pages):\n%s", list, d)
		}
	}
}
