package installer

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/dcos-go/dcos/pkg/config"
)

func TestUnitStopsBeforeTheMachinesTunnel(t *testing.T) {
	t.Parallel()
	_, p, o := ground(t)
	enabled := filepath.Join(p.UnitDir, "multi-user.target.wants")
	if err := errors.Join(os.MkdirAll(enabled, 0o755), os.Symlink("template", filepath.Join(enabled, "wg-quick@site.service"))); err != nil {
		t.Fatal(err)
	}
	if unit := unitFile(o, p, config.Config{}); !regexp.MustCompile(`(?m)^After=.* wg-quick@site\.service`).MatchString(unit) {
		t.Errorf("the unit is:\n%s", unit)
	}
}
