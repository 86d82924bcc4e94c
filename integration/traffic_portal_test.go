package integration

import (
	"syscall"
	"testing"
)

// An app below /service/NAME/ works in a real browser, and gets nothing of the user's login
// although it tries.
func TestTrafficPortalSandbox(t *testing.T) {
	d := startDev(t)
	d.browse(t, "portal")
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Errorf("stop dcos dev: %v", err)
	}
}
