//go:build cgo

package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

// The systemd unit does not restart a process that ends with this exit code.
func TestAProcessThatOnlyAnOperatorCanMendSaysSoByItsExitCode(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "config.yaml")
	conf := fmt.Sprintf("bind: 127.0.0.1\nadvertise: 127.0.0.1\ndata_dir: %s\napi_port: 0\npeer_port: 0\nagent_port: 0\ngossip_port: 0\n", filepath.Join(t.TempDir(), "data"))
	if err := os.WriteFile(file, []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	e := &cmdline.Env{Args: []string{"master", "--config", file}, Out: &out, Err: &errs}
	if code := Run(t.Context(), e); code != installer.NeedsOperator {
		t.Errorf("exit code %d, want %d: %s", code, installer.NeedsOperator, &errs)
	}
	contains(t, errs.String(), "holds no master", "--bootstrap")
	// An error in the environment must not name the file.
	errs.Reset()
	e.Environ = []string{"DCOS_API_PORT=x"}
	if code := Run(t.Context(), e); code != cmdline.ExitUsage || strings.Contains(errs.String(), file) {
		t.Errorf("exit code %d, %s; want %d and nothing about %s", code, &errs, cmdline.ExitUsage, file)
	}
	contains(t, errs.String(), "api_port is set by DCOS_API_PORT")
}
