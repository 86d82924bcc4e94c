package installer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

// ErrNotInstalled means that this process is not the one that the unit runs.
var ErrNotInstalled = errors.New("dcos does not run as an installed service there, so it leaves the machine alone")

// MayReboot returns ErrNotInstalled unless systemd runs this very process as the unit.
func MayReboot(ctx context.Context, m Machine) error {
	if s := unitState(ctx, m); s.pid != os.Getpid() {
		return ErrNotInstalled
	} else if !s.enabled {
		return errors.New("dcos would not start after the boot: run `systemctl enable dcos` there")
	}
	return nil
}

// Reboot asks systemd for an orderly reboot, if MayReboot allows it.
func Reboot(ctx context.Context, m Machine) error {
	if err := MayReboot(ctx, m); err != nil {
		return err
	}
	if out, err := m.Systemctl(ctx, "--no-block", "reboot"); err != nil {
		return fmt.Errorf("systemctl reboot: %w: %s", err, strings.TrimSpace(out))
	}
	return nil
}

// ShuttingDown reports whether systemd is stopping the whole system, and not only the unit.
func ShuttingDown(ctx context.Context, m Machine) bool {
	out, _ := m.Systemctl(ctx, "is-system-running") // it fails in every state but "running"
	return slices.Contains(strings.Split(out, "\n"), "stopping")
}
