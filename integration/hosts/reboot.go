package hosts

import (
	"context"
	"sync"
	"testing"
	"time"
)

// rebootUnit replaces the last step of a reboot, in which systemd would call the kernel that the
// host shares with the machine. The host stops all units and leaves a mark.
const (
	rebootMark = "/run/rebooting"
	rebootUnit = `[Unit]
DefaultDependencies=no
Requires=shutdown.target final.target
After=shutdown.target final.target

[Service]
Type=oneshot
ExecStart=/bin/touch ` + rebootMark + "\n"
)

// ShutDown reports whether the host has stopped its units in order to reboot. It stays so until
// PowerOff and Boot.
func (h *Host) ShutDown() bool {
	_, err := h.ReadFile(rebootMark)
	return err == nil
}

// FollowReboots boots the host again whenever it has shut down, until the test ends. The test must
// not switch the host off or on at such a time.
func (h *Host) FollowReboots(t testing.TB) {
	t.Helper()
	var following sync.WaitGroup
	t.Cleanup(following.Wait)
	following.Go(func() {
		for look := time.Tick(200 * time.Millisecond); t.Context().Err() == nil; <-look {
			if !h.ShutDown() {
				continue
			}
			err := h.PowerOff()
			if err == nil {
				err = h.Boot(context.WithoutCancel(t.Context()))
			}
			if err != nil {
				t.Errorf("reboot the test host: %v", err)
				return
			}
		}
	})
}
