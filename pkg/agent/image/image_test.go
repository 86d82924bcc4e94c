package image

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

// server is a registry on loopback that counts the requests to it.
type server struct {
	*httptest.Server
	t         *testing.T
	manifests atomic.Int64
	blobs     atomic.Int64
	before    func(w http.ResponseWriter, r *http.Request) bool // returns true if it has answered
}

func newServer(t *testing.T) *server {
	t.Helper()
	s := &server{t: t}
	inner := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			switch {
			case strings.Contains(r.URL.Path, "/manifests/"):
				s.manifests.Add(1)
			case strings.Contains(r.URL.Path, "/blobs/"):
				s.blobs.Add(1)
			}
			if s.before != nil && s.before(w, r) {
				return
			}
		}
		inner.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *server) host() string { return strings.TrimPrefix(s.URL, "http://") }

func (s *server) push(repo string, img v1.Image) string {
	s.t.Helper()
	ref, err := name.ParseReference(s.host()+"/"+repo, name.Insecure)
	if err != nil {
		s.t.Fatal(err)
	}
	if err := remote.Write(ref, img); err != nil {
		s.t.Fatal(err)
	}
	d, err := img.Digest()
	if err != nil {
		s.t.Fatal(err)
	}
	return d.String()
}

// file is an entry of a test layer.
type file struct {
	name, body string
	head       tar.Header
}

func layer(t testing.TB, files ...file) v1.Layer {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, f := range files {
		h := f.head
		h.Name = f.name
		if h.Mode == 0 {
			h.Mode = 0o644
		}
		if h.Typeflag == 0 && strings.HasSuffix(f.name, "/") {
			h.Typeflag, h.Mode = tar.TypeDir, 0o755
		}
		if h.Size == 0 {
			h.Size = int64(len(f.body))
		}
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(w, f.body); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	l, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(b.Bytes())), nil })
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func imageOf(t testing.TB, arch string, c v1.Config, layers ...v1.Layer) v1.Image {
	t.Helper()
	img, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: arch, Config: c})
	if err == nil {
		img, err = mutate.AppendLayers(img, layers...)
	}
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func simple(t *testing.T, text string) v1.Image {
	return imageOf(t, runtime.GOARCH, v1.Config{Cmd: []string{"/bin/sh"}}, layer(t, file{name: "hello", body: text}))
}

func newStore(t *testing.T, c Config) *Store {
	t.Helper()
	if c.Dir == "" {
		c.Dir = t.TempDir()
	}
	if c.Transport == nil {
		transport := &http.Transport{}
		t.Cleanup(transport.CloseIdleConnections)
		c.Transport = transport
	}
	s, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	s.client.guard.pause = func(int) time.Duration { return 0 }
	return s
}

// noWait acquires a slot immediately.
func noWait(context.Context) func() { return func() {} }

// whole checks the number of layers in a store and that it has no temporary
// files.
func whole(t *testing.T, s *Store, layers int) {
	t.Helper()
	tmp, err := os.ReadDir(s.path("tmp"))
	if err != nil || len(tmp) > 0 {
		t.Errorf("remaining temporary files: %v, %v", tmp, err)
	}
	have, err := os.ReadDir(s.path("layers"))
	if err != nil || len(have) != layers {
		t.Errorf("layers: %v, %v, want %d", have, err, layers)
	}
}

func TestImageThatIsHereNeedsNoNetwork(t *testing.T) {
	reg := newServer(t)
	digest := reg.push("a/b:1", simple(t, "one"))
	ref := reg.host() + "/a/b"
	s := newStore(t, Config{})
	for _, n := range []string{ref + ":1", ref + "@" + digest} {
		if u, err := s.Ensure(t.Context(), "", n, false, nil, noWait); err != nil || u.Digest != digest {
			t.Fatalf("%s: %+v, %v", n, u, err)
		}
	}
	gets := reg.manifests.Load()
	if u, err := s.Ensure(t.Context(), "", ref+":1", false, nil, noWait); err != nil || u.Pin != digest || reg.manifests.Load() != gets {
		t.Errorf("an unchanged tag: %s, %v, after %d manifests", u.Pin, err, reg.manifests.Load()-gets)
	}
	// The tag moves on.
	second := reg.push("a/b:1", simple(t, "two"))
	if u, err := s.Ensure(t.Context(), "", ref+"@"+digest, false, nil, noWait); err != nil || u.Digest != digest || u.Pin != digest {
		t.Errorf("by digest: %+v, %v, want %s", u, err, digest)
	}
	if u, err := s.Ensure(t.Context(), "", ref+":1@"+digest, false, nil, noWait); err != nil || u.Digest != digest {
		t.Errorf("by tag and digest: %+v, %v, want %s", u, err, digest)
	}
	if u, err := s.Ensure(t.Context(), "", ref+":1", false, nil, noWait); err != nil || u.Digest != second || u.Pin != second {
		t.Errorf("by tag: %+v, %v, want %s", u, err, second)
	}
	third := reg.push("a/b:1", simple(t, "three"))
	if u, err := s.Ensure(t.Context(), "", ref+":1", true, nil, noWait); err != nil || u.Digest != third {
		t.Errorf("with force: %s, %v, want %s", u.Digest, err, third)
	}
	reg.Close()
	s = newStore(t, Config{Dir: s.conf.Dir})
	if u, err := s.Ensure(t.Context(), "", ref+":1", false, nil, noWait); err != nil || u.Digest != third || u.Pin != third {
		t.Errorf("without network: %+v, %v", u, err)
	}
	if u, err := s.Ensure(t.Context(), "", ref+"@"+digest, true, nil, noWait); err != nil || u.Digest != digest {
		t.Errorf("a digest cannot change, even with force: %s, %v", u.Digest, err)
	}
	if _, err := s.Ensure(t.Context(), "", ref+":1", true, nil, noWait); !errors.Is(err, dcos.ErrUnavailable) {
		t.Errorf("forced without network: %v", err)
	}
	whole(t, s, 3)
}

// In a cluster with several platforms, a tag must be pinned to a digest that
// works on all of them.
func TestTagOfSeveralPlatformsIsPinnedToTheirIndex(t *testing.T) {
	reg := newServer(t)
	mine := simple(t, "mine")
	idx := mutate.AppendManifests(empty.Index,
		mutate.IndexAddendum{Add: imageOf(t, "s390x", v1.Config{}, layer(t, file{name: "a"})), Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: "s390x"}}},
		mutate.IndexAddendum{Add: mine, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: runtime.GOARCH}}})
	ref, err := name.ParseReference(reg.host()+"/x/index:1", name.Insecure)
	if err == nil {
		err = remote.WriteIndex(ref, idx)
	}
	if err != nil {
		t.Fatal(err)
	}
	root, err := idx.Digest()
	if err != nil {
		t.Fatal(err)
	}
	own, err := mine.Digest()
	if err != nil {
		t.Fatal(err)
	}
	s := newStore(t, Config{})
	for _, n := range []string{reg.host() + "/x/index:1", reg.host() + "/x/index:1@" + root.String()} {
		if u, err := s.Ensure(t.Context(), "", n, false, nil, noWait); err != nil || u.Pin != root.String() || u.Digest != own.String() {
			t.Errorf("%s: %+v, %v; want %s from index %s", n, u, err, own, root)
		}
	}
	reg.Close() // the image is also stored under the digest of the index
	if u, err := s.Ensure(t.Context(), "", reg.host()+"/x/index@"+root.String(), false, nil, noWait); err != nil || u.Digest != own.String() {
		t.Errorf("by the index, without network: %+v, %v", u, err)
	}
	all, err := s.Images()
	if err != nil || len(all) != 1 || len(all[0].Names) != 1 || !strings.HasSuffix(all[0].Names[0], "/x/index:1") {
		t.Errorf("%+v, %v", all, err)
	}
	whole(t, s, 1)
}

func TestBadImagesHaveClearErrorsAndLeaveNothing(t *testing.T) {
	reg := newServer(t)
	other := "s390x"
	reg.push("x/other:1", imageOf(t, other, v1.Config{}, layer(t, file{name: "a"})))
	idx := mutate.AppendManifests(empty.Index, mutate.IndexAddendum{
		Add: imageOf(t, other, v1.Config{}, layer(t, file{name: "a"})), Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: other}},
	})
	ref, err := name.ParseReference(reg.host()+"/x/index:1", name.Insecure)
	if err == nil {
		err = remote.WriteIndex(ref, idx)
	}
	if err != nil {
		t.Fatal(err)
	}
	reg.push("x/empty:1", imageOf(t, runtime.GOARCH, v1.Config{}))
	reg.push("x/signal:1", imageOf(t, runtime.GOARCH, v1.Config{StopSignal: "SIGNONE"}, layer(t, file{name: "a"})))
	reg.push("x/large:1", imageOf(t, runtime.GOARCH, v1.Config{}, layer(t, file{name: "a", body: strings.Repeat("0", 3<<20)})))
	reg.push("x/deep:1", imageOf(t, runtime.GOARCH, v1.Config{}, layer(t, file{name: strings.Repeat("d/", 300) + "f"})))
	reg.push("x/path:1", imageOf(t, runtime.GOARCH, v1.Config{}, layer(t, file{name: strings.Repeat("d", 5000)})))
	many := make([]file, 101)
	for i := range many {
		many[i] = file{name: fmt.Sprint("f", i)}
	}
	reg.push("x/many:1", imageOf(t, runtime.GOARCH, v1.Config{}, layer(t, many...)))
	gone := newServer(t)
	gone.Close()
	s := newStore(t, Config{Limits: Limits{UnpackedBytes: 2 << 20, Files: 100}})
	for _, row := range []struct {
		ref, want string
		kind      error
	}{
		{"UPPER/case:1", "expected a name like", dcos.ErrInvalid},
		{"a b", "expected a name like", dcos.ErrInvalid},
		{"", "expected a name like", dcos.ErrInvalid},
		{strings.Repeat("a", 600), "600 bytes", dcos.ErrInvalid},
		{"x@sha256:12", "expected a name like", dcos.ErrInvalid},
		{reg.host() + "/no/such:1", "check the name", dcos.ErrNotFound},
		{reg.host() + "/x/large@sha256:" + strings.Repeat("0", 64), "check the name", dcos.ErrNotFound},
		{gone.host() + "/x/y:1", "cannot connect", dcos.ErrUnavailable},
		{reg.host() + "/x/other:1", "linux/s390x", dcos.ErrInvalid},
		{reg.host() + "/x/index:1", "it is for linux/s390x, this node is linux/" + runtime.GOARCH, dcos.ErrInvalid},
		{reg.host() + "/x/empty:1", "0 layers", dcos.ErrInvalid},
		{reg.host() + "/x/deep:1", "directories deep", dcos.ErrInvalid},
		{reg.host() + "/x/path:1", "file name of", dcos.ErrInvalid},
		{reg.host() + "/x/large:1", "too large", dcos.ErrExhausted},
		{reg.host() + "/x/many:1", "too many files", dcos.ErrExhausted},
	} {
		_, err := s.Ensure(t.Context(), "", row.ref, false, nil, noWait)
		if !errors.Is(err, row.kind) || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%.60s: %v, want %v with %q", row.ref, err, row.kind, row.want)
		}
	}
	whole(t, s, 0)
	if _, err := s.Ensure(t.Context(), "", reg.host()+"/x/signal:1", false, nil, noWait); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("unknown stop signal: %v", err)
	}
}

func TestWrongBytesAreNeverUnpackedUnderAGoodName(t *testing.T) {
	reg := newServer(t)
	good := simple(t, "good")
	digest := reg.push("a/b:1", good)
	evil := simple(t, "evil")
	layers, err := evil.Layers()
	if err != nil {
		t.Fatal(err)
	}
	bytesOf := func() []byte {
		r, err := layers[0].Compressed()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		b, _ := io.ReadAll(r)
		return b
	}()
	goodLayers, _ := good.Layers()
	goodDigest, _ := goodLayers[0].Digest()
	reg.before = func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, goodDigest.String()) {
			_, _ = w.Write(bytesOf)
			return true
		}
		return false
	}
	s := newStore(t, Config{})
	if _, err := s.Ensure(t.Context(), "", reg.host()+"/a/b:1", false, nil, noWait); err == nil || !strings.Contains(err.Error(), "layer 1 of 1") {
		t.Errorf("a layer with other bytes: %v", err)
	}
	whole(t, s, 0)
	manifest, _ := evil.RawManifest()
	reg.before = func(w http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/manifests/") {
			w.Header().Set("Content-Type", "application/vnd.docker.distribution.manifest.v2+json")
			_, _ = w.Write(manifest)
			return true
		}
		return false
	}
	if _, err := s.Ensure(t.Context(), "", reg.host()+"/a/b@"+digest, false, nil, noWait); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("a manifest with another digest: %v", err)
	}
	manifest = []byte(`{"schemaVersion":2,"mediaType":"application/vnd.oci.image.index.v1+json","manifests":[],"layers":[],"config":{}}`)
	if _, err := s.Ensure(t.Context(), "", reg.host()+"/a/b:1", false, nil, noWait); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "ambiguous") {
		t.Errorf("an ambiguous manifest: %v", err)
	}
	whole(t, s, 0)
}

func TestLayerCannotReachOutOfItsDirectory(t *testing.T) {
	reg := newServer(t)
	outside := t.TempDir()
	canary := filepath.Join(outside, "canary")
	if err := os.WriteFile(canary, []byte("alive"), 0o600); err != nil {
		t.Fatal(err)
	}
	link := func(to string) tar.Header { return tar.Header{Typeflag: tar.TypeSymlink, Linkname: to} }
	for i, files := range [][]file{
		{{name: "../../../../../../" + canary, body: "dead"}},
		{{name: canary, body: "dead"}},
		{{name: "d", head: link(outside)}, {name: "d/canary", body: "dead"}},
		{{name: "d", head: link("../../../../../../../../" + outside)}, {name: "d/canary", body: "dead"}},
		{{name: "d", head: link(outside)}, {name: "d/.wh.canary"}},
		{{name: "h", head: tar.Header{Typeflag: tar.TypeLink, Linkname: canary}}, {name: "h", body: "dead"}},
		{{name: "h", head: tar.Header{Typeflag: tar.TypeLink, Linkname: "../../../../../../../" + canary}}},
		{{name: "d", head: link(outside)}, {name: "d/", head: tar.Header{Typeflag: tar.TypeDir, Mode: 0o777}}},
		{{name: "disk", head: tar.Header{Typeflag: tar.TypeBlock, Devmajor: 254}}, {name: "x", head: tar.Header{Typeflag: tar.TypeChar}}},
		{{name: "r/", head: tar.Header{Typeflag: tar.TypeDir, PAXRecords: map[string]string{"SCHILY.xattr.trusted.overlay.redirect": "/etc"}, Format: tar.FormatPAX}}},
	} {
		repo := fmt.Sprintf("evil/l%d:1", i)
		reg.push(repo, imageOf(t, runtime.GOARCH, v1.Config{}, layer(t, files...)))
		s := newStore(t, Config{})
		u, err := s.Ensure(t.Context(), "", reg.host()+"/"+repo, false, nil, noWait)
		info, serr := os.Stat(canary)
		text, rerr := os.ReadFile(canary)
		if serr != nil || rerr != nil || string(text) != "alive" || info.Mode() != 0o600 {
			t.Fatalf("layer %d reached outside: %q %v %v %v", i, text, info, serr, rerr)
		}
		if left, _ := os.ReadDir(outside); len(left) != 1 {
			t.Errorf("layer %d left %v outside", i, left)
		}
		if err != nil {
			if _, err := s.Prune(); err != nil { // a link's target may be missing only in this image
				t.Fatal(err)
			}
			whole(t, s, 0)
			continue
		}
		harmless(t, i, u.Lower[0])
	}
}

// harmless checks that a layer has no devices, no links to files outside and no
// attributes of overlayfs.
func harmless(t *testing.T, n int, dir string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		var st unix.Stat_t
		if err := unix.Lstat(path, &st); err != nil {
			return err
		}
		if st.Mode&unix.S_IFMT == unix.S_IFBLK || st.Mode&unix.S_IFMT == unix.S_IFCHR && !strings.HasSuffix(path, "canary") {
			t.Errorf("layer %d has the device %s", n, path)
		}
		if st.Mode&unix.S_IFMT == unix.S_IFREG && st.Nlink > 1 {
			t.Errorf("layer %d: %s has %d names", n, path, st.Nlink)
		}
		if size, err := unix.Lgetxattr(path, "trusted.overlay.redirect", nil); err == nil {
			t.Errorf("layer %d: %s redirects overlayfs (%d bytes)", n, path, size)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestCallersOfTheSameImageShareOnePull(t *testing.T) {
	reg := newServer(t)
	reg.push("a/b:1", simple(t, "shared"))
	gate := make(chan struct{})
	reg.before = func(http.ResponseWriter, *http.Request) bool { <-gate; return false }
	s := newStore(t, Config{})
	const callers = 20
	var wg sync.WaitGroup
	for range callers {
		wg.Go(func() {
			if _, err := s.Ensure(t.Context(), "", reg.host()+"/a/b:1", false, nil, noWait); err != nil {
				t.Error(err)
			}
		})
	}
	for waiting := 0; waiting < callers; runtime.Gosched() {
		s.mu.Lock()
		waiting = 0
		for _, p := range s.pulls {
			waiting += p.waiting
		}
		s.mu.Unlock()
	}
	close(gate)
	wg.Wait()
	if m, b := reg.manifests.Load(), reg.blobs.Load(); m != 1 || b > 2 {
		t.Errorf("%d manifests and %d blobs were requested, want 1 and at most 2", m, b)
	}
	whole(t, s, 1)
}

func TestPullWaitsForItsTurnAndForNoOtherPull(t *testing.T) {
	reg := newServer(t)
	here := reg.push("a/here:1", simple(t, "here"))
	other := reg.host() + "/a/other@" + reg.push("a/other:1", simple(t, "other"))
	s := newStore(t, Config{})
	if _, err := s.Ensure(t.Context(), "", reg.host()+"/a/here:1", false, nil, noWait); err != nil {
		t.Fatal(err)
	}
	requests := make(chan struct{})
	reg.before = func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/slow") {
			requests <- struct{}{}
			<-r.Context().Done()
			return true
		}
		return false
	}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	for i := range 10 {
		wg.Go(func() {
			if _, err := s.Ensure(ctx, "", fmt.Sprintf("%s/slow%d:1", reg.host(), i), false, nil, noWait); !errors.Is(err, context.Canceled) {
				t.Errorf("slow image %d: %v", i, err)
			}
		})
		<-requests
	}
	never := func(context.Context) func() { cancel(); return nil }
	if u, err := s.Ensure(t.Context(), "", reg.host()+"/a/here:1", false, nil, never); err != nil || u.Digest != here || ctx.Err() != nil {
		t.Errorf("an image in the store: %v, %v", u.Digest, err)
	}
	var once int64
	late := func(ctx context.Context) func() { // while it waits, another caller pulls the image
		if _, err := s.Ensure(ctx, "", other, false, nil, noWait); err != nil {
			t.Errorf("another image: %v", err)
		}
		once = reg.manifests.Load()
		return func() {}
	}
	if _, err := s.Ensure(t.Context(), "", other, false, nil, late); err != nil || reg.manifests.Load() != once {
		t.Errorf("the same image, later: %v, after %d more manifests", err, reg.manifests.Load()-once)
	}
	if _, err := s.Ensure(ctx, "", reg.host()+"/a/new:1", false, nil, never); !errors.Is(err, context.Canceled) {
		t.Errorf("an image that never gets a slot: %v", err)
	}
	wg.Wait()
	whole(t, s, 2)
}

func TestPullEndsWithItsLastCallerAndLeavesNothing(t *testing.T) {
	reg := newServer(t)
	reg.push("a/b:1", simple(t, "late"))
	requests := make(chan struct{}, 10)
	reg.before = func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/blobs/") {
			requests <- struct{}{}
			<-r.Context().Done()
			return true
		}
		return false
	}
	s := newStore(t, Config{})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() {
		_, err := s.Ensure(ctx, "", reg.host()+"/a/b:1", false, nil, noWait)
		done <- err
	}()
	<-requests
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	whole(t, s, 0)
	reg.before = nil
	if _, err := s.Ensure(t.Context(), "", reg.host()+"/a/b:1", false, nil, noWait); err != nil {
		t.Errorf("the next caller: %v", err)
	}
}

func TestWhatAKilledPullLeftIsDeletedAtTheNextStart(t *testing.T) {
	s := newStore(t, Config{})
	if err := os.MkdirAll(s.path("tmp", "layer-1", "root", "etc"), 0o700); err != nil {
		t.Fatal(err)
	}
	s = newStore(t, Config{Dir: s.conf.Dir})
	whole(t, s, 0)
}

func TestMirrorsAreTriedInOrderAndThenTheRegistryItself(t *testing.T) {
	first, second, own := newServer(t), newServer(t), newServer(t)
	digest := second.push("library/web:1", simple(t, "second"))
	other := own.push("team/app:1", simple(t, "own"))
	s := newStore(t, Config{Mirrors: []string{first.URL, second.URL + "/"}})
	if u, err := s.Ensure(t.Context(), "", "web:1", false, nil, noWait); err != nil || u.Digest != digest {
		t.Errorf("%s, %v", u.Digest, err)
	}
	if first.manifests.Load() == 0 {
		t.Error("the first mirror got no request")
	}
	if u, err := s.Ensure(t.Context(), "", own.host()+"/team/app:1", false, nil, noWait); err != nil || u.Digest != other {
		t.Errorf("the image's own registry: %s, %v", u.Digest, err)
	}
	// A mirror stores other registries' images below their names.
	mirrored := first.push(strings.ReplaceAll(own.host(), ":", "_")+"/team/app:2", simple(t, "mirrored"))
	if u, err := s.Ensure(t.Context(), "", own.host()+"/team/app:2", false, nil, noWait); err != nil || u.Digest != mirrored {
		t.Errorf("another registry's image in the mirror: %s, %v", u.Digest, err)
	}
	// If several have an image, it comes from the first of them.
	earlier := first.push("library/web:2", simple(t, "earlier"))
	second.push("library/web:2", simple(t, "later"))
	if u, err := s.Ensure(t.Context(), "", "web:2", false, nil, noWait); err != nil || u.Digest != earlier {
		t.Errorf("an image in both mirrors: %s, %v, want that of the first", u.Digest, err)
	}
	earlier = second.push(strings.ReplaceAll(own.host(), ":", "_")+"/team/app:3", simple(t, "last mirror"))
	own.push("team/app:3", simple(t, "origin"))
	if u, err := s.Ensure(t.Context(), "", own.host()+"/team/app:3", false, nil, noWait); err != nil || u.Digest != earlier {
		t.Errorf("an image in a mirror and its registry: %s, %v, want that of the mirror", u.Digest, err)
	}
	for _, bad := range []string{"", "ftp://x", "http://", "a b"} {
		if _, err := New(Config{Dir: t.TempDir(), Mirrors: []string{bad}}); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("mirror %q: %v", bad, err)
		}
	}
}

func TestRegistryWithoutTLSIsRefusedUnlessNamed(t *testing.T) {
	g := newGuard(roundTrip(func(*http.Request) (*http.Response, error) { return &http.Response{Body: http.NoBody}, nil }))
	g.plain = []string{"named:5000"}
	for url, want := range map[string]bool{
		"http://named:5000/v2/": true, "http://127.0.0.1:5000/v2/": true, "http://[::1]:1/v2/": true, "https://any/v2/": true,
		"http://10.0.0.1:5000/v2/": false, "http://registry.local/v2/": false,
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		if err != nil {
			t.Fatal(err)
		}
		_, err = g.RoundTrip(r)
		if (err == nil) != want {
			t.Errorf("%s: %v, want allowed %t", url, err, want)
		}
		if err != nil && !strings.Contains(err.Error(), "certificate") {
			t.Errorf("%s: %v, want it to mention the certificate", url, err)
		}
	}
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func FuzzUnpackStaysInside(f *testing.F) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	_ = w.WriteHeader(&tar.Header{Name: "a/../b", Mode: 0o644, Size: 1})
	_, _ = w.Write([]byte("x"))
	_ = w.Close()
	f.Add(b.Bytes())
	f.Fuzz(func(t *testing.T, stream []byte) {
		dir := t.TempDir()
		root := filepath.Join(dir, "root")
		if err := os.Mkdir(root, 0o755); err != nil {
			t.Fatal(err)
		}
		s := &Store{conf: Config{Limits: Limits{Files: 100}}}
		s.disk = func() (int64, int64, error) { return 0, 1 << 40, nil }
		_ = s.unpack(t.Context(), root, bytes.NewReader(stream), "", int64(len(stream)), &budget{left: 1 << 20})
		if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
			t.Errorf("outside the layer: %v, %v", left, err)
		}
	})
}

func dir(name string, mode int64, uid int) file {
	return file{name: name, head: tar.Header{Typeflag: tar.TypeDir, Mode: mode, Uid: uid, Gid: uid}}
}
