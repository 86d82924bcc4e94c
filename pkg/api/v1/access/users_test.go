package access

import (
	"errors"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestUsersWithoutPermissionsChangeTheirOwnPassword(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	ctx := t.Context()
	if _, err := w.Admin.CreateUser(ctx, client.User{ID: "ann", Password: v1test.Password}); err != nil {
		t.Fatal(err)
	}
	ann := w.As(t, "ann")
	const next = "a quite different one"
	if err := ann.SetOwnPassword(ctx, "a guess", next); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("with a wrong present password: %v, want ErrDenied", err)
	}
	if _, err := ann.Me(ctx); err != nil {
		t.Errorf("the session ended with a wrong present password: %v", err)
	}
	if err := ann.SetOwnPassword(ctx, v1test.Password, "short"); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("with a short new password: %v, want ErrInvalid", err)
	}
	if err := ann.SetOwnPassword(ctx, v1test.Password, next); err != nil {
		t.Fatal(err)
	}
	if _, err := ann.Me(ctx); !errors.Is(err, dcos.ErrUnauthenticated) {
		t.Errorf("a token from before the new password: %v, want ErrUnauthenticated", err)
	}
	if _, err := w.Anon.Login(ctx, "ann", v1test.Password); err == nil {
		t.Error("the old password still works")
	}
	if _, err := w.Anon.Login(ctx, "ann", next); err != nil {
		t.Errorf("login with the new password: %v", err)
	}
}
