//go:build root

package container

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// fakeArmor gives the runtime a sysfs with AppArmor, and a script as its parser unless that
// is "". The script runs in AppArmor's directory.
func (b *bench) fakeArmor(t *testing.T, parser string) {
	sys := t.TempDir()
	dir := filepath.Join(sys, "kernel/security/apparmor")
	putFile(t, filepath.Join(sys, "module/apparmor/parameters/enabled"), "Y\n")
	putFile(t, filepath.Join(dir, "profiles"), "")
	if parser != "" {
		putFile(t, filepath.Join(sys, "apparmor_parser"), "#!/bin/sh\ncd "+dir+"\n"+parser)
	}
	t.Setenv("PATH", sys)
	own := b.r.armor
	t.Cleanup(func() { b.r.armor = own })
	b.r.caps.NotEnforced = nil
	b.r.openArmor(sys)
}

// The effect of the profile is left to TestServerLimitsTakeEffect.
func TestAppArmorProfileIsKeptLoadedUntilClose(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	b.fakeArmor(t, `read -r _ name _; echo "$name (enforce)" >profiles`)
	want, dir := "dcos-"+b.conf.AgentID, b.r.armor.dir
	if !b.r.armor.loaded() || len(b.r.caps.NotEnforced) > 0 {
		t.Errorf("not loaded at the start: %q", b.r.caps.NotEnforced)
	}
	putFile(t, filepath.Join(dir, "profiles"), want+"0 (enforce)\n")
	if got := b.r.profile(dcos.KindCommand); got != "" || b.r.armor.loaded() {
		t.Errorf("a command gets %q, or another agent's profile counts as this one's", got)
	}
	if got := b.r.profile(dcos.KindImage); got != want || !b.r.armor.loaded() {
		t.Errorf("after its removal an image gets %q, want %q loaded again", got, want)
	}
	var p plan
	if err := b.r.planImage(&p, t.TempDir(), dcos.Spec{Kind: dcos.KindImage}); err != nil || !strings.Contains(p.text.String(), `"Armor":"`+want+`"`) {
		t.Errorf("the plan for an image is %q, %v", &p.text, err)
	}
	err := b.r.Close()
	if got, _ := os.ReadFile(filepath.Join(dir, ".remove")); err != nil || string(got) != want {
		t.Errorf("Close removed %q, %v, want %q", got, err, want)
	}
}

func TestImagesRunWhereNoAppArmorProfileCanBeLoaded(t *testing.T) {
	for why, parser := range map[string]string{"install apparmor_parser": "", "policy is locked": "echo policy is locked; exit 1"} {
		t.Run(why, func(t *testing.T) {
			b := newExecBench(t)
			s := b.image("bare", b.layers(), "sleep 1000")
			b.fakeArmor(t, parser)
			notEnforced(t, b, why)
			b.start(s)
			if _, out, err := b.r.Run(t.Context(), s.Task, []string{"echo", "runs"}, 100); err != nil || !strings.Contains(string(out), "runs") {
				t.Errorf("a program in the task: %q, %v", out, err)
			}
		})
	}
}
