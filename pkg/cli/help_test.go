package cli

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestHelpLeadsWithTheDailyCommands(t *testing.T) {
	t.Parallel()
	out, _ := newWorld(t, false).run(cmdline.ExitOK, "", "--help")
	_, sections, _ := strings.Cut(out, "dcos [command]\n\n")
	first, rest, _ := strings.Cut(sections, "\n\n")
	contains(t, first, "Daily commands:", "\n  apply ", "\n  logs ", "\n  status ", "\n  why ")
	contains(t, rest, "\n  marathon ", "\n  gossip ")
}

func TestFlagsThatExcludeEachOtherAreNamedAndKeepTheirExitCode(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	for args, flags := range map[string]string{
		"marathon app restart /a --wait --no-wait": "--no-wait and --wait",
		"node reboot --status --cancel":            "--cancel and --status",
	} {
		_, errs := w.run(cmdline.ExitFailed, "", strings.Fields(args)...)
		contains(t, errs, "Error: "+flags+" cannot be used together\n")
	}
}
