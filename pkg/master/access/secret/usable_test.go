package secret_test

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/state"
)

// plainKeys seal nothing.
type plainKeys struct{}

func (plainKeys) SealSecret(_ dcos.SecretID, value []byte, _ io.Reader) ([]byte, error) {
	return value, nil
}
func (plainKeys) OpenSecret(_ dcos.SecretID, sealed []byte) ([]byte, error) { return sealed, nil }

func TestAValueThatNoTaskStartsWithIsRefusedOnEveryWay(t *testing.T) {
	variable, login := dcos.App{SecretEnv: map[string]string{"P": "k"}}, dcos.App{Container: &dcos.Container{Image: "web", PullSecret: "k"}}
	file := dcos.App{Container: &dcos.Container{Volumes: []dcos.VolumeMount{{ContainerPath: "key", Secret: "k"}}}}
	for _, tt := range []struct {
		app     dcos.App
		value   string
		refused bool
	}{
		{variable, "hunter\u00e4", false},
		{variable, "hunter\xe4", true},
		{variable, "hunter\x00", true},
		{file, "hunter\xe4", false},
		{login, "hunter", true},
		{login, `{"hunter":1}`, true},
		{login, `{"auths":{"r":{"auth":"hunter"}}}`, false},
	} {
		check := func(way string, err error) {
			if errors.Is(err, dcos.ErrInvalid) != tt.refused || err != nil && strings.Contains(err.Error(), "hunter") {
				t.Errorf("%s with %q: %v", way, tt.value, err)
			}
		}
		c, a := apitest.New(), tt.app
		a.ID, a.Cmd, a.Secrets = "/web", "serve", map[string]dcos.SecretRef{"k": {Source: "/key"}}
		c.Do(state.SetSecret{ID: "/key", Sealed: []byte(tt.value)})
		check("a new app", secret.CheckApp(c.View(), plainKeys{}, &a))
		c.Do(state.PutApp{App: a})
		if err := secret.CheckApp(c.View(), plainKeys{}, &a); err != nil {
			t.Errorf("a stored app cannot be changed: %v", err)
		}
		check("set", secret.CheckUse(c.View(), "/key", []byte(tt.value)))
		s, _ := c.View().Secret("/key")
		_, err := secret.Restore(c.View(), plainKeys{}, s, 1)
		check("restore", err)
	}
}
