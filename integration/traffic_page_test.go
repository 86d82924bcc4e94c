package integration

import (
	"syscall"
	"testing"
)

// Requests through the edge are seen on the web page, in `dcos top` and in /metrics, and
// canaries are promoted and taken back on the page.
func TestTrafficIsSeen(t *testing.T) {
	d := startDev(t)
	d.browse(t, "traffic")
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Errorf("stop dcos dev: %v", err)
	}
}
