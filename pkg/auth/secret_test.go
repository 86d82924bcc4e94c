package auth_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestASecretOpensOnlyAtItsPathAndWithItsKeys(t *testing.T) {
	t.Parallel()
	keys, errKeys := auth.NewClusterKeys("test", time.Now(), rand.Reader)
	others, errOthers := auth.NewClusterKeys("test", time.Now(), rand.Reader)
	sealed, err := keys.SealSecret("/shop/key", []byte("hunter2"), rand.Reader)
	if err := errors.Join(errKeys, errOthers, err); err != nil || bytes.Contains(sealed, []byte("hunter2")) {
		t.Fatalf("sealed as %q, %v", sealed, err)
	}
	row := dcos.Secret{ID: "/shop/key", Versions: []dcos.SecretVersion{{Sealed: sealed}}}
	if value, err := keys.OpenOption(row.AsOption()); err != nil || string(value) != "hunter2" {
		t.Errorf("as an option: %q, %v", value, err)
	}
	_, elsewhere := keys.OpenSecret("/key", sealed)
	_, foreign := others.OpenSecret("/shop/key", sealed)
	_, keyless := (*auth.ClusterKeys)(nil).OpenSecret("/shop/key", sealed)
	_, asOwn := keys.OpenOption(sealed)
	if !errors.Is(elsewhere, dcos.ErrConflict) || !errors.Is(foreign, dcos.ErrConflict) || !errors.Is(keyless, dcos.ErrUnavailable) || asOwn == nil {
		t.Errorf("at another path: %v; with other keys: %v; without: %v; as a service's own: %v", elsewhere, foreign, keyless, asOwn)
	}
}

func TestGrantsMayNameAGroupOfSecrets(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		path, action string
		valid        bool
	}{{"/secrets/shop", "exec", true}, {"/secret-values/shop/key", "read", true}, {"/secret-values/shop", "write", false}, {"/secrets/a b", "read", false}} {
		if err := auth.CheckEffect(dcos.Grant{Path: tt.path, Actions: []string{tt.action}}); (err == nil) != tt.valid {
			t.Errorf("%s=%s: %v", tt.path, tt.action, err)
		}
	}
}
