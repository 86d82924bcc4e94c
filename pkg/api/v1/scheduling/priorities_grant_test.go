package scheduling

import (
	"errors"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestAPriorityAboveNormalTakesAGrant(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	grants := []client.Grant{{Path: "/apps", Actions: []string{"full"}}, {Path: "/priorities/high", Actions: []string{"write"}}}
	if _, err := w.Admin.CreateUser(ctx, client.User{ID: "ann", Password: v1test.Password, Grants: grants}); err != nil {
		t.Fatal(err)
	}
	ann := w.As(t, "ann")
	w.App(t, `{"id":"/dns","cmd":"serve","priority":"critical"}`)
	w.Settle()
	for _, tt := range []struct {
		id, doc string
		want    error
	}{
		{"/a", `{"cmd":"serve","priority":"low"}`, nil},
		{"/b", `{"cmd":"serve","priority":"high"}`, nil},
		{"/c", `{"cmd":"serve","priority":"critical"}`, dcos.ErrDenied},
		{"/dns", `{"cmd":"mine"}`, dcos.ErrDenied},
		{"/dns", `{"instances":2}`, nil},
	} {
		_, err := ann.PutApp(ctx, tt.id, []byte(tt.doc), client.Write{Force: true})
		if !errors.Is(err, tt.want) || err != nil && !strings.Contains(err.Error(), "write on /priorities/critical") {
			t.Errorf("%s %s: %v, want %v", tt.id, tt.doc, err, tt.want)
		}
	}
	if _, err := ann.StartRun(ctx, client.RunRequest{Run: []byte(`{"cmd":"work","priority":"critical"}`)}); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("a critical run: %v", err)
	}
	if _, err := ann.StartRun(ctx, client.RunRequest{Input: true, Run: []byte(`{"cmd":"sh","priority":"low"}`)}); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("a run with input that may be displaced: %v", err)
	}
}

func TestSuspendingAScaledAppTakesNoGrantForItsPriority(t *testing.T) {
	t.Parallel()
	w, ctx := v1test.NewWorld(t), t.Context()
	if _, err := w.Admin.CreateUser(ctx, client.User{ID: "ann", Password: v1test.Password, Grants: []client.Grant{{Path: "/apps", Actions: []string{"full"}}}}); err != nil {
		t.Fatal(err)
	}
	ann := w.As(t, "ann")
	w.App(t, `{"id":"/dns","cmd":"serve","priority":"critical","autoscale":{"max":5,"cpu":70}}`)
	for _, n := range []int{0, 2} {
		_, err := ann.ScaleApp(ctx, "/dns", n, client.Write{Force: true})
		if row, _ := w.View().App("/dns"); err != nil || int(row.App.Instances) != n {
			t.Errorf("scale to %d: %d instances, %v", n, row.App.Instances, err)
		}
	}
}
