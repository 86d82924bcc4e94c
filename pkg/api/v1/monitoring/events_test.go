package monitoring

import (
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
)

func TestEventsOfAnObjectSayWhoChangedWhat(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	w.App(t, `{"id":"/web","cmd":"sleep 1","instances":2}`)
	w.App(t, `{"id":"/team/one","cmd":"sleep 1"}`)
	w.App(t, `{"id":"/webs","cmd":"sleep 1"}`)
	tasks := w.Run("/web", "n1")
	w.End()
	for _, doc := range []string{`{"instances":3}`, `{"cmd":"sleep 2","mem":64}`} {
		if _, err := w.Admin.PatchApp(ctx, "/web", []byte(doc), client.Write{}); err != nil {
			t.Fatal(err)
		}
		w.End()
	}
	if _, err := w.Admin.KillTask(ctx, string(tasks[0])); err != nil {
		t.Fatal(err)
	}
	if err := w.Admin.DrainNode(ctx, "n1", client.DrainRequest{}); err != nil {
		t.Fatal(err)
	}
	for object, want := range map[string][]string{
		"/web": {
			"admin: killed task " + string(tasks[0]), "admin: changed /web: cmd, mem", "admin: scaled /web from 2 to 3", "admin: created /web",
		},
		"/team":      {"admin: created /team/one"},
		"webs":       {"admin: created /webs"},
		"n1":         {"admin: drained node n1.example"},
		"n1.example": {"admin: drained node n1.example"},
		"nothing":    nil,
	} {
		list, err := w.Admin.Events(ctx, client.Query{Object: object})
		var got []string
		for _, e := range list.Items {
			got = append(got, e.Text)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("events of %s: %v\n%s\nwant\n%s", object, err, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
	page, err := w.Admin.Events(ctx, client.Query{Object: "/web", Limit: 2})
	if err != nil || page.Total != 4 || page.Cursor == "" {
		t.Fatalf("a page of two: %+v, %v", page, err)
	}
	if next, err := w.Admin.Events(ctx, client.Query{Object: "/web", Limit: 2, Cursor: page.Cursor}); err != nil || len(next.Items) != 2 || next.Items[0].Text != "admin: scaled /web from 2 to 3" {
		t.Errorf("the next page: %+v, %v", next, err)
	}
}
