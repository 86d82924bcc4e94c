package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/cli/scheduling"
)

// words runs a command line, and returns all that it prints with single spaces.
func (w *world) words(code int, line string) string {
	w.t.Helper()
	out, said := w.run(code, "", strings.Fields(line)...)
	return strings.Join(strings.Fields(out+said), " ")
}

func TestRolesAreCreatedChangedShownAndRemoved(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	for _, step := range []struct {
		code       int
		line, want string
	}{
		{cmdline.ExitOK, "role list", "no roles"},
		{cmdline.ExitOK, "role create eng --weight 2 --limit cpus=4 --dry-run", "create role eng with weight 2, no guarantee and a limit of cpus:4"},
		{cmdline.ExitNotFound, "role show eng", "dcos role list"},
		{cmdline.ExitNotFound, "role update eng --weight 2", "role eng"},
		{cmdline.ExitNotFound, "role create eng/search", "role eng: create it first"},
		{cmdline.ExitOK, "role create eng --weight 2 --limit cpus=4,gpus=0 --guarantee mem=64 --force", ""},
		{cmdline.ExitConflict, "role create eng", "dcos role update"},
		{cmdline.ExitOK, "role update eng --limit cpus=none,mem=128 --force", ""},
		{cmdline.ExitOK, "role update eng --weight 0.5", ""},
		{cmdline.ExitOK, "role list", "eng 0.5 0% 0% 0 0 0 0 mem=64 mem=128,gpus=0"},
		{cmdline.ExitOK, "role show eng", "mem 0 - - 64 64 128"},
		{cmdline.ExitFailed, "role update eng --limit mem=1", "guarantee of mem exceeds the limit"},
		{cmdline.ExitUsage, "role update eng", "nothing to change"},
		{cmdline.ExitUsage, "role update eng --weight 0", "0.001"},
		{cmdline.ExitUsage, "role update eng --weight NaN", "0.001"},
		{cmdline.ExitUsage, "role update eng --limit cpu=1", "cpus=4,mem=8192"},
		{cmdline.ExitUsage, "role update eng --limit mem=4G", "without a unit"},
		{cmdline.ExitUsage, "role update eng --limit gpus=0.5", "whole number"},
		{cmdline.ExitUsage, "role create a//b", "not a valid name"},
		{cmdline.ExitOK, "role update eng --limit none --guarantee none", ""},
		{cmdline.ExitOK, "role show eng --json", `"limit": {},`},
		{cmdline.ExitOK, "role update * --weight 3", ""},
		{cmdline.ExitOK, "role remove eng --dry-run", "remove role eng, which has weight 0.5, no guarantee and no limit"},
		{cmdline.ExitOK, "role remove eng", ""},
		{cmdline.ExitNotFound, "role remove eng", "role eng"},
	} {
		if got := w.words(step.code, step.line); !strings.Contains(got, step.want) {
			t.Errorf("%s: got %q, want %q", step.line, got, step.want)
		}
	}
}

func TestQuotasTakeTheWordsOfTheOldCommandLine(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	for _, step := range []struct {
		code       int
		line, want string
	}{
		{cmdline.ExitUsage, "quota create dev", "at least one of"},
		{cmdline.ExitNotFound, "quota update dev --cpu 1", "dcos quota create"},
		{cmdline.ExitOK, "quota create /dev --cpu 10 --mem 1024", ""},
		{cmdline.ExitConflict, "quota create dev --cpu 1", "dcos quota update"},
		{cmdline.ExitOK, "role update dev --weight 2", ""},
		{cmdline.ExitOK, "quota update dev --gpu 0 --mem=-1", ""},
		{cmdline.ExitOK, "quota list", "dev 0.00% (0 of 10) No limit No limit 0 of 0"},
		{cmdline.ExitOK, "quota get dev", "cpus 0 10 mem 0 MiB No limit"},
	} {
		if got := w.words(step.code, step.line); !strings.Contains(got, step.want) {
			t.Errorf("%s: got %q, want %q", step.line, got, step.want)
		}
	}
	var all []scheduling.Quota
	if err := json.Unmarshal([]byte(w.words(cmdline.ExitOK, "quota list --json")), &all); err != nil || len(all) != 1 || all[0].Limit.String() != "cpus=10,gpus=0" {
		t.Errorf("the list is %+v, %v", all, err)
	}
	w.words(cmdline.ExitOK, "quota delete dev")
	w.words(cmdline.ExitNotFound, "quota get dev")
	contains(t, w.words(cmdline.ExitOK, "role show dev"), "has weight 2")
}
