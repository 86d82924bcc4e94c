//go:build proof

package integration

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/images"
	"github.com/dcos-go/dcos/pkg/client"
)

// composeEdge is a client of the edge of `dcos dev`. It finds all names below localhost there.
type composeEdge struct {
	*http.Client
	plain, secure string // the edge's ports, with their colons
}

func newComposeEdge(t *testing.T, d *dev) composeEdge {
	t.Helper()
	group := d.edge(t)
	way := &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if _, port, local := strings.Cut(address, ".localhost:"); local {
				address = "127.0.0.1:" + port
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		},
	}
	return composeEdge{&http.Client{Transport: way, Timeout: 30 * time.Second}, fmt.Sprint(":", group.HTTPPort), fmt.Sprint(":", group.HTTPSPort)}
}

// get returns the status, the last URL and the body. headers are names and values.
func (e composeEdge) get(t *testing.T, url string, headers ...string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, http.NoBody)
	must(t, err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	res, err := e.Do(r)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body) // what is missing fails the comparison
	return fmt.Sprintf("%d %s %s", res.StatusCode, res.Request.URL, body)
}

func (e composeEdge) await(t *testing.T, pattern, url string, headers ...string) {
	t.Helper()
	eventually(t, time.Minute, url+" has its answer", func() error { return matchesAll(e.get(t, url, headers...), pattern) })
}

func TestEdgeComposeFileWithTheLabelsOfTraefik(t *testing.T) {
	parallel(t)
	d := startDev(t, "--image-mirrors", images.Serve(t, "127.0.0.1:0", "busybox:1").URL())
	const login = "      - traefik.http.routers.admin.middlewares=staff\n"
	text := strings.ReplaceAll(`name: shop
services:
  traefik:
    image: traefik:v3
    command: [--providers.docker, --entrypoints.web.address=:80, --entrypoints.websecure.address=:443]
    ports: ["80:80", "443:443"]
    volumes: [/var/run/docker.sock:/var/run/docker.sock:ro]
  web:
    image: busybox:1
    command: sh -c 'mkdir /www; cd /www; for f in index.html admin.txt metrics; do echo this is $$f >$$f; done; exec httpd -f -p 3000'
    stop_signal: SIGKILL
    depends_on: [traefik]
    labels:
      - traefik.http.services.web.loadbalancer.server.port=3000
      - traefik.http.routers.plain.rule=Host(~shop.localhost~)
      - traefik.http.routers.plain.entrypoints=web
      - traefik.http.routers.plain.middlewares=secure
      - traefik.http.middlewares.secure.redirectscheme.scheme=https
      - traefik.http.routers.web.rule=Host(~shop.localhost~)
      - traefik.http.routers.web.tls=true
      - traefik.http.routers.old.rule=Host(~shop.localhost~) && PathPrefix(~/old/~)
      - traefik.http.routers.old.middlewares=strip
      - traefik.http.middlewares.strip.stripprefix.prefixes=/old
      - traefik.http.routers.metrics.rule=Host(~shop.localhost~) && PathPrefix(~/metrics~)
      - traefik.http.routers.metrics.middlewares=office@file
      - traefik.http.routers.admin.rule=Host(~shop.localhost~) && PathPrefix(~/admin~)
      - traefik.http.middlewares.staff.basicauth.users=test:$$apr1$$H6uskkkW$$IgXLP6ewTrSuBkTrqE8wj/
`, "~", "`")
	file := filepath.Join(t.TempDir(), "compose.yaml")
	apply := func(text string) string {
		t.Helper()
		must(t, os.WriteFile(file, []byte(text), 0o600))
		out, errs, code := d.run(t, "", "apply", file)
		if code != 0 {
			t.Fatalf("apply ended with code %d: %s%s", code, out, errs)
		}
		return out + errs
	}
	// This leaves the app as the last release did.
	_, services, _ := strings.Cut(strings.Replace(text, "    depends_on: [traefik]\n", "", 1), "  web:\n")
	apply("name: shop\nx-dcos: {traefik: false}\nservices:\n  web:\n" + services + login)
	mustContain(t, "the answer for a project that runs", apply("name: shop\nservices:\n  web:\n"+services+login), "/shop/web runs without them")
	if routes, err := d.api.AppRoutes(t.Context(), client.Query{}); err != nil || len(routes.Items) > 0 {
		t.Fatalf("the routes are %+v, %v", routes.Items, err)
	}

	mustContain(t, "the warnings", apply("x-dcos: {traefik: true}\n"+text+login), "services.traefik: is left out", "routers.metrics.middlewares: the router metrics gets no route")
	e := newComposeEdge(t, d)
	shop := "https://shop.localhost" + e.secure
	e.await(t, "^200 "+shop+"/ this is index.html", "http://shop.localhost"+e.plain+"/")
	e.await(t, "^200 .* this is index.html", shop+"/old/index.html")
	e.await(t, "^403 ", shop+"/metrics")
	e.await(t, "^401 ", shop+"/admin.txt")
	e.await(t, "^200 .* this is admin.txt", shop+"/admin.txt", "Authorization", "Basic dGVzdDp0ZXN0")
	if shown := d.must(t, "export", "/shop"); strings.Contains(shown, "apr1") || !strings.Contains(shown, "/admin*") {
		t.Errorf("the definitions have the hash, or not the path:\n%s", shown)
	}
	d.must(t, "diff", file)

	task := d.runningTasks(t, "/shop/web", 1)[0]
	mustContain(t, "the warnings", apply(text), "shop.localhost/admin* loses its login")
	e.await(t, "^200 .* this is admin.txt", shop+"/admin.txt")
	if now := d.runningTasks(t, "/shop/web", 1)[0]; now.ID != task.ID {
		t.Error("a change of labels has replaced the task")
	}
	d.must(t, "diff", file)
	d.must(t, "down", file, "--yes")
}

func TestEdgeAsksOAuth2Proxy(t *testing.T) {
	parallel(t)
	tool, err := exec.CommandContext(t.Context(), "../.ci/peer", "oauth2-proxy").Output()
	if err != nil {
		t.Fatalf("get oauth2-proxy: %v", err)
	}
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.2:0")
	must(t, err)
	d, provider := startDev(t), startIdentityProvider(t, l, nil)
	stranger := newComposeEdge(t, d)
	site := "https://wiki.localhost" + stranger.secure
	dir, err := os.MkdirTemp("", "dcos-oauth2-") //nolint:usetesting // only root can access t.TempDir
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	program, err := os.ReadFile(strings.TrimSpace(string(tool)))
	must(t, err)
	must(t, os.Chmod(dir, 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "oauth2-proxy"), program, 0o755))
	for id, value := range map[string]string{"/wiki/client": provider.ClientSecret, "/wiki/cookie": strings.Repeat("c", 32)} {
		if _, errs, code := d.run(t, value, "secret", "set", id); code != 0 {
			t.Fatal(errs)
		}
	}
	apps := strings.NewReplacer("DIR", dir, "PROVIDERURL", provider.Issuer(), "CLIENTID", provider.ClientID, "SITE", site).Replace(`id: /wiki/login
cmd: exec DIR/oauth2-proxy --http-address 127.0.0.1:$PORT0
cpus: 0.1
mem: 128
env:
  OAUTH2_PROXY_PROVIDER: oidc
  OAUTH2_PROXY_OIDC_ISSUER_URL: PROVIDERURL
  OAUTH2_PROXY_CLIENT_ID: "CLIENTID"
  OAUTH2_PROXY_CLIENT_SECRET: {secret: client}
  OAUTH2_PROXY_COOKIE_SECRET: {secret: cookie}
  OAUTH2_PROXY_EMAIL_DOMAINS: example.com
  OAUTH2_PROXY_REDIRECT_URL: SITE/oauth2/callback
  OAUTH2_PROXY_WHITELIST_DOMAINS: wiki.localhost:*
  OAUTH2_PROXY_REVERSE_PROXY: "true"
  OAUTH2_PROXY_SET_XAUTHREQUEST: "true"
secrets: {client: {source: /wiki/client}, cookie: {source: /wiki/cookie}}
routes: [{host: wiki.localhost, path: /oauth2}]
---
id: /wiki/web
cmd: |
  mkdir cgi-bin
  printf '#!/bin/sh\necho Content-Type: text/plain; echo; echo "user=[$HTTP_X_AUTH_REQUEST_EMAIL]"' >cgi-bin/who
  chmod +x cgi-bin/who
  exec busybox httpd -f -p 127.0.0.1:$PORT0
cpus: 0.1
mem: 32
routes:
- host: wiki.localhost
  login: {service: "https://wiki.localhost/oauth2/auth", signIn: /oauth2/start, headers: [X-Auth-Request-Email]}
- host: open.localhost
`)
	if _, errs, code := d.run(t, apps, "apply", "-"); code != 0 {
		t.Fatal(errs)
	}
	const header, forged = "X-Auth-Request-Email", "boss@example.com"
	page, open, ann := site+"/cgi-bin/who?a=1&b=2", "https://open.localhost"+stranger.secure+"/cgi-bin/who", `user=\[Ann@example.com\]`
	stranger.await(t, "^401 ", page)
	must(t, matchesAll(stranger.get(t, page, header, forged), "^401 "))
	must(t, matchesAll(stranger.get(t, page, "Cookie", "_oauth2_proxy=forged"), "^401 "))

	browser := newComposeEdge(t, d)
	browser.Jar, _ = cookiejar.New(nil)
	mustContain(t, "the page after signing on", browser.get(t, page, "Accept", "text/html"), "200 "+page+" user=[Ann@example.com]")
	for _, name := range []string{header, "X_Auth_Request_Email"} {
		must(t, matchesAll(browser.get(t, page, name, forged), "^200 .* "+ann))
	}

	pid := 0 // of the one process that runs this test's copy
	processes, _ := filepath.Glob("/proc/[0-9]*/exe")
	for _, link := range processes {
		if name, _ := os.Readlink(link); name == filepath.Join(dir, "oauth2-proxy") {
			pid, _ = strconv.Atoi(filepath.Base(filepath.Dir(link)))
		}
	}
	if pid == 0 {
		t.Fatal("oauth2-proxy has no process")
	}
	failsClosed := func() {
		t.Helper()
		began, answer := time.Now(), make(chan string, 1)
		go func() { answer <- browser.get(t, page) }()
		must(t, matchesAll(browser.get(t, open), `^200 .* user=\[\]`))
		if must(t, matchesAll(<-answer, "^503 ")); time.Since(began) > patient(10*time.Second) {
			t.Errorf("the refusal took %s", time.Since(began))
		}
	}
	must(t, syscall.Kill(pid, syscall.SIGSTOP))
	func() {
		defer func() { must(t, syscall.Kill(pid, syscall.SIGCONT)) }()
		failsClosed()
	}()
	browser.await(t, "^200 .* "+ann, page)
	d.must(t, "marathon", "app", "remove", "/wiki/login")
	browser.await(t, "^503 ", page)
	failsClosed()
}
