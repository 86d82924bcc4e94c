package image

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// noise returns incompressible file contents.
func noise(n int) string {
	r := rand.New(rand.NewPCG(1, uint64(n)))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return string(b)
}

// cutter serves a blob but breaks every transfer after some bytes.
type cutter struct {
	blob     []byte
	each     int // bytes per transfer
	ranges   bool
	requests atomic.Int64
	sent     atomic.Int64
}

func (c *cutter) serve(w http.ResponseWriter, r *http.Request) {
	c.requests.Add(1)
	from := 0
	if h := r.Header.Get("Range"); h != "" && c.ranges {
		from, _ = strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(h, "bytes="), "-"))
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, len(c.blob)-1, len(c.blob)))
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(c.blob)-from))
	if from > 0 {
		w.WriteHeader(http.StatusPartialContent)
	}
	end := min(len(c.blob), from+c.each)
	_, _ = w.Write(c.blob[from:end])
	c.sent.Add(int64(end - from))
	_ = http.NewResponseController(w).Flush()
	if end < len(c.blob) {
		panic(http.ErrAbortHandler)
	}
}

func compressed(t *testing.T, l v1.Layer) []byte {
	t.Helper()
	r, err := l.Compressed()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestBrokenTransferGoesOnWhereItBroke(t *testing.T) {
	reg := newServer(t)
	l := layer(t, file{name: "big", body: noise(1 << 20)})
	reg.push("a/b:1", imageOf(t, runtime.GOARCH, v1.Config{}, l))
	for _, row := range []struct {
		name   string
		each   int
		ranges bool
		works  bool
	}{
		{"with ranges", 300 << 10, true, true},
		{"without ranges, from the beginning", 1 << 30, false, true},
		{"a byte at a time is given up", 1, true, false},
		{"without ranges and always cut", 300 << 10, false, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			c := &cutter{blob: compressed(t, l), each: row.each, ranges: row.ranges}
			d, _ := l.Digest()
			reg.before = func(w http.ResponseWriter, r *http.Request) bool {
				if strings.HasSuffix(r.URL.Path, d.String()) {
					c.serve(w, r)
					return true
				}
				return false
			}
			s := newStore(t, Config{})
			u, err := s.Ensure(t.Context(), "", reg.host()+"/a/b:1", false, nil, noWait)
			if !row.works {
				if !errors.Is(err, dcos.ErrUnavailable) || !strings.Contains(err.Error(), "broke") {
					t.Errorf("got %v", err)
				}
				if n := c.requests.Load(); n > 2*(maxResumes+1) {
					t.Errorf("%d requests", n)
				}
				whole(t, s, 0)
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if text, err := os.ReadFile(filepath.Join(u.Lower[0], "big")); err != nil || string(text) != noise(1<<20) {
				t.Errorf("%d bytes arrived, %v", len(text), err)
			}
			whole(t, s, 1)
		})
	}
}

// Tokens and the signed URLs to which registries redirect expire after a few
// minutes; here after one blob.
func TestBrokenTransferGoesOnWhenItsTokenHasExpired(t *testing.T) {
	l := layer(t, file{name: "big", body: noise(1 << 20)})
	d, _ := l.Digest()
	for _, signed := range []bool{false, true} {
		reg := newServer(t)
		reg.push("a/b:1", imageOf(t, runtime.GOARCH, v1.Config{}, l))
		c := &cutter{blob: compressed(t, l), each: 400 << 10, ranges: true}
		var given, used, addresses atomic.Int64
		other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "" {
				t.Error("another host received the registry's token")
			}
			if !addresses.CompareAndSwap(1, 0) {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			c.serve(w, r)
		}))
		t.Cleanup(other.Close)
		reg.before = func(w http.ResponseWriter, r *http.Request) bool {
			token := fmt.Sprint("Bearer t", given.Load())
			switch blob := strings.Contains(r.URL.Path, "/blobs/"); {
			case r.URL.Path == "/token":
				fmt.Fprintf(w, `{"token":"t%d"}`, given.Add(1))
			case r.Header.Get("Authorization") != token || blob && used.Swap(given.Load()) == given.Load():
				w.Header().Set("WWW-Authenticate", fmt.Sprintf(`Bearer realm="%s/token",service="x"`, reg.URL))
				w.WriteHeader(http.StatusUnauthorized)
			case !strings.HasSuffix(r.URL.Path, d.String()):
				return false
			case signed:
				addresses.Store(1)
				http.Redirect(w, r, other.URL+"/blob", http.StatusTemporaryRedirect)
			default:
				c.serve(w, r)
			}
			return true
		}
		if _, err := newStore(t, Config{}).Ensure(t.Context(), "", reg.host()+"/a/b:1", false, nil, noWait); err != nil {
			t.Errorf("signed URLs %v: %v", signed, err)
		}
		if requests, sent := c.requests.Load(), c.sent.Load(); requests != 3 || sent != int64(len(c.blob)) {
			t.Errorf("signed URLs %v: %d bytes were sent in %d parts, the layer has %d", signed, sent, requests, len(c.blob))
		}
	}
}

func TestRedirectsInACircleEnd(t *testing.T) {
	for _, part := range []string{"/manifests/", "/blobs/"} {
		reg := newServer(t)
		reg.push("a/b:1", imageOf(t, runtime.GOARCH, v1.Config{}, layer(t, file{name: "a", body: "b"})))
		var requests atomic.Int64
		reg.before = func(w http.ResponseWriter, r *http.Request) bool {
			if !strings.Contains(r.URL.Path, part) {
				return false
			}
			requests.Add(1)
			http.Redirect(w, r, r.URL.Path, http.StatusTemporaryRedirect)
			return true
		}
		s := newStore(t, Config{})
		_, err := s.Ensure(t.Context(), "", reg.host()+"/a/b:1", false, nil, noWait)
		if !errors.Is(err, dcos.ErrUnavailable) || !strings.Contains(err.Error(), "redirects more than 10 times") {
			t.Errorf("%s: %v", part, err)
		}
		if n := requests.Load(); n > 10*maxRedirects {
			t.Errorf("%s: %d requests", part, n)
		}
		whole(t, s, 0)
		own := newServer(t)
		own.push("a/b:2", imageOf(t, runtime.GOARCH, v1.Config{}, layer(t, file{name: "a", body: "b"})))
		if _, err := newStore(t, Config{Mirrors: []string{reg.URL}}).Ensure(t.Context(), "", own.host()+"/a/b:2", false, nil, noWait); err != nil {
			t.Errorf("%s of a mirror: %v", part, err)
		}
	}
}

// trickle is an endless body that delivers one byte per second.
type trickle struct{ closed chan struct{} }

func (b trickle) Read(p []byte) (int, error) {
	select {
	case <-b.closed:
		return 0, io.ErrClosedPipe
	case <-time.After(time.Second):
		return copy(p, "x"), nil
	}
}

func (b trickle) Close() error {
	select {
	case <-b.closed:
	default:
		close(b.closed)
	}
	return nil
}

// stuck is a body that blocks after its first bytes.
type stuck struct {
	trickle
	first io.Reader
}

func (b stuck) Read(p []byte) (int, error) {
	if n, err := b.first.Read(p); err == nil {
		return n, nil
	}
	<-b.closed
	return 0, io.ErrClosedPipe
}

// guarded returns a response body as the guard passes it on; next supplies the
// registry's bodies.
func guarded(t *testing.T, path string, size int64, next func() io.ReadCloser) io.ReadCloser {
	t.Helper()
	g := newGuard(roundTrip(func(r *http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusOK, ContentLength: size, Body: next(), Request: r}, nil
	}))
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://reg"+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := g.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	return resp.Body
}

func TestStallCostsOneTry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests := 0
		body := guarded(t, "/v2/a/blobs/sha256:0", 3, func() io.ReadCloser {
			if requests++; requests == 1 {
				return stuck{trickle{make(chan struct{})}, strings.NewReader("x")}
			}
			return io.NopCloser(strings.NewReader("xyz"))
		})
		defer body.Close()
		if b, err := io.ReadAll(body); err != nil || string(b) != "xyz" || requests != 2 {
			t.Errorf("%q, %v, %d requests", b, err, requests)
		}
	})
}

func TestBodiesThatTrickleAreGivenUp(t *testing.T) {
	for _, path := range []string{"/v2/a/manifests/1", "/v2/a/blobs/sha256:0"} {
		synctest.Test(t, func(t *testing.T) {
			body := guarded(t, path, 1<<20, func() io.ReadCloser { return trickle{make(chan struct{})} })
			defer body.Close()
			from := time.Now()
			_, err := io.Copy(io.Discard, body)
			if err == nil {
				t.Error(path + " was read to its end")
			}
			if took := time.Since(from); took < stallAfter || took > 10*time.Minute {
				t.Errorf("%s was given up after %v: %v", path, took, err)
			}
		})
	}
}

// described returns an image with one layer, sent as blob with another media type
// or URLs.
func described(t *testing.T, l v1.Layer, blob []byte, kind types.MediaType, urls ...string) v1.Image {
	t.Helper()
	img := imageOf(t, runtime.GOARCH, v1.Config{})
	var err error
	img, err = mutate.Append(img, mutate.Addendum{Layer: sentAs{l, static.NewLayer(blob, kind)}, MediaType: kind, URLs: urls})
	if err != nil {
		t.Fatal(err)
	}
	return img
}

// sentAs is a layer that is transferred in another form.
type sentAs struct {
	v1.Layer
	sent v1.Layer
}

func (s sentAs) Digest() (v1.Hash, error) { return s.sent.Digest() }

func (s sentAs) Size() (int64, error) { return s.sent.Size() }

func (s sentAs) Compressed() (io.ReadCloser, error) { return s.sent.Compressed() }

func (s sentAs) MediaType() (types.MediaType, error) { return s.sent.MediaType() }

func zstdOf(t *testing.T, l v1.Layer) []byte {
	t.Helper()
	r, err := l.Uncompressed()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	var b bytes.Buffer
	z, err := zstd.NewWriter(&b)
	if err == nil {
		_, err = io.Copy(z, r)
	}
	if err == nil {
		err = z.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestLayersComeInEveryCompression(t *testing.T) {
	reg := newServer(t)
	l := layer(t, file{name: "f", body: noise(3 << 20)})
	r, _ := l.Uncompressed()
	plain, _ := io.ReadAll(r)
	r.Close()
	for i, row := range []struct {
		kind types.MediaType
		blob []byte
	}{
		{types.OCILayerZStd, zstdOf(t, l)},
		{types.OCILayer, compressed(t, l)},
		{types.DockerLayer, compressed(t, l)},
		{types.OCIUncompressedLayer, plain},
	} {
		repo := fmt.Sprintf("c/l%d:1", i)
		reg.push(repo, described(t, l, row.blob, row.kind))
		s := newStore(t, Config{})
		u, err := s.Ensure(t.Context(), "", reg.host()+"/"+repo, false, nil, noWait)
		if err != nil {
			t.Errorf("%s: %v", row.kind, err)
			continue
		}
		if text, err := os.ReadFile(filepath.Join(u.Lower[0], "f")); err != nil || string(text) != noise(3<<20) {
			t.Errorf("%s: %d bytes, %v", row.kind, len(text), err)
		}
	}
}

func TestForeignLayerComesFromItsAddressWithoutTheRegistrysCredentials(t *testing.T) {
	reg := newServer(t)
	l := layer(t, file{name: "foreign", body: "f"})
	blob := compressed(t, l)
	var leaked atomic.Bool
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			leaked.Store(true)
		}
		if r.URL.Path != "/blob" {
			w.Header().Set("WWW-Authenticate", `Basic realm="give"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		_, _ = w.Write(blob)
	}))
	t.Cleanup(other.Close)
	host := strings.Replace(other.URL, "127.0.0.1", "localhost", 1)
	login := func(string) (Login, error) { return Login{User: "user", password: "canary-password"}, nil }
	local := filepath.Join(t.TempDir(), "blob")
	if err := os.WriteFile(local, blob, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		name, url, want string
	}{
		{"without credentials", host + "/blob", ""},
		{"asks for credentials", host + "/ask", "layer 1 of 1"},
		{"a private address", other.URL + "/blob", "link-local"},
		{"a file of this machine", "file://" + local, "scheme"},
	} {
		repo := "f/" + strings.ReplaceAll(row.name, " ", "-") + ":1"
		img := described(t, l, blob, types.DockerForeignLayer, row.url)
		reg.push(repo, img)
		s := newStore(t, Config{Credentials: login})
		_, err := s.Ensure(t.Context(), "", reg.host()+"/"+repo, false, nil, noWait)
		if row.want == "" && err != nil || row.want != "" && (err == nil || !strings.Contains(err.Error(), row.want)) {
			t.Errorf("%s: %v, want %q", row.name, err, row.want)
		}
		if err != nil && strings.Contains(err.Error(), "canary") {
			t.Errorf("%s: the error contains the password: %v", row.name, err)
		}
	}
	if leaked.Load() {
		t.Error("the other server received the registry's credentials")
	}
}

// Case 16: layers that unpack to far more than their compressed size.
func TestBombsAreStoppedLongBeforeTheDiskIsFull(t *testing.T) {
	reg := newServer(t)
	zeros := layer(t, file{name: "zeros", body: strings.Repeat("\x00", 40<<20)})
	reg.push("bomb/gzip:1", imageOf(t, runtime.GOARCH, v1.Config{}, zeros))
	reg.push("bomb/zstd:1", described(t, zeros, zstdOf(t, zeros), types.OCILayerZStd))
	s := newStore(t, Config{Limits: Limits{GrowBytes: 1 << 20}})
	for _, repo := range []string{"bomb/gzip:1", "bomb/zstd:1"} {
		if _, err := s.Ensure(t.Context(), "", reg.host()+"/"+repo, false, nil, noWait); !errors.Is(err, dcos.ErrExhausted) || !strings.Contains(err.Error(), "its compressed size") {
			t.Errorf("%s: %v", repo, err)
		}
	}
	whole(t, s, 0)
	s.disk = func() (int64, int64, error) { return 1000 << 20, 1100 << 20, nil }
	if _, err := s.Ensure(t.Context(), "", reg.host()+"/bomb/gzip:1", false, nil, noWait); !errors.Is(err, dcos.ErrExhausted) || !strings.Contains(err.Error(), "must stay free") {
		t.Errorf("on a full disk: %v", err)
	}
}

// reached is an empty reader that calls a function when it is read.
type reached func()

func (r reached) Read([]byte) (int, error) {
	r()
	return 0, io.EOF
}

func TestHeadersOfALayerTakeLittleMemory(t *testing.T) {
	var headers bytes.Buffer
	w := tar.NewWriter(&headers)
	for range 32 {
		err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: "d/", Mode: 0o755, Format: tar.FormatPAX, PAXRecords: map[string]string{"X.y": strings.Repeat("x", 1_000_000)}})
		if err != nil {
			t.Fatal(err)
		}
	}
	live := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc >> 20
	}
	before, after := live(), uint64(0)
	in := io.MultiReader(&headers, reached(func() { after = live() }))
	s := newStore(t, Config{})
	err := s.unpack(t.Context(), t.TempDir(), in, "", 1<<20, &budget{left: 1 << 30})
	if !errors.Is(err, dcos.ErrInvalid) { // because the expected digest is empty
		t.Fatal(err)
	}
	runtime.KeepAlive(&headers)
	if after == 0 || after > before+8 {
		t.Errorf("32 headers of 1 MB for one directory: %d MiB are in use, %d before", after, before)
	}
	l := &listing{files: 1 << 30, memory: 1 << 20}
	for i, err := 0, error(nil); !errors.Is(err, dcos.ErrExhausted); i++ {
		if _, err = l.take(&tar.Header{Name: strings.Repeat("n", maxPath)}); i > 1<<20/maxPath {
			t.Fatalf("no limit for remembered names: %v", err)
		}
	}
}

func TestLayersOfAnImageCountTogether(t *testing.T) {
	reg := newServer(t)
	reg.push("a/sum:1", imageOf(t, runtime.GOARCH, v1.Config{},
		layer(t, file{name: "a", body: noise(1 << 20)}), layer(t, file{name: "b", body: noise(1<<20 + 1)}), layer(t, file{name: "c", body: noise(1<<20 + 2)})))
	s := newStore(t, Config{Limits: Limits{UnpackedBytes: 5 << 19}})
	if _, err := s.Ensure(t.Context(), "", reg.host()+"/a/sum:1", false, nil, noWait); !errors.Is(err, dcos.ErrExhausted) {
		t.Errorf("three layers of 1 MiB with 2.5 MiB allowed: %v", err)
	}
	tmp, _ := os.ReadDir(s.path("tmp"))
	if len(tmp) > 0 {
		t.Errorf("remaining temporary files: %v", tmp)
	}
}

func TestPrivateRegistryIsAskedWithTheLoginOfTheDockerConfig(t *testing.T) {
	reg := newServer(t)
	reg.push("p/app:1", simple(t, "private"))
	reg.before = func(w http.ResponseWriter, r *http.Request) bool {
		if u, p, ok := r.BasicAuth(); !ok || u != "robot" || p != "s3cret:with:colons" {
			w.Header().Set("WWW-Authenticate", `Basic realm="private"`)
			w.WriteHeader(http.StatusUnauthorized)
			return true
		}
		return false
	}
	path := filepath.Join(t.TempDir(), "config.json")
	write := func(text string, mode os.FileMode) {
		t.Helper()
		_ = os.Remove(path)
		if err := os.WriteFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	s := newStore(t, Config{Credentials: DockerConfig(path)})
	ref := reg.host() + "/p/app:1"
	for _, row := range []struct {
		name, text, want string
		mode             os.FileMode
	}{
		{"no file", "", "no such file", 0},
		{"no entry", `{"auths":{"other:5000":{"auth":"cm9ib3Q6eA=="}}}`, "credentials", 0o600},
		{"readable by others", `{}`, "chmod 600", 0o644},
		{"not JSON", `password=s3cret`, "not a config.json written by docker login", 0o600},
		{"not base64", `{"auths":{"` + reg.host() + `":{"auth":"s3cret"}}}`, "base64", 0o600},
		{"a program", `{"auths":{"` + reg.host() + `":{}},"credHelpers":{"` + reg.host() + `":"ecr-login"}}`, "does not run", 0o600},
		{"a store", `{"auths":{"` + reg.host() + `":{}},"credsStore":"desktop"}`, "does not read", 0o600},
		{"wrong password", `{"auths":{"` + reg.host() + `":{"username":"robot","password":"s3cret"}}}`, "credentials", 0o600},
	} {
		if row.mode != 0 {
			write(row.text, row.mode)
		}
		_, err := s.Ensure(t.Context(), "", ref, false, nil, noWait)
		if !errors.Is(err, dcos.ErrDenied) || !strings.Contains(err.Error(), row.want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v", row.name, err)
		}
	}
	auth, _ := json.Marshal([]byte("robot:s3cret:with:colons"))
	write(`{"auths":{"http://`+reg.host()+`/v1/":{"auth":`+string(auth)+`}}}`, 0o600)
	if _, err := s.Ensure(t.Context(), "", ref, false, nil, noWait); err != nil {
		t.Errorf("with the login: %v", err)
	}
	l := Login{User: "robot", password: "s3cret"}
	if text := fmt.Sprintf("%v %+v %#v %s", l, l, l, l.LogValue()); strings.Contains(text, "s3cret") {
		t.Errorf("a login prints as %s", text)
	}
}

// Apps of DC/OS bring their own logins, in the format that Docker had when the
// app was written.
func TestLoginsOfATaskAreUsedForItsImageAlone(t *testing.T) {
	reg := newServer(t)
	reg.push("p/app:1", simple(t, "private"))
	reg.before = func(w http.ResponseWriter, r *http.Request) bool {
		if u, p, _ := r.BasicAuth(); u == "robot" && p == "s3cret" {
			return false
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="private"`)
		w.WriteHeader(http.StatusUnauthorized)
		return true
	}
	ref := reg.host() + "/p/app:1"
	entry := fmt.Sprintf(`{%q:{"username":"robot","password":"s3cret"}}`, reg.host())
	home := func(name, text string) string {
		dir := t.TempDir()
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	outside := t.TempDir()
	if err := errors.Join(os.Rename(home(".dockercfg", entry), outside+"/real"), os.Symlink(outside+"/real/.dockercfg", outside+"/.dockercfg")); err != nil {
		t.Fatal(err)
	}
	for name, row := range map[string]struct{ logins, want string }{
		"none":        {"", "credentials"},
		"another one": {home(".dockercfg", `{"other:5000":{"username":"robot","password":"s3cret"}}`), "credentials"},
		"a link out":  {outside, "logins"},
		"no JSON":     {home(".dockercfg", "s3cret"), "not a file written by docker login"},
		"other files": {home("config.json", entry), "neither .docker/config.json nor .dockercfg"},
		"config.json": {home(".docker/config.json", `{"auths":`+entry+`}`), ""},
		".dockercfg":  {home(".dockercfg", entry), ""},
	} {
		s := newStore(t, Config{Credentials: func(string) (Login, error) { return Login{User: "node", password: "x"}, nil }})
		var logins *dcos.Logins
		if row.logins != "" {
			logins = &dcos.Logins{App: "/a", Dir: row.logins}
		}
		_, err := s.Ensure(t.Context(), "", ref, false, logins, noWait)
		if (err == nil) != (row.want == "") || err != nil && (!strings.Contains(err.Error(), row.want) || strings.Contains(err.Error(), "s3cret")) {
			t.Errorf("%s: %v, want %q", name, err, row.want)
		}
		if err != nil || row.logins == "" {
			continue
		}
		if _, err := s.Ensure(t.Context(), "", ref, true, nil, noWait); err == nil || !strings.Contains(err.Error(), "credentials") {
			t.Errorf("%s: another task got the image without the login, or the error is another: %v", name, err)
		}
	}
}

// fill reports a disk of the given size on which only images take space.
func fill(s *Store, total int64) {
	s.disk = func() (int64, int64, error) {
		var used int64
		entries, _ := os.ReadDir(s.path("layers"))
		for _, e := range entries {
			n, err := s.diskUsage([]string{e.Name()})
			if err != nil {
				return 0, 0, err
			}
			used += n
		}
		return used, total, nil
	}
}

func TestCollectDeletesTheLongestUnusedAndNeverWhatIsInUse(t *testing.T) {
	reg := newServer(t)
	var containers [][]string
	s := newStore(t, Config{Limits: Limits{FreeBytes: 1}, Used: func() ([][]string, error) { return containers, nil }})
	layers, stacks := make(map[int]string), make(map[int][]string)
	base := layer(t, file{name: "base", body: noise(100 << 10)})
	ref := func(i int) string { return fmt.Sprintf("%s/a/i%d:1", reg.host(), i) }
	for i := range 8 {
		reg.push(fmt.Sprintf("a/i%d:1", i), imageOf(t, runtime.GOARCH, v1.Config{}, base, layer(t, file{name: "own", body: noise(1<<20 + i)})))
		task := dcos.TaskID("")
		if i == 2 {
			task = "holder"
		}
		u, err := s.Ensure(t.Context(), task, ref(i), false, nil, noWait)
		if err != nil {
			t.Fatal(err)
		}
		layers[i], stacks[i] = u.Lower[0], u.Lower
		at := unix.NsecToTimespec(int64(1000+i) * 1e9)
		if err := unix.UtimesNanoAt(unix.AT_FDCWD, s.manifestPath(u.Digest), []unix.Timespec{at, at}, 0); err != nil {
			t.Fatal(err)
		}
	}
	containers = [][]string{stacks[0]} // one container runs; the other images share its base layer
	there := func() (out []int) {
		for i := range 8 {
			if _, err := os.Stat(layers[i]); err == nil {
				out = append(out, i)
			}
		}
		return out
	}
	fill(s, 100<<20)
	if n, err := s.Collect(0); err != nil || n != 0 {
		t.Fatalf("with room: %d, %v", n, err)
	}
	fill(s, 9<<20) // 8.1 MiB of 9 are used; 75 % are 6.75
	if n, err := s.Collect(0); err != nil || n != 2 || fmt.Sprint(there()) != "[0 2 4 5 6 7]" {
		t.Errorf("collected %d, %v, remaining %v", n, err, there())
	}
	// A new store on the same directory only knows what containers use.
	s = newStore(t, Config{Dir: s.conf.Dir, Limits: Limits{FreeBytes: 1}, Used: s.conf.Used})
	fill(s, 1)
	if n, err := s.Collect(0); err != nil || n != 5 || fmt.Sprint(there()) != "[0]" {
		t.Errorf("after a restart: collected %d, %v, remaining %v", n, err, there())
	}
	all, err := s.Images()
	if err != nil || len(all) != 1 || !all[0].InUse || fmt.Sprint(all[0].Names) != "["+ref(0)+"]" {
		t.Errorf("%+v, %v", all, err)
	}
	names, _ := os.ReadDir(s.path("names"))
	if len(names) != 2 { // the tag and the digest
		t.Errorf("remaining names: %v", names)
	}
	// Nothing is deleted if the layers in use are unknown.
	broken := newStore(t, Config{Dir: s.conf.Dir, Used: func() ([][]string, error) { return nil, errors.New("no") }})
	fill(broken, 1)
	if _, err := broken.Collect(0); err == nil || len(there()) != 1 {
		t.Errorf("collected without knowing what is in use: %v, %v", err, there())
	}
}

func TestPullMakesRoomAndPruneDeletesWhatNobodyUses(t *testing.T) {
	reg := newServer(t)
	s := newStore(t, Config{Limits: Limits{FreeBytes: 64 << 10}, High: 100, Low: 100})
	base := layer(t, file{name: "base", body: "b"})
	for i := range 3 {
		reg.push(fmt.Sprintf("a/i%d:1", i), imageOf(t, runtime.GOARCH, v1.Config{}, base, layer(t, file{name: "own", body: noise(1<<20 + i)})))
		fill(s, 5<<19) // 2.5 MiB: two images fit
		if _, err := s.Ensure(t.Context(), dcos.TaskID(fmt.Sprint("t", i)), fmt.Sprintf("%s/a/i%d:1", reg.host(), i), false, nil, noWait); err != nil {
			t.Fatal(err)
		}
		s.Release("t0")
	}
	whole(t, s, 3)
	if n, err := s.Prune(); err != nil || n != 0 {
		t.Errorf("pruned %d, %v, but tasks hold both", n, err)
	}
	s.Release("t1")
	if n, err := s.Prune(); err != nil || n != 1 {
		t.Errorf("pruned %d, %v, want 1 image", n, err)
	}
	whole(t, s, 2)
	if c := s.Pulls(); len(c) != 0 {
		t.Errorf("remaining pulls: %+v", c)
	}
}
