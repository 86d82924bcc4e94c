package container

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// armorRules is the AppArmor profile of images. An unconfined process gets the host's profile
// for the path that it executes, even in an image; under "file", it keeps the one it has.
// Capabilities, mounts and the seccomp filter restrict tasks, so this allows all else. Newer
// kernels need "unix" besides "network".
const armorRules = `profile %s flags=(attach_disconnected,mediate_deleted) {
  file, capability, network, unix, dbus, signal, ptrace, mount, umount, pivot_root,
}
`

// armor is an agent's AppArmor profile. It exists only in the kernel, and has the agent's id in
// its name, so that removing one agent leaves the others on the machine alone.
type armor struct {
	dir    string // AppArmor's part of securityfs
	name   string // "" if the kernel has no AppArmor
	usable bool   // this process could load it
}

// openArmor loads the profile if the kernel has AppArmor, or says why it cannot. sys is where
// sysfs is mounted.
func (r *Runtime) openArmor(sys string) {
	on, _ := os.ReadFile(filepath.Join(sys, "module/apparmor/parameters/enabled"))
	if !strings.HasPrefix(string(on), "Y") || !slices.Contains(r.caps.Kinds(), dcos.KindImage) {
		return
	}
	r.armor = armor{dir: filepath.Join(sys, "kernel/security/apparmor"), name: "dcos-" + r.agent}
	err := errors.New("loading one needs root")
	if r.caps.Root {
		err = r.armor.load()
	}
	if r.armor.usable = err == nil; err != nil {
		r.caps.NotEnforced = append(r.caps.NotEnforced, fmt.Sprintf("AppArmor: images have no profile, so the machine's profiles apply to their programs: %v", err))
	}
}

// load adds or replaces the profile. Running tasks get the new rules.
func (a armor) load() error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, "apparmor_parser", "--replace", "--skip-cache", "--quiet")
	cmd.Stdin = strings.NewReader(fmt.Sprintf(armorRules, a.name))
	switch out, err := cmd.CombinedOutput(); {
	case errors.Is(err, exec.ErrNotFound):
		return errors.New("install apparmor_parser and restart the agent")
	case err != nil:
		return fmt.Errorf("apparmor_parser: %w: %.200s", err, strings.Join(strings.Fields(string(out)), " "))
	}
	return nil
}

func (a armor) loaded() bool {
	list, _ := os.ReadFile(filepath.Join(a.dir, "profiles"))
	return strings.Contains("\n"+string(list), "\n"+a.name+" (")
}

// unload removes the profile, also one that an earlier process has loaded.
func (a armor) unload() error {
	if a.name == "" || !a.loaded() {
		return nil
	}
	if err := os.WriteFile(filepath.Join(a.dir, ".remove"), []byte(a.name), 0o600); err != nil {
		return fmt.Errorf("remove AppArmor profile %s: %w", a.name, err)
	}
	return nil
}

// profile returns the profile for a new process in a task of a kind, or "". It loads it again
// if it is gone: aa-remove-unknown removes all profiles that have no file.
func (r *Runtime) profile(kind dcos.Kind) string {
	if kind != dcos.KindImage || !r.armor.usable {
		return ""
	}
	if !r.armor.loaded() {
		if err := r.armor.load(); err != nil {
			r.log.Warn("a program in an image runs without an AppArmor profile", "why", err)
			return ""
		}
	}
	return r.armor.name
}
