//go:build cgo

package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/cli/cluster"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestAnInstalledMasterPrintsTheLinesToJoinBy(t *testing.T) {
	t.Parallel()
	w := newWorld(t, true)
	dir := t.TempDir()
	p := installer.Paths{ConfigDir: dir, DataDir: filepath.Join(dir, "data")}
	at, err := url.Parse(w.server.URL)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(p.DataDir, "master"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := auth.SaveClusterKeys(filepath.Join(p.DataDir, "master"), w.secrets); err != nil {
		t.Fatal(err)
	}
	conf := fmt.Sprintf("bootstrap: true\ndata_dir: %s\napi_port: %s\n", p.DataDir, at.Port())
	if err := os.WriteFile(filepath.Join(dir, "config.yaml"), []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	e := &cmdline.Env{Out: &out, Err: &errs}
	if err := cluster.PrintJoinLines(t.Context(), e, p); err != nil || out.Len() != 0 {
		t.Errorf("without the admin's file: %v, %s", err, &out)
	}
	contains(t, errs.String(), "dcos token create agent")
	if err := os.WriteFile(filepath.Join(p.DataDir, "admin"), []byte("admin\n"+password+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := cluster.PrintJoinLines(t.Context(), e, p); err != nil {
		t.Fatal(err)
	}
	if line := out.String(); !strings.HasPrefix(line, "agent: echo agent-") || !strings.HasSuffix(line, " | dcos install --role agent --join 10.0.0.1:7444 --token-file -\n") {
		t.Errorf("printed %q, want the line for agents only, with the token not among the arguments of a process", line)
	}
	contains(t, errs.String(), "dcos cluster setup "+w.server.URL)

	// The password is not sent to a server with another CA.
	other := newWorld(t, true)
	at, err = url.Parse(other.server.URL)
	if err != nil {
		t.Fatal(err)
	}
	conf = fmt.Sprintf("bootstrap: true\ndata_dir: %s\napi_port: %s\n", p.DataDir, at.Port())
	if err := os.WriteFile(filepath.Join(dir, "config.yaml"), []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := cluster.PrintJoinLines(t.Context(), e, p); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("a server with another CA was trusted, or the error is another: %v", err)
	}
}

// hangUp drops the first connections and forwards further ones to a server, like a
// master whose process is replaced. It returns its port.
func hangUp(t *testing.T, first int, server string) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() { // ends with the listener
		for n := 0; ; n++ {
			c, err := l.Accept()
			if err != nil {
				return
			}
			if n < first {
				c.Close()
				continue
			}
			to, err := net.Dial("tcp", server)
			if err != nil {
				c.Close()
				return
			}
			go func() { _, _ = io.Copy(to, c); to.Close() }() // both end with the connection
			go func() { _, _ = io.Copy(c, to); c.Close() }()
		}
	}()
	return l.Addr().(*net.TCPAddr).Port
}

func TestTheLinesToJoinByAreAskedForUntilTheMasterAnswers(t *testing.T) {
	t.Parallel()
	w := newWorld(t, true)
	dir := t.TempDir()
	p := installer.Paths{ConfigDir: dir, DataDir: filepath.Join(dir, "data")}
	conf := fmt.Sprintf("bootstrap: true\ndata_dir: %s\napi_port: %d\n", p.DataDir, hangUp(t, 3, strings.TrimPrefix(w.server.URL, "https://")))
	if err := errors.Join(
		os.MkdirAll(filepath.Join(p.DataDir, "master"), 0o700),
		auth.SaveClusterKeys(filepath.Join(p.DataDir, "master"), w.secrets),
		os.WriteFile(filepath.Join(p.DataDir, "admin"), []byte("admin\n"+password+"\n"), 0o600),
		os.WriteFile(filepath.Join(dir, "config.yaml"), []byte(conf), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	if err := cluster.PrintJoinLines(t.Context(), &cmdline.Env{Out: &out, Err: &errs}, p); err != nil || strings.Count(out.String(), "agent: ") != 1 {
		t.Errorf("%v, printed:\n%s%s", err, &out, &errs)
	}
}
