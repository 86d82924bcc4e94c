package auth

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestTeamATokenMayDoExactlyWhatUserAndScopeBothMay(t *testing.T) {
	t.Parallel()
	paths := []string{"/", "/apps", "/apps/a", "/apps/ab", "/apps/a/b", SecretValuesPath, SecretValuesPath + "/a"}
	lists := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) dcos.Grant {
		return dcos.Actions(rapid.Uint8Range(1, 7).Draw(t, "actions")).On(rapid.SampledFrom(paths).Draw(t, "path"))
	}), 0, 4)
	checks := []func(Principal) error{func(p Principal) error { return AllowSecretValue(p, "/a") }}
	for _, path := range paths[:5] {
		for _, action := range dcos.AllActions.Names() {
			checks = append(checks, func(p Principal) error { return Allow(p, Permission{path, action}) })
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		own, scope := lists.Draw(t, "own"), lists.Draw(t, "scope")
		for i, check := range checks {
			may := func(grants []dcos.Grant) bool { return check(Principal{ID: "u", Grants: grants}) == nil }
			if both := commonGrants(own, scope); may(both) != (may(own) && may(scope)) {
				t.Fatalf("check %d: %v", i, both)
			}
		}
	})
}

func TestTeamATokenOwnsOnlyFrameworksOfItsRoles(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]bool{"/metrics": false, "/frameworks/a": false, "/frameworks": true} {
		p := Principal{ID: "ann", Token: "k", Grants: []dcos.Grant{dcos.AllActions.On(path)}}
		if err := AllowFramework(p, "ann", "a", "b"); (err == nil) != want {
			t.Errorf("with %s: %v", path, err)
		}
	}
}

// crowd returns 1,000 users, each in three of 200 groups, and a login and a token of one of them.
func crowd(tb testing.TB) (v state.View, g *Gate, login, token string) {
	tb.Helper()
	cmds := []state.Command{state.InitCluster{Info: dcos.ClusterInfo{ID: "c1", Name: "c", Level: state.Level}}}
	name := func(i int) string { return fmt.Sprint("t", i%200) }
	for i := range 200 {
		group := state.ChangeUserGroup{Name: name(i), Create: true}
		for _, path := range []string{AppsPath, LogsPath, FilesPath, PackagesPath, PortalPath, SecretsPath, NetworksPath, "/roles"} {
			group.Grant = append(group.Grant, dcos.AllActions.On(path+"/"+name(i)))
		}
		cmds = append(cmds, group)
	}
	for i := range 1000 {
		cmds = append(cmds, state.PutUser{User: dcos.User{ID: fmt.Sprint("u", i), Groups: []string{name(i), name(i + 1), name(i + 2)}}})
	}
	token, row, _ := NewAccessToken(rand.Reader)
	row.User, row.Name, row.Scope = "u7", "ci", []dcos.Grant{dcos.AllActions.On("/apps/t7")}
	v, res, _ := state.New().View().Try(1, append(cmds, state.CreateAccessToken{Token: row})...)
	keys := freshClusterKeys(tb)
	login, err := IssueBearer(keys, &dcos.User{ID: "u7"}, time.Now(), BearerLife)
	if err != nil || res.Err() != nil {
		tb.Fatal(err, res.Err())
	}
	return v, NewGate(func() *ClusterKeys { return keys }, nil), login, token
}

func BenchmarkAuthenticateAmongMany(b *testing.B) {
	v, g, login, token := crowd(b)
	for name, text := range map[string]string{"login": login, "token": token} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, err := g.Authenticate(v, text); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func FuzzTokensAndKeysOfPrograms(f *testing.F) {
	v, _, _, token := crowd(f)
	for _, seed := range []string{token, token[:len(token)-1], token[:22], token[5:], "-----BEGIN PUBLIC KEY-----\nAA==\n-----END PUBLIC KEY-----"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := accessPrincipal(v, text, epoch); (err == nil) != (text == token) {
			t.Errorf("as a token: %v", err)
		}
		if key, err := ParseAccountKey(text); err == nil && len(key) < minAccountBits/8 {
			t.Errorf("a key of %d bytes", len(key))
		}
	})
}
