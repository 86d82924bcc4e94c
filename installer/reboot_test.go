package installer

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
)

// unitOf is a machine of which only the unit is known.
type unitOf struct {
	Machine
	shown    string
	rebooted bool
}

func (u *unitOf) Systemctl(_ context.Context, args ...string) (string, error) {
	u.rebooted = u.rebooted || slices.Contains(args, "reboot")
	return u.shown, nil
}

func TestOnlyTheProcessOfAnEnabledUnitReboots(t *testing.T) {
	const show = "UnitFileState=%s\nMainPID=%d"
	for shown, want := range map[string]bool{
		"": false, fmt.Sprintf(show, "enabled", os.Getpid()+1): false, fmt.Sprintf(show, "disabled", os.Getpid()): false, fmt.Sprintf(show, "enabled", os.Getpid()): true,
	} {
		m := &unitOf{shown: shown}
		if err := Reboot(t.Context(), m); m.rebooted != want || (err == nil) != want {
			t.Errorf("%q: rebooted %t, %v", shown, m.rebooted, err)
		}
	}
}
