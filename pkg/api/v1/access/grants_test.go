package access

import (
	"crypto/rand"
	"errors"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestGrantThatAllowsNothingIsRefusedAndStoredOnesStay(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	for grant, want := range map[string]string{
		"/nodes/n1=read":  "cannot be limited to a part of /nodes",
		"/apps/Shop=read": "expected the id of an app or group",
		"/app=full":       "the paths are /, /apps, /certificates, /cluster",
		"/logs=write":     "the actions there are read",
	} {
		path, action, _ := strings.Cut(grant, "=")
		_, err := w.Admin.CreateUser(t.Context(), client.User{ID: "ann", Password: v1test.Password, Grants: []client.Grant{{Path: path, Actions: []string{action}}}})
		if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", grant, err, want)
		}
	}
	old, err := auth.NewUser("old", v1test.Password, []dcos.Grant{{Path: "/nodes/n1", Actions: []string{"read"}}, {Path: "/nodes", Actions: []string{"read"}}}, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	w.Do(state.PutUser{User: old})
	if _, err := w.As(t, "old").Nodes(t.Context(), client.Query{}); err != nil {
		t.Errorf("a stored user reads the nodes: %v", err)
	}
	if err := w.Admin.SetPassword(t.Context(), "old", v1test.Password+"2"); err != nil {
		t.Errorf("a stored user gets a new password: %v", err)
	}
}
