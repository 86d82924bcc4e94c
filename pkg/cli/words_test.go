package cli

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestWordsOfOtherToolsLeadToTheRightCommand(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	for typed, want := range map[string]string{
		"deploy": "apply", "up -d": "apply", "ps": "app list", "restart a": "app restart", "stop a": "scale NAME 0", "app logs a -f": "logs",
		"app delete a": "app remove", "secret create": "secret set", "user add": "user create", "node cordon": "node deactivate",
		"whoami": "auth whoami", "marathon app logs": "logs", "logs a --tail 5": "logs --lines", "app list -o json": "app list --json", "apply -f a": "apply ",
	} {
		_, errs := w.run(cmdline.ExitUsage, "", strings.Fields(typed)...)
		contains(t, errs, "Try: dcos "+want)
	}
}
