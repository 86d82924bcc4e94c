package balancer

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestATrustedProxyCannotPassOnAnotherPath(t *testing.T) {
	r := newRig(t)
	r.group.Trusted = []string{"127.0.0.0/8"}
	r.serve(app("/a", web, task(t, "one", echo)))
	a := r.get("web.test", "/", "X-Original-URL: /admin", "X-Rewrite-URL: /admin")
	if a.StatusCode != 200 || a.Header.Get("Got-X-Original-Url")+a.Header.Get("Got-X-Rewrite-Url") != "" {
		t.Errorf("%v %v", a, a.Header)
	}
}

func TestHTTPSThroughAChainOfProxiesIsNotRedirected(t *testing.T) {
	r := newRig(t)
	r.group.Trusted = []string{"127.0.0.0/8"}
	r.serve(app("/a", dcos.Route{Host: "web.test", Redirect: 308}, task(t, "one", echo)), cert(t, "a", 0, time.Hour, "web.test"))
	for proto, want := range map[string]int{"https, http": 200, "https,https": 200, "http, https": 308} {
		if a := r.get("web.test", "/", "X-Forwarded-Proto: "+proto); a.StatusCode != want {
			t.Errorf("%s: %v", proto, a)
		}
	}
}

func TestAnAppNeverGetsTheLoginOfTheMastersPage(t *testing.T) {
	r := newRig(t)
	r.serve(app("/a", web, task(t, "one", echo)))
	for sent, want := range map[string]string{"dcos-acs-auth-cookie=token; a=1": "a=1", "a=1; dcos-acs-auth-cookie=token; b=2": "a=1; b=2", "dcos-acs-auth-cookie=token": ""} {
		if a := r.get("web.test", "/", "Cookie: "+sent); a.StatusCode != 200 || a.Header.Get("Got-Cookie") != want {
			t.Errorf("%s: %v %v", sent, a, a.Header)
		}
	}
}
