//go:build root

package image

import (
	"archive/tar"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestHardLinksReachTheFilesOfLowerLayers(t *testing.T) {
	reg := newServer(t)
	s := newStore(t, Config{})
	hard := func(name, to string) file {
		return file{name: name, head: tar.Header{Typeflag: tar.TypeLink, Linkname: to}}
	}
	base := func(text string) v1.Layer {
		return layer(t, dir("tmp/", 0o1777, 0), file{name: "usr/bin/tool", body: text}, file{name: "bin", head: tar.Header{Typeflag: tar.TypeSymlink, Linkname: "usr/bin"}})
	}
	links := layer(t, hard("tmp/a", "usr/bin/tool"), hard("tmp/b", "tmp/a"), hard("tmp/c", "/bin/tool"), file{name: "usr/bin/.wh.tool"})
	for name, row := range map[string]struct {
		layers []v1.Layer
		want   string // "" if the image is refused
	}{
		"one":     {[]v1.Layer{base("one"), links}, "a=one b=one c=one"},
		"another": {[]v1.Layer{base("one"), layer(t, file{name: "usr/bin/tool", body: "two"}), links}, "a=two b=two c=two"},
		"covered": {[]v1.Layer{base("one"), links, layer(t, file{name: "tmp/.wh.a"}, file{name: "tmp/b", body: "own"}, hard("tmp/d", "tmp/c"))}, "b=own c=one d=one"},
		"deleted": {[]v1.Layer{base("one"), layer(t, file{name: "usr/bin/.wh.tool"}), links}, ""},
		"emptied": {[]v1.Layer{base("one"), layer(t, file{name: "usr/.wh..wh..opq"}), links}, ""},
		"outside": {[]v1.Layer{layer(t, file{name: "out", head: tar.Header{Typeflag: tar.TypeSymlink, Linkname: "../../../../../../../etc"}}), layer(t, hard("x", "out/passwd"))}, ""},
	} {
		reg.push("a/"+name+":1", imageOf(t, runtime.GOARCH, v1.Config{}, row.layers...))
		u, err := s.Ensure(t.Context(), "", reg.host()+"/a/"+name+":1", false, nil, noWait)
		if row.want == "" {
			if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "is a hard link to") {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var got []string
		overlay(t, u.Lower, func(root string) {
			files, _ := filepath.Glob(root + "/tmp/*")
			for _, f := range files {
				text, _ := os.ReadFile(f)
				got = append(got, fmt.Sprintf("%s=%s", filepath.Base(f), text))
			}
		})
		if dirs := modes(t, u.Lower); strings.Join(got, " ") != row.want || !strings.Contains(dirs, "tmp 1777") {
			t.Errorf("%s: %q, want %q; directories:\n%s", name, got, row.want, dirs)
		}
	}
	if _, err := s.Prune(); err != nil {
		t.Fatal(err)
	}
	whole(t, s, 0)
}
