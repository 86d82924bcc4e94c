package repository

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/outbound"
	"github.com/dcos-go/dcos/pkg/state"
)

// document returns a repository with one package.
func document(name, version string) string {
	return fmt.Sprintf(`{"packages": [{"packagingVersion":"4.0","name":%q,"version":%q,"releaseVersion":1,"maintainer":"m","description":"d","tags":[]}]}`, name, version)
}

// web is a web server with one document.
type web struct {
	*httptest.Server
	doc   atomic.Value // string; "" answers 503
	full  atomic.Int32 // answers with the document
	short atomic.Int32 // answers that it has not changed
	last  atomic.Value // *http.Request
}

func newWeb(t *testing.T, doc string) *web {
	t.Helper()
	w := &web{}
	w.doc.Store(doc)
	w.Server = httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		doc := w.doc.Load().(string)
		tag := fmt.Sprintf(`"%x"`, sha256.Sum256([]byte(doc)))
		w.last.Store(r)
		switch {
		case doc == "":
			rw.WriteHeader(http.StatusServiceUnavailable)
		case r.Header.Get("If-None-Match") == tag:
			w.short.Add(1)
			rw.WriteHeader(http.StatusNotModified)
		default:
			w.full.Add(1)
			rw.Header().Set("ETag", tag)
			_, _ = rw.Write([]byte(doc)) // the client may have gone
		}
	}))
	t.Cleanup(w.Close)
	return w
}

// clock is a clock that tests move.
type clock struct{ at atomic.Int64 }

func (c *clock) now() time.Time       { return time.Unix(c.at.Load(), 0) }
func (c *clock) pass(d time.Duration) { c.at.Add(int64(d / time.Second)) }
func (c *clock) config(d string) Config {
	return Config{Bundled: &catalog.Catalog{}, Dir: d, Now: c.now, Log: slog.New(slog.DiscardHandler)}
}

func withRows(rows ...dcos.Repository) *apitest.Cluster {
	c := apitest.New()
	for i, row := range rows {
		c.Do(state.PutRepository{Repository: row, At: uint32(i + 1)})
	}
	return c
}

func version(t *testing.T, r *Repositories, c *apitest.Cluster, name string) string {
	t.Helper()
	p, err := r.Packages(t.Context(), c.View()).Get(name, "")
	if err != nil {
		return err.Error()
	}
	return p.Version
}

func TestACopyIsRenewedAndOutlivesItsServer(t *testing.T) {
	t.Parallel()
	w, at, dir := newWeb(t, document("db", "1")), &clock{}, t.TempDir()
	c := withRows(dcos.Repository{Name: "u", URI: w.URL})
	r := New(at.config(dir))
	at.pass(time.Hour)
	for step, want := range []string{"1", "1", "2"} {
		if got := version(t, r, c, "db"); got != want {
			t.Errorf("step %d: version %s, want %s", step, got, want)
		}
		if step == 1 {
			w.doc.Store(document("db", "2"))
		}
		at.pass(2 * fresh)
	}
	version(t, r, c, "db")
	version(t, r, c, "db")
	if full, short := w.full.Load(), w.short.Load(); full != 2 || short != 2 {
		t.Errorf("the document was sent %d times and unchanged %d times, want 2 and 2", full, short)
	}
	w.doc.Store("")
	at.pass(2 * fresh)
	if got := version(t, r, c, "db"); got != "2" {
		t.Errorf("while the server fails: version %s, want 2", got)
	}
	if s := r.Status(c.View().Repositories()[0]); s.Packages != 1 || !strings.Contains(s.Problem, "answers 503") || !strings.Contains(s.Problem, "is in use") {
		t.Errorf("status %+v", s)
	}
	w.Close()
	restarted := New(at.config(dir))
	if got := version(t, restarted, c, "db"); got != "2" {
		t.Errorf("after a restart without the server: version %s, want 2", got)
	}
	damaged := filepath.Join(dir, fileName(c.View().Repositories()[0]))
	b, err := os.ReadFile(damaged)
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)/2] ^= 0x55
	if err := os.WriteFile(damaged, b, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := version(t, New(at.config(dir)), c, "db"); !strings.Contains(got, "not found") {
		t.Errorf("with a damaged copy and no server: %s", got)
	}
}

func TestRepositoriesAreAskedInTheirOrder(t *testing.T) {
	t.Parallel()
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	if _, err := z.Write([]byte(document("db", "uploaded"))); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	w := newWeb(t, document("db", "fetched"))
	c := withRows(dcos.Repository{Name: "u", URI: w.URL}, dcos.Repository{Name: "mine", URI: "uploaded:mine", Content: zipped.Bytes()})
	conf := (&clock{}).config(t.TempDir())
	var err error
	if conf.Bundled, _, err = catalog.ReadDocument("bundled", strings.NewReader(document("web", "bundled"))); err != nil {
		t.Fatal(err)
	}
	r := New(conf)
	if got := version(t, r, c, "db") + " " + version(t, r, c, "web"); got != "fetched bundled" {
		t.Errorf("got %s", got)
	}
	c.Do(state.RemoveRepository{Name: "u"})
	if got := version(t, r, c, "db"); got != "uploaded" {
		t.Errorf("after the removal of the first: %s", got)
	}
	c.Do(state.PutRepository{Repository: dcos.Repository{Name: "first", URI: "uploaded:first", Content: []byte(document("web", "mine"))}, At: 0})
	if got := version(t, r, c, "web"); got != "mine" {
		t.Errorf("with a repository before the bundled one: %s", got)
	}
}

func TestBadRepositoriesAreRefusedWithTheReason(t *testing.T) {
	t.Parallel()
	bomb := func(w http.ResponseWriter) {
		z := gzip.NewWriter(w)
		blank := bytes.Repeat([]byte(" "), 1<<20)
		for range MaxDocument>>20 + 2 {
			if _, err := z.Write(blank); err != nil {
				return // the client has had enough
			}
		}
		_ = z.Close()
	}
	good := document("db", "1")
	digest := sha256.Sum256([]byte(good))
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/good":
			_, _ = w.Write([]byte(good))
		case "/page":
			_, _ = w.Write([]byte("<!doctype html>"))
		case "/broken":
			_, _ = w.Write([]byte(strings.Replace(good, `"db"`, `"D B"`, 1)))
		case "/cut":
			w.Header().Set("Content-Length", "1000")
			_, _ = w.Write([]byte(good[:50]))
		case "/large":
			w.Header().Set("Content-Length", fmt.Sprint(MaxDocument+1))
			w.WriteHeader(http.StatusOK)
		case "/bomb":
			bomb(w)
		case "/other":
			http.Redirect(w, r, "ftp://192.0.2.1/x", http.StatusFound)
		case "/loop":
			http.Redirect(w, r, "/loop", http.StatusFound)
		case "/hang":
			<-r.Context().Done()
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(srv.Close)
	conf := (&clock{}).config(t.TempDir())
	master := newWeb(t, good)
	refused := netip.MustParseAddrPort(master.Listener.Addr().String())
	conf.Refuse = func() []netip.AddrPort { return []netip.AddrPort{refused} }
	r := New(conf)
	r.addPatience = time.Hour // a busy machine takes long to unpack the bomb
	for _, tt := range []struct {
		uri, want string
		kind      error
	}{
		{srv.URL + "/good", "", nil},
		{srv.URL + "/good#sha256=" + hex.EncodeToString(digest[:]), "", nil},
		{srv.URL + "/good#sha256=" + strings.Repeat("0", 64), "its digest is sha256=" + hex.EncodeToString(digest[:]), ErrFormat},
		{srv.URL + "/page", "not a repository's document", ErrFormat},
		{srv.URL + "/broken", `package name "D B"`, ErrFormat},
		{srv.URL + "/cut", "transfer broke", dcos.ErrUnavailable},
		{srv.URL + "/large", "larger than 64 MiB", ErrFormat},
		{srv.URL + "/bomb", "larger than 64 MiB", ErrFormat},
		{srv.URL + "/other", `scheme "ftp"`, outbound.ErrRedirect},
		{srv.URL + "/loop", "more than 5 redirects", outbound.ErrRedirect},
		{srv.URL + "/missing", "answers 404", ErrAnswer},
		{master.URL, "port of the cluster itself", dcos.ErrDenied},
	} {
		err := r.Try(t.Context(), &dcos.Repository{Name: "x", URI: tt.uri})
		if tt.kind == nil && err != nil || tt.kind != nil && (!errors.Is(err, tt.kind) || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: %v, want %v with %q", strings.TrimPrefix(tt.uri, srv.URL), err, tt.kind, tt.want)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := r.Try(ctx, &dcos.Repository{Name: "x", URI: srv.URL + "/hang"}); !errors.Is(err, dcos.ErrUnavailable) {
		t.Errorf("a server that does not answer was accepted, or the error is another: %v", err)
	}
	// Whoever looks for a package waits for a slow server once, not every time.
	r.patience = 10 * time.Millisecond
	c := withRows(dcos.Repository{Name: "slow", URI: srv.URL + "/hang"})
	version(t, r, c, "db")
	if s := r.Status(c.View().Repositories()[0]); !strings.Contains(s.Problem, "not read within 30ms") {
		t.Errorf("status %+v", s)
	}
	r.patience = time.Hour
	version(t, r, c, "db")
}

func TestPasswordsReachOnlyTheServer(t *testing.T) {
	t.Parallel()
	w := newWeb(t, document("db", "1"))
	address := strings.Replace(w.URL, "://", "://ann:secret@", 1) + "/repo?token=hidden"
	u, err := ParseAddress(address)
	if err != nil {
		t.Fatal(err)
	}
	shown, whole := Shown(u)
	if shown != w.URL+"/repo" || whole {
		t.Errorf("shown as %s, %t", shown, whole)
	}
	conf := (&clock{}).config(t.TempDir())
	conf.Open = func(sealed []byte) ([]byte, error) { return bytes.TrimPrefix(sealed, []byte("sealed ")), nil }
	r := New(conf)
	row := &dcos.Repository{Name: "x", URI: shown, Sealed: []byte("sealed " + address)}
	if err := r.Try(t.Context(), row); err != nil {
		t.Fatal(err)
	}
	got := w.last.Load().(*http.Request)
	if user, password, _ := got.BasicAuth(); user != "ann" || password != "secret" || got.URL.RawQuery != "token=hidden" {
		t.Errorf("the server got %s and %s, %s", got.URL, user, password)
	}
	w.Close()
	if err := r.Try(t.Context(), row); err == nil || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "hidden") {
		t.Errorf("without the server: %v", err)
	}
	for _, bad := range []string{"http://ann:secret@[::1", "http://ann:secret@host/%zz"} {
		if _, err := ParseAddress(bad); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", bad, err)
		}
	}
}

func TestCopiesOfRemovedRepositoriesAreDeleted(t *testing.T) {
	t.Parallel()
	w, at, dir := newWeb(t, document("db", "1")), &clock{}, t.TempDir()
	at.at.Store(time.Now().Unix())
	c := withRows(dcos.Repository{Name: "u", URI: w.URL})
	r := New(at.config(dir))
	version(t, r, c, "db")
	for _, tt := range []struct{ want int }{{1}, {0}} {
		at.pass(2 * keepStrays)
		r.forget(c.View().Repositories())
		if entries, err := os.ReadDir(dir); err != nil || len(entries) != tt.want {
			t.Errorf("%d copies, %v, want %d", len(entries), err, tt.want)
		}
		if tt.want == 1 {
			c.Do(state.RemoveRepository{Name: "u"})
		}
	}
}
