package integration

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// edge returns the only group of edges once the agent has joined it. Its ports are chosen then.
func (d *dev) edge(t *testing.T) (group client.EdgeGroup) {
	t.Helper()
	eventually(t, time.Minute, "the machine is an edge", func() error {
		groups, err := client.All(t.Context(), d.api.EdgeGroups, client.Query{})
		if err != nil || len(groups) != 1 || len(groups[0].Nodes) != 1 || groups[0].Bind != "127.0.0.1" {
			return fmt.Errorf("%+v, %w", groups, err)
		}
		group = groups[0]
		return nil
	})
	return group
}

func TestTrafficEdgeOfDevNeedsNoRootLogsRequestsAndEndsWithIt(t *testing.T) {
	built, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	home, err := os.MkdirTemp("", "dcos-edge-") //nolint:usetesting // only root can access t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(home) })
	d := &dev{binary: filepath.Join(home, "dcos"), env: []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home, "TMPDIR=" + home}}
	must(t, os.Chown(home, 65534, 65534))
	must(t, copyProgram(built, d.binary))
	d.program = start(t, home, d.env, "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", d.binary, "dev", "--log-level", "info")
	t.Cleanup(func() { _ = d.stop(syscall.SIGINT) }) // SIGKILL would leave the task and the edge
	d.url = d.says(t, time.Minute, urlLine)[1]
	d.api = d.admin(t)
	const app = `{"id": "/files", "cmd": "exec busybox httpd -f -p $PORT0", "cpus": 0.1, "mem": 32,
		"routes": [{"host": "files.localhost", "redirect": false, "accessLog": true}]}`
	if _, stderr, code := d.run(t, app, "marathon", "app", "add"); code != 0 {
		t.Fatal(stderr)
	}
	edge := fmt.Sprint("127.0.0.1:", d.edge(t).HTTPPort)
	eventually(t, time.Minute, "the app answers through the edge", func() error {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+edge+"/stdout?token=secret", nil)
		req.Host = "files.localhost"
		res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
		if err == nil && (res.Body.Close() != nil || res.StatusCode != http.StatusOK) {
			err = fmt.Errorf("status %s", res.Status)
		}
		return err
	})
	eventually(t, time.Minute, "the node's log has the request", func() error {
		log := d.must(t, "node", "log", "127.0.0.1", "--grep", "msg=access")
		if !strings.Contains(log, "app=/files client=127.0.0.1 method=GET host=files.localhost path=/stdout status=200") || strings.Contains(log, "secret") {
			return fmt.Errorf("it has %q", log)
		}
		return nil
	})
	if err := d.stop(syscall.SIGINT); err != nil {
		t.Errorf("Ctrl-C: %v", err)
	}
	if c, err := net.Dial("tcp", edge); err == nil {
		c.Close()
		t.Error("the edge still listens")
	}
}
