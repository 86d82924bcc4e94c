//go:build root

package fetch

import (
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Case 19: a fetch gives no access that the task itself does not have.
func TestFetchReadsAndWritesAsTheTaskAndNotBeyondWhatIsAllowed(t *testing.T) {
	dir, err := os.MkdirTemp("", "allowed-") //nolint:usetesting // another user must reach it
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	write := func(name, text string, mode fs.FileMode) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	write("open", "yes", 0o644)
	write("secret", "root's", 0o600)
	outside := filepath.Join(t.TempDir(), "passwd")
	if err := os.WriteFile(outside, []byte("x"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.Symlink(outside, filepath.Join(dir, "out")), os.Symlink("open", filepath.Join(dir, "in"))); err != nil {
		t.Fatal(err)
	}
	srv := serve(t, map[string][]byte{"/x": nil})
	port := netip.MustParseAddrPort(srv.Listener.Addr().String())
	f := fetcher(t, Config{Allow: []string{dir}, Limits: Limits{Tries: 1}, Refuse: func() []netip.AddrPort { return []netip.AddrPort{port} }})
	for _, row := range []struct {
		uri, want string
		kind      error
	}{
		{"file://" + dir + "/open", "-rw-r--r-- open yes", nil},
		{dir + "/in", "-rw-r--r-- in yes", nil},
		{"file://" + dir + "/secret", "cannot read", dcos.ErrDenied},
		{"file://" + dir + "/out", "escapes", dcos.ErrDenied},
		{"file://" + dir + "/none", "no file", dcos.ErrNotFound},
		{"file://" + outside, "fetch_allow", dcos.ErrDenied},
		{"file://" + dir + "/../.." + outside, "fetch_allow", dcos.ErrDenied},
		{srv.URL + "/x", "port of the cluster", dcos.ErrDenied},
		{strings.Replace(srv.URL, "127.0.0.1", "localhost", 1) + "/x", "port of the cluster", dcos.ErrDenied},
		{strings.Replace(srv.URL, "127.0.0.1", "[::ffff:127.0.0.1]", 1) + "/x", "port of the cluster", dcos.ErrDenied},
	} {
		box := sandbox(t)
		err := f.Fetch(t.Context(), box, []dcos.Artifact{{URI: row.uri}})
		if row.kind == nil {
			if err != nil || tree(t, box) != row.want {
				t.Errorf("%s: %v, %q", row.uri, err, tree(t, box))
			}
			owned(t, box)
		} else if !errors.Is(err, row.kind) || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: %v, want %v with %q", row.uri, err, row.kind, row.want)
		}
	}
}
