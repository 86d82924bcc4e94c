//go:build root

package image

import (
	"archive/tar"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sys/unix"
)

// modes lists the directories of an image as a container sees them.
func modes(t *testing.T, lower []string) string {
	t.Helper()
	var out []string
	overlay(t, lower, func(root string) {
		err := filepath.WalkDir(root, func(at string, d os.DirEntry, err error) error {
			var st unix.Stat_t
			if err != nil || !d.IsDir() || at == root {
				return err
			}
			err = unix.Lstat(at, &st)
			out = append(out, fmt.Sprintf("%s %04o %d:%d", at[len(root)+1:], st.Mode&^unix.S_IFMT, st.Uid, st.Gid))
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	})
	return strings.Join(out, "\n")
}

func TestDirectoryWithoutAnEntryKeepsModeAndOwnerOfTheLayerBelow(t *testing.T) {
	reg := newServer(t)
	s := newStore(t, Config{})
	link := func(to string) tar.Header { return tar.Header{Typeflag: tar.TypeSymlink, Linkname: to} }
	// The same layer on top of different ones.
	upper := layer(t, file{name: "tmp/x"}, file{name: "home/web/.wh.old"}, file{name: "new/dir/x"}, file{name: "again/.wh..wh..opq"}, file{name: "s", head: link("srv/deep")}, file{name: "s/f"})
	base := layer(t, dir("tmp/", 0o1777, 0), dir("home/", 0o711, 0), dir("home/web/", 0o2750, 1000), file{name: "home/web/old"}, dir("again/", 0o700, 7), file{name: "again/gone"}, dir("srv/", 0o711, 5), dir("srv/deep/", 0o700, 6))
	for name, row := range map[string]struct {
		layers []v1.Layer
		want   string
	}{
		"on a base":                {[]v1.Layer{base, upper}, "again 0700 7:7\nhome 0711 0:0\nhome/web 2750 1000:1000\nnew 0755 0:0\nnew/dir 0755 0:0\nsrv 0711 5:5\nsrv/deep 0700 6:6\ntmp 1777 0:0"},
		"with another between":     {[]v1.Layer{base, layer(t, file{name: "tmp/z"}), upper}, "again 0700 7:7\nhome 0711 0:0\nhome/web 2750 1000:1000\nnew 0755 0:0\nnew/dir 0755 0:0\nsrv 0711 5:5\nsrv/deep 0700 6:6\ntmp 1777 0:0"},
		"under one that says more": {[]v1.Layer{base, upper, layer(t, dir("tmp/", 0o770, 3), dir("home/", 0o700, 0))}, "again 0700 7:7\nhome 0700 0:0\nhome/web 2750 1000:1000\nnew 0755 0:0\nnew/dir 0755 0:0\nsrv 0711 5:5\nsrv/deep 0700 6:6\ntmp 0770 3:3"},
		"on one that was deleted":  {[]v1.Layer{base, layer(t, file{name: ".wh.tmp"}, file{name: ".wh.home"}, file{name: ".wh.again"}, file{name: ".wh.srv"}), upper}, "again 0755 0:0\nhome 0755 0:0\nhome/web 0755 0:0\nnew 0755 0:0\nnew/dir 0755 0:0\nsrv 0755 0:0\nsrv/deep 0755 0:0\ntmp 0755 0:0"},
		"alone":                    {[]v1.Layer{upper}, "again 0755 0:0\nhome 0755 0:0\nhome/web 0755 0:0\nnew 0755 0:0\nnew/dir 0755 0:0\nsrv 0755 0:0\nsrv/deep 0755 0:0\ntmp 0755 0:0"},
	} {
		repo := "a/" + strings.ReplaceAll(name, " ", "-") + ":1"
		reg.push(repo, imageOf(t, runtime.GOARCH, v1.Config{}, row.layers...))
		u, err := s.Ensure(t.Context(), "", reg.host()+"/"+repo, false, nil, noWait)
		if err != nil {
			t.Fatal(err)
		}
		if got := modes(t, u.Lower); got != row.want {
			t.Errorf("%s:\n%s\nwant\n%s", name, got, row.want)
		}
		again, err := s.Ensure(t.Context(), "", reg.host()+"/"+repo, true, nil, noWait)
		if err != nil || strings.Join(again.Lower, " ") != strings.Join(u.Lower, " ") {
			t.Errorf("%s, pulled again: %v, %v, was %v", name, again.Lower, err, u.Lower)
		}
	}
	if n, err := s.Prune(); err != nil || n != 5 {
		t.Errorf("pruned %d, %v", n, err)
	}
	whole(t, s, 0)
}
