//go:build proof

package integration

import (
	"syscall"
	"testing"
)

func TestTeamTimelineOnThePage(t *testing.T) {
	d := startDev(t)
	d.browse(t, "timeline")
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Errorf("stop dcos dev: %v", err)
	}
}
