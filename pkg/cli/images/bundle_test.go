package images

import (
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
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestShipBundledNamesFollowTheOriginals(t *testing.T) {
	t.Parallel()
	for image, want := range map[string]string{
		"ruby:3.3": "docker.io/library/ruby:3.3", "index.docker.io/ruby": "docker.io/library/ruby:latest", "a_1/b:1": "docker.io/a_1/b:1",
		"Reg.example:5000/a:1@sha256:0": "reg.example_5000/a:1@sha256:0", "localhost/a@sha256:0": "localhost/a@sha256:0", "reg:1/a:1": "reg_1/a:1",
	} {
		if got := dcos.BundledName(image); got.String() != "images.dcos/public/"+want || !got.Bundled() {
			t.Errorf("%s: got %s, want %s", image, got, want)
		}
	}
}

func TestShipBundleIsWrittenWholeOrNotAtAll(t *testing.T) {
	dir, inner := t.TempDir(), registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	open := httptest.NewServer(inner)
	defer open.Close()
	image, err := random.Image(5000, 1)
	must(t, err)
	tag, err := name.NewTag(open.Listener.Addr().String() + "/shop:1")
	must(t, errors.Join(err, remote.Write(tag, image)))
	m, err := image.Manifest()
	must(t, err)

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var spoil atomic.Int32 // so many downloads; below 0, the user interrupts one
	private := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch _, password, _ := r.BasicAuth(); {
		case password != "sesame":
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
		case !strings.HasSuffix(r.URL.Path, m.Layers[0].Digest.Hex) || spoil.Load() == 0:
			inner.ServeHTTP(w, r)
		case spoil.Add(-1) < 0:
			interrupt()
			<-r.Context().Done()
		default:
			_, _ = w.Write(make([]byte, m.Layers[0].Size))
		}
	}))
	defer private.Close()
	host, file := private.Listener.Addr().String(), filepath.Join(dir, "b.tar")
	ends := func(want string, written bool, args ...string) {
		t.Helper()
		var out bytes.Buffer
		c := BundleCommand(&cmdline.Env{Out: &out, Err: &out})
		c.SilenceUsage, c.SilenceErrors = true, true
		c.SetArgs(append(args, "--output", file, "--image", host+"/shop:1"))
		fmt.Fprint(&out, c.ExecuteContext(ctx))
		if _, err := os.Stat(file); !strings.Contains(out.String(), want) || written != (err == nil) {
			t.Fatalf("%v: got %s and the file's %v, want %q", args, &out, err, want)
		}
	}
	t.Setenv("DOCKER_CONFIG", dir)
	must(t, os.WriteFile(dir+"/config.json", []byte("{}"), 0o600))
	ends("docker login", false)
	must(t, os.WriteFile(dir+"/config.json", fmt.Appendf(nil, `{"auths":{%q:{"username":"u","password":"sesame"}}}`, host), 0o600))
	ends("Would write", false, "--dry-run")
	ends("dcos package repo add", false, "--package", "mine")
	ends("its newest is", false, "--package", "redis@0")
	ends("expected amd64 or arm64", false, "--arch", "z80")
	ends("no program for Linux", false, "--binary", dir+"/config.json")
	ends("expected a name like", false, "--image", host+"/A B")
	spoil.Store(layerTries)
	ends("checksum", false)
	spoil.Store(layerTries - 1)
	ends("Wrote", true)
	ends("exists", true)
	b, err := OpenBundle(ctx, file)
	must(t, err)
	defer b.Close()
	must(t, errors.Join(b.CheckProgram(), os.Remove(file)))
	spoil.Store(-1)
	ends(context.Canceled.Error(), false)
}

func smallBundle(t testing.TB) []byte {
	t.Helper()
	b := &bundling{File: filepath.Join(t.TempDir(), "b"), files: map[string]entry{}}
	b.add(binaryFile, []byte("program"))
	b.add(indexFile, []byte(`{"manifests":[{"annotations":{"`+nameKey+`":"ruby"}}]}`))
	must(t, b.write(t.Context()))
	whole, err := os.ReadFile(b.File)
	must(t, errors.Join(err, new(Bundle).read(bytes.NewReader(whole))))
	return whole
}

func TestShipBundleIsRefusedWhereverItIsCutOrDamaged(t *testing.T) {
	t.Parallel()
	whole := smallBundle(t)
	for at := range bytes.TrimRight(whole, "\x00") {
		damaged := bytes.Clone(whole)
		damaged[at] ^= 1
		padding := whole[at] == 0 || whole[at] == ' ' && whole[at-1] == 0
		if new(Bundle).read(bytes.NewReader(whole[:at])) == nil || !padding && new(Bundle).read(bytes.NewReader(damaged)) == nil {
			t.Fatalf("a fault at byte %d goes unnoticed", at)
		}
	}
}

func FuzzReadBundle(f *testing.F) {
	f.Add(smallBundle(f))
	f.Fuzz(func(t *testing.T, archive []byte) {
		if b := new(Bundle); b.read(bytes.NewReader(archive)) == nil {
			_, err := b.open.document(binaryFile)
			must(t, err)
		}
	})
}
