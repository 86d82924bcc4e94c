//go:build root

package image

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestImageComesByItsCanonicalNameFromTheMirror(t *testing.T) {
	reg := newServer(t)
	config := v1.Config{
		Entrypoint: []string{"/entry"}, Cmd: []string{"serve"}, Env: []string{"PATH=/bin"}, User: "web", WorkingDir: "/srv", StopSignal: "SIGQUIT", Volumes: map[string]struct{}{"/var/lib/web/": {}, "logs": {}, "/logs": {}},
		Labels:      map[string]string{"containerd.io/restart.binary": "/bin/evil"},
		Healthcheck: &v1.HealthConfig{Test: []string{"CMD", "probe"}, Interval: 5 * time.Second, Timeout: time.Second, StartPeriod: time.Minute, Retries: 4},
	}
	img := imageOf(t, runtime.GOARCH, config,
		layer(t, file{name: "etc/"}, file{name: "etc/gone", body: "x"}, file{name: "old/"}, file{name: "old/file", body: "x"}, file{name: "keep", body: "base"}),
		layer(t, file{name: "etc/.wh.gone"}, file{name: "old/"}, file{name: "old/.wh..wh..opq"}, file{name: "old/new", body: "n"}))
	digest := reg.push("library/redis:7", img)
	s := newStore(t, Config{Mirrors: []string{reg.URL}})
	u, err := s.Ensure(t.Context(), "", "redis:7", false, nil, noWait)
	if err != nil {
		t.Fatal(err)
	}
	want := dcos.Unpacked{Digest: digest, Pin: digest, Lower: u.Lower, Entrypoint: config.Entrypoint, Cmd: config.Cmd, Env: config.Env, User: "web", WorkDir: "/srv", StopSignal: int(unix.SIGQUIT), Volumes: []string{"/logs", "/var/lib/web"}}
	want.Health = &dcos.ImageHealth{Test: []string{"CMD", "probe"}, IntervalMillis: 5000, TimeoutMillis: 1000, StartPeriodMillis: 60_000, Retries: 4}
	if diff := cmp.Diff(want, u); diff != "" || len(u.Lower) != 2 {
		t.Errorf("%d layers\n%s", len(u.Lower), diff)
	}
	if text := overlaid(t, u.Lower); text != "etc\nkeep\nold\nold/new\n" {
		t.Errorf("the combined layers contain %q", text)
	}
	whole(t, s, 2)
}

// overlay mounts layers on top of each other while look runs.
func overlay(t *testing.T, lower []string, look func(root string)) {
	t.Helper()
	base := t.TempDir()
	for _, d := range []string{"u", "w", "m"} {
		if err := os.Mkdir(filepath.Join(base, d), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s/u,workdir=%s/w", strings.Join(lower, ":"), base, base)
	if err := unix.Mount("overlay", base+"/m", "overlay", 0, options); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := unix.Unmount(base+"/m", 0); err != nil {
			t.Error(err)
		}
	}()
	look(base + "/m")
}

// overlaid lists the files of the combined layers.
func overlaid(t *testing.T, lower []string) string {
	t.Helper()
	var names strings.Builder
	overlay(t, lower, func(root string) {
		err := filepath.WalkDir(root, func(path string, _ os.DirEntry, err error) error {
			if rel := strings.TrimPrefix(path, root+"/"); err == nil && rel != path {
				fmt.Fprintln(&names, rel)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	})
	return names.String()
}

func TestEqualLayersAreMountedOnce(t *testing.T) {
	reg := newServer(t)
	twice := layer(t, file{name: "a", body: "x"})
	reg.push("a/b:1", imageOf(t, runtime.GOARCH, v1.Config{}, twice, layer(t, file{name: "b"}), twice))
	s := newStore(t, Config{})
	u, err := s.Ensure(t.Context(), "", reg.host()+"/a/b:1", false, nil, noWait)
	if err != nil || len(u.Lower) != 2 {
		t.Fatalf("%+v, %v", u, err)
	}
	if text := overlaid(t, u.Lower); text != "a\nb\n" {
		t.Errorf("the combined layers contain %q", text)
	}
}
