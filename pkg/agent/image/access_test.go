package image

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestAnImageThatAnAppHasPulledWithItsLoginIsNotThereForOthers(t *testing.T) {
	reg := newServer(t)
	digest := reg.push("p/app:1", simple(t, "private"))
	var public, down atomic.Bool
	reg.before = func(w http.ResponseWriter, r *http.Request) bool {
		if _, password, _ := r.BasicAuth(); !down.Load() && (public.Load() || password == "s3cret") {
			return false
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="private"`)
		w.WriteHeader(http.StatusUnauthorized)
		return true
	}
	login := func(app dcos.AppID, password string) *dcos.Logins {
		return &dcos.Logins{App: app, Config: fmt.Appendf(nil, "\uFEFF{\"auths\":{%q:{\"username\":\"robot\",\"password\":%q}}}\r\n", reg.host(), password)}
	}
	s := newStore(t, Config{})
	gets := func(who string, logins *dcos.Logins, want bool) {
		t.Helper()
		for _, ref := range []string{":1", "@" + digest} {
			if _, err := s.Ensure(t.Context(), "", reg.host()+"/p/app"+ref, false, logins, noWait); (err == nil) != want {
				t.Errorf("%s, %s: %v, want success %t", who, ref, err, want)
			}
		}
	}
	gets("the first app", login("/a", "s3cret"), true)
	gets("an app without a login", nil, false)
	gets("an app with a wrong one", login("/b", "guess"), false)
	gets("another app with the right one", login("/c", "s3cret"), true)
	down.Store(true)
	s = newStore(t, Config{Dir: s.conf.Dir})
	gets("the first app, without the registry", login("/a", "s3cret"), true)
	gets("the other app, without the registry", login("/c", "s3cret"), true)
	gets("the first app, after it gave up its login", nil, false)
	down.Store(false)
	public.Store(true)
	gets("any app, once the image is public", nil, true)
	down.Store(true)
	gets("any app, without the registry", nil, true)
}

func TestASecretThatIsNoLoginIsRefusedWithoutBeingQuoted(t *testing.T) {
	s := newStore(t, Config{})
	for _, text := range []string{"s3cret", `{"s3cret": 1}`, `{"auths": "s3cret"}`} {
		_, err := s.Ensure(t.Context(), "", "127.0.0.1:1/p/app:1", false, &dcos.Logins{App: "/a", Config: []byte(text)}, noWait)
		if err == nil || !strings.Contains(err.Error(), "pullConfig") || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
