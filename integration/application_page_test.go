package integration

import (
	"syscall"
	"testing"
)

// A group with its secret, its migration and its nightly job is seen and operated on the web page.
func TestApplicationIsOperatedOnThePage(t *testing.T) {
	d := startDev(t)
	d.browse(t, "application")
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Errorf("stop dcos dev: %v", err)
	}
}
