package state

import (
	"fmt"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func secretCluster(t *testing.T, level uint64) *cluster {
	t.Helper()
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "secrets", Level: level}})
	return c
}

func (c *cluster) secret(id dcos.SecretID) *dcos.Secret {
	s, _ := c.s.View().KeptSecret(id)
	return s
}

func appWithSecret(id dcos.AppID, source string) dcos.App {
	return dcos.App{ID: id, Cmd: "serve", Secrets: map[string]dcos.SecretRef{"k": {Source: source}}, SecretEnv: map[string]string{"KEY": "k"}}
}

func TestSecretsNeedLevelFourAndSurviveASnapshot(t *testing.T) {
	t.Parallel()
	c := secretCluster(t, 3)
	c.must(PutMaster{Master: dcos.Master{ID: 7, Name: "m7", Level: 4}})
	set, put := SetSecret{ID: "/key", Sealed: []byte("sealed")}, PutApp{App: appWithSecret("/web", "key")}
	c.refuse(dcos.ErrConflict, set)
	c.refuse(dcos.ErrConflict, put)
	c.must(RaiseLevel{Level: 4})
	c.must(set)
	c.must(put)
	v := reread(t, c.s.View()).View()
	if s, ok := v.Secret("/key"); !ok || string(s.Current().Sealed) != "sealed" || len(v.SecretUsers()["/key"]) != 1 {
		t.Errorf("after a snapshot: %+v with the users %+v", s, v.SecretUsers())
	}
}

func TestADefinitionNamesOnlySecretsOfItsGroupOrAbove(t *testing.T) {
	t.Parallel()
	c := secretCluster(t, Level)
	for i, source := range []string{"key", "/shop/key", "shop/eu/key", "/shop/eu/web3/key"} {
		c.must(PutApp{App: appWithSecret(dcos.AppID(fmt.Sprint("/shop/eu/web", i)), source)})
	}
	for _, source := range []string{"/shop/us/key", "/sho/key", "/shop/eu/web/more/key", "/shop/eu/../us/key", "/shop//key", ""} {
		c.refuse(dcos.ErrInvalid, PutApp{App: appWithSecret("/shop/eu/web", source)})
	}
	undefined := appWithSecret("/web", "key")
	undefined.Secrets = nil
	c.refuse(dcos.ErrInvalid, PutApp{App: undefined})
}

func TestASecretKeepsItsNewestValuesAndBringsThemBack(t *testing.T) {
	t.Parallel()
	c := secretCluster(t, Level)
	c.refuse(dcos.ErrNotFound, SetSecret{ID: "/key", Sealed: []byte("x"), Mode: PutUpdate})
	c.refuse(dcos.ErrInvalid, SetSecret{ID: "/key", Sealed: make([]byte, 2*dcos.MaxSecretBytes)})
	for i := 1; i <= 25; i++ {
		c.must(SetSecret{ID: "/key", Sealed: fmt.Append(nil, i)})
	}
	c.refuse(dcos.ErrConflict, SetSecret{ID: "/key", Sealed: []byte("x"), Mode: PutCreate})
	c.refuse(dcos.ErrNotFound, RestoreSecret{ID: "/key", Version: 15})
	c.must(RestoreSecret{ID: "/key", Version: 16})
	s := c.secret("/key")
	if now := s.Current(); len(s.Versions) != dcos.MaxSecretVersions || now.Number != 26 || now.Restores != 16 || string(now.Sealed) != "16" {
		t.Errorf("%d versions, the current one %+v", len(s.Versions), now)
	}
}

func TestARemovedSecretComesBackUntilItExpires(t *testing.T) {
	t.Parallel()
	c := secretCluster(t, Level)
	c.must(SetSecret{ID: "/key", Sealed: []byte("sealed")})
	c.must(PutApp{App: appWithSecret("/web", "key")})
	changed := c.secret("/key").Changed
	c.refuse(dcos.ErrConflict, RemoveSecret{ID: "/key"})
	c.must(RemoveSecret{ID: "/key", Force: true})
	if _, ok := c.s.View().Secret("/key"); ok {
		t.Error("tasks can still get a removed secret")
	}
	c.must(RestoreSecret{ID: "/key", Version: 1})
	if s := c.secret("/key"); s.RemovedAt != 0 || s.Changed != changed {
		t.Errorf("restored as %+v, which must not look like a new value", s)
	}
	c.must(RemoveSecret{ID: "/key", Force: true})
	until := c.secret("/key").RemovedAt.Add(dcos.RemovedSecretsStay)
	for range 32 {
		c.now = c.now.Add(MaxTimeStep)
		c.must(SetSecret{ID: "/other", Sealed: []byte("sealed")})
		if kept, due := c.secret("/key") != nil, c.s.View().Time() > until; kept == due {
			t.Fatalf("at %s: kept is %t, but it may stay until %s", c.s.View().Time(), kept, until)
		}
	}
}

func TestSecretsTogetherAreBounded(t *testing.T) {
	t.Parallel()
	v, sealed := secretCluster(t, Level).s.View(), make([]byte, dcos.MaxSecretBytes)
	var cmds []Command
	for i := range dcos.MaxAllSecretBytes/dcos.MaxSecretBytes + 1 {
		cmds = append(cmds, SetSecret{ID: dcos.SecretID(fmt.Sprint("/k", i)), Sealed: sealed})
	}
	_, res, _ := v.Try(v.Time(), append(cmds, RemoveSecret{ID: "/k0", Purge: true}, cmds[len(cmds)-1])...)
	for i, item := range res.Items {
		if (item.Err != nil) != (i == len(cmds)-1) {
			t.Errorf("command %d of %d: %v", i, len(res.Items), item.Err)
		}
	}
}
