package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestALeafIsBuiltWithoutTheOtherBranches(t *testing.T) {
	t.Parallel()
	whole, _ := Commands(&cmdline.Env{})
	var check func(*cobra.Command)
	check = func(want *cobra.Command) {
		root, args := neededCommands(&cmdline.Env{Args: strings.Fields(want.CommandPath())[1:]})
		if got, _, err := root.Find(args); err != nil || got.UsageString() != want.UsageString() {
			t.Errorf("%s differs from the command in the whole tree: %v", want.CommandPath(), err)
		}
		wantAll := want.HasSubCommands() || slices.Contains([]string{"bench", "install", "master", "sim", "uninstall"}, args[0])
		if all := len(root.Commands()) == len(whole.Commands()); all != wantAll {
			t.Errorf("%s: all commands are built: %v, want %v", want.CommandPath(), all, wantAll)
		}
		for _, below := range want.Commands() {
			check(below)
		}
	}
	check(whole)
}

func TestHelpShowsSwitchesWithoutValues(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"apply --help", "help apply", "dev --help", "dev --help-all"} {
		var out strings.Builder
		Run(t.Context(), &cmdline.Env{Args: strings.Fields(args), Out: &out, Err: &out})
		if help := out.String(); !strings.Contains(help, "  --") || strings.Contains(help, "[=true") || strings.Contains(help, "(default false)") {
			t.Errorf("dcos %s:\n%s", args, help)
		}
	}
}
