package monitoring

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func dies(w *v1test.World, id dcos.TaskID, words string) {
	k, _ := w.View().Task(id)
	w.Do(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{
		Task: id, Epoch: k.Epoch, Seq: 99, State: dcos.TaskFailed, Reason: dcos.ReasonCommand, Exit: &dcos.Exit{Code: 3}, Remains: &dcos.Remains{MemPeak: 77, Stderr: words},
	}}})
}

func tellsOf(t *testing.T, got string, all ...string) {
	t.Helper()
	for _, want := range all {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in %s", want, got)
		}
	}
}

// readerOf returns the client of a new user who may read these paths.
func readerOf(t *testing.T, w *v1test.World, paths string) *client.Client {
	t.Helper()
	u := dcos.User{ID: fmt.Sprint("u", w.View().Index())}
	for p := range strings.FieldsSeq(paths) {
		u.Grants = append(u.Grants, dcos.Grant{Path: p, Actions: []string{"read"}})
	}
	w.Do(state.PutUser{User: u})
	return w.As(t, u.ID)
}

func TestTimelineShowsWhatTheGrantsCover(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	for _, id := range []dcos.AppID{"/shop/web", "/shopping/web"} {
		w.App(t, `{"id":"`+string(id)+`","cmd":"true","cpus":0.1}`)
		dies(w, w.Run(id, "n1")[0], "words of "+string(id))
	}
	for _, c := range []struct{ paths, object, has, lacks string }{
		{"/", "", "words of /shop/web|words of /shopping/web|joined", "need the grant"},
		{"/", "n1.example", "words of /shop/web|joined", "created"},
		{"/apps/shop /logs/shop", "", `words of /shop/web|created /shop/web|"total":2`, "shopping|joined"},
		{"/apps/shop /logs/shop", "/shopping", `"total":0`, "shopping"},
		{"/apps/shop /logs/shop", "n1", `"total":1`, "shopping|joined"},
		{"/apps/shop /logs/shopping", "", `"exitCode":3|"memPeakBytes":77|/logs/shop/web=read`, "words of|shopping"},
		{"/apps/shop /apps/shopping", "", `"total":4`, "words of"},
		{"/nodes /logs", "n1", "joined", "shop"},
		{"/cluster", "", "created /shop/web", "died|joined"},
	} {
		list, err := readerOf(t, w, c.paths).Events(t.Context(), client.Query{Show: client.ShowAll, Object: c.object})
		if err != nil {
			t.Fatal(err)
		}
		got, err := json.Marshal(list)
		if err != nil {
			t.Fatal(err)
		}
		tellsOf(t, string(got), strings.Split(c.has, "|")...)
		for hidden := range strings.SplitSeq(c.lacks, "|") {
			if strings.Contains(string(got), hidden) {
				t.Errorf("%s sees %q: %s", c.paths, hidden, got)
			}
		}
	}
	_, err := readerOf(t, w, "/metrics").Events(t.Context(), client.Query{})
	tellsOf(t, fmt.Sprint(err), "no grant")
	_, err = w.Admin.Events(t.Context(), client.Query{Show: "some"})
	tellsOf(t, fmt.Sprint(err), "expected changes, failures or all")
}

func TestTimelineSumsUpTheLossOf300Nodes(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/web","cmd":"true"}`)
	for i := range 300 {
		n, id := apitest.Node(fmt.Sprint("far", i)), dcos.AppID(fmt.Sprint("/app", i))
		if w.Do(state.PutNode{Node: n}); i%10 == 0 {
			w.Do(state.PutApp{App: dcos.App{ID: id, Cmd: "x", Instances: 2}})
			w.Run(id, n.ID)
		}
	}
	var losses []state.Command
	for i := range 300 {
		n := apitest.Node(fmt.Sprint("far", i))
		if losses = append(losses, state.SetNodeState{Node: n.ID, Boot: n.Boot, State: dcos.NodeLost}); i%10 == 9 {
			w.Do(losses[i-9:]...)
		}
	}
	list, err := w.Admin.Events(t.Context(), client.Query{Show: client.ShowAll, Limit: 20})
	tellsOf(t, fmt.Sprint(list, err), "300 nodes were lost", "60 tasks of 30 apps were lost", "admin: created /web")
	if all, err := client.All(t.Context(), w.Admin.Events, client.Query{Show: client.ShowFailures, Filter: "kind=node-lost", Limit: 70}); err != nil || len(all) != 300 {
		t.Errorf("%d nodes one by one: %v", len(all), err)
	}
	list, err = w.Admin.Events(t.Context(), client.Query{Show: client.ShowAll, Object: "/app10"})
	tellsOf(t, fmt.Sprint(list, err), "2 tasks of /app10 were lost, the last on far10.example", "last lines are unknown")
}

func TestTimelineCanBePagedAndFollowedWhileAppsCrash(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/shop/web","cmd":"true","cpus":0.1,"instances":2}`)
	w.App(t, `{"id":"/bank/web","cmd":"true","portDefinitions":[],"cpus":0.1}`)
	tasks, member := w.Run("/shop/web", "n1"), readerOf(t, w, "/apps/shop /logs/shop")
	dies(w, tasks[0], "first")
	page, err := member.Events(t.Context(), client.Query{Show: client.ShowAll, Limit: 1})
	if err != nil {
		t.Fatal(err)
	}
	next, stop := v1test.Listen(t, member, client.Topics{Names: []string{topicEvents}})
	defer stop()
	v1test.Until(t, next, "the start", func(e client.Event) bool { return e.Op == "ping" })
	dies(w, w.Run("/bank/web", "n1")[0], "other")
	dies(w, tasks[1], "second")
	frame := v1test.Until(t, next, "an event", func(e client.Event) bool { return e.Op != "ping" })
	tellsOf(t, string(frame.Data), "2 tasks of /shop/web died", "second")
	page, err = member.Events(t.Context(), client.Query{Show: client.ShowAll, Limit: 1, Cursor: page.Cursor})
	tellsOf(t, fmt.Sprint(page, err), "created /shop/web")
}
