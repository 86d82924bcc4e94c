package cli

import (
	"encoding/json"
	"strings"
	"testing"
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
		{exitOK, "role list", "no roles"},
		{exitOK, "role create eng --weight 2 --limit cpus=4 --dry-run", "create role eng with weight 2, no guarantee and a limit of cpus:4"},
		{exitNotFound, "role show eng", "dcos role list"},
		{exitNotFound, "role update eng --weight 2", "role eng"},
		{exitNotFound, "role create eng/search", "role eng: create it first"},
		{exitOK, "role create eng --weight 2 --limit cpus=4,gpus=0 --guarantee mem=64 --force", ""},
		{exitConflict, "role create eng", "dcos role update"},
		{exitOK, "role update eng --limit cpus=none,mem=128 --force", ""},
		{exitOK, "role update eng --weight 0.5", ""},
		{exitOK, "role list", "eng 0.5 0% 0% 0 0 0 0 mem=64 mem=128,gpus=0"},
		{exitOK, "role show eng", "mem 0 - - 64 64 128"},
		{exitFailed, "role update eng --limit mem=1", "guarantee of mem exceeds the limit"},
		{exitUsage, "role update eng", "nothing to change"},
		{exitUsage, "role update eng --weight 0", "0.001"},
		{exitUsage, "role update eng --weight NaN", "0.001"},
		{exitUsage, "role update eng --limit cpu=1", "cpus=4,mem=8192"},
		{exitUsage, "role update eng --limit mem=4G", "without a unit"},
		{exitUsage, "role update eng --limit gpus=0.5", "whole number"},
		{exitUsage, "role create a//b", "not a valid name"},
		{exitOK, "role update eng --limit none --guarantee none", ""},
		{exitOK, "role show eng --json", `"limit": {},`},
		{exitOK, "role update * --weight 3", ""},
		{exitOK, "role remove eng --dry-run", "remove role eng, which has weight 0.5, no guarantee and no limit"},
		{exitOK, "role remove eng", ""},
		{exitNotFound, "role remove eng", "role eng"},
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
		{exitUsage, "quota create dev", "at least one of"},
		{exitNotFound, "quota update dev --cpu 1", "dcos quota create"},
		{exitOK, "quota create /dev --cpu 10 --mem 1024", ""},
		{exitConflict, "quota create dev --cpu 1", "dcos quota update"},
		{exitOK, "role update dev --weight 2", ""},
		{exitOK, "quota update dev --gpu 0 --mem=-1", ""},
		{exitOK, "quota list", "dev 0.00% (0 of 10) No limit No limit 0 of 0"},
		{exitOK, "quota get dev", "cpus 0 10 mem 0 MiB No limit"},
	} {
		if got := w.words(step.code, step.line); !strings.Contains(got, step.want) {
			t.Errorf("%s: got %q, want %q", step.line, got, step.want)
		}
	}
	var all []quota
	if err := json.Unmarshal([]byte(w.words(exitOK, "quota list --json")), &all); err != nil || len(all) != 1 || all[0].Limit.String() != "cpus=10,gpus=0" {
		t.Errorf("the list is %+v, %v", all, err)
	}
	w.words(exitOK, "quota delete dev")
	w.words(exitNotFound, "quota get dev")
	contains(t, w.words(exitOK, "role show dev"), "has weight 2")
}
