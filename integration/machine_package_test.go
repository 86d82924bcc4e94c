//go:build proof

package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/hosts/cache"
)

// builtPackages returns the .deb and the .rpm of the built binary.
func builtPackages(t *testing.T) (deb, rpm string) {
	t.Helper()
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), filepath.Join(root, ".ci", "package"), dir, binary).CombinedOutput(); err != nil {
		t.Fatalf("build the packages: %v\n%s", err, out)
	}
	debs, _ := filepath.Glob(filepath.Join(dir, "dcos_*.deb")) // fails only for a bad pattern
	rpms, _ := filepath.Glob(filepath.Join(dir, "dcos-*.rpm"))
	if len(debs) != 1 || len(rpms) != 1 {
		t.Fatalf("built %v and %v, want one of each", debs, rpms)
	}
	return debs[0], rpms[0]
}

// greeters returns the processes of the package hello-world on a host.
func greeters(t *testing.T, h *hosts.Host) []int {
	t.Helper()
	all, err := h.Processes()
	if err != nil {
		t.Fatal(err)
	}
	var out []int
	for _, p := range all {
		if len(p.Args) > 1 && filepath.Base(p.Args[0]) == "dcos" && p.Args[1] == "hello-world" {
			out = append(out, p.PID)
		}
	}
	slices.Sort(out)
	return out
}

func TestMachinePackageInstallsStartsNothingUpgradesAndKeepsDataWhenRemoved(t *testing.T) {
	parallel(t)
	deb, _ := builtPackages(t)
	c := bareCluster(t, "debian")
	h := c.masters[0]
	if err := h.Copy(deb, "/root/dcos.deb"); err != nil {
		t.Fatal(err)
	}
	states := func(want string) {
		t.Helper()
		out := mustRun(t, h, "sh", "-c", "systemctl is-active dcos dcos-agent; systemctl is-enabled dcos dcos-agent; true")
		if got := strings.Join(strings.Fields(out), " "); got != want {
			t.Errorf("the units are %q, want %q", got, want)
		}
	}
	pid := func() string { return mustRun(t, h, "systemctl", "show", "-P", "MainPID", "dcos") }

	mustRun(t, h, "dpkg", "-i", "/root/dcos.deb")
	states("inactive inactive disabled disabled")
	mustRun(t, h, "systemd-analyze", "verify", "/usr/lib/systemd/system/dcos.service", "/usr/lib/systemd/system/dcos-agent.service")
	mustContain(t, "the manual", mustRun(t, h, "zcat", "/usr/share/man/man1/dcos-install.1.gz"), ".SH DESCRIPTION", `\-\-role`)
	mustRun(t, h, "bash", "-n", "/usr/share/bash-completion/completions/dcos")

	mustInstall(t, h, "/usr/bin/dcos", append(c.mirror(), "--role", "both")...)
	mustRun(t, h, "test", "!", "-e", "/usr/local/bin/dcos")
	if report := mustInstall(t, h, "/usr/bin/dcos"); !strings.Contains(report, "nothing to do") {
		t.Errorf("the second time install printed\n%s", report)
	}
	if err := c.login(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.mustBeHealthy(t)
	d := newDesk(t, h)
	d.hostsFile(c)
	built, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	if out, _, err := d.run("upgrade", "--to", built, "--hosts", "cluster.yaml", "--accept-new"); err == nil || !strings.Contains(out, "change its version with the package manager") {
		t.Errorf("dcos upgrade of a machine with the package: %v\n%s", err, out)
	}
	c.packageInstall(t, "hello-world", "{}")
	c.running(t, time.Minute, "/hello-world", 1)
	tasks, master := greeters(t, h), pid()
	if len(tasks) == 0 {
		t.Fatal("hello-world has no process")
	}
	keep := func(when string) {
		t.Helper()
		if now := greeters(t, h); !slices.Equal(now, tasks) {
			t.Errorf("%s: hello-world has the processes %v, had %v", when, now, tasks)
		}
	}

	mustRun(t, h, "dpkg", "-i", "/root/dcos.deb") // to the same version, which the scripts treat like another one
	eventually(t, time.Minute, "the upgrade restarts the master", func() error {
		if now := pid(); now == master || now == "0\n" {
			return fmt.Errorf("its pid is %q", now)
		}
		return nil
	})
	c.mustBeHealthy(t)
	keep("after the upgrade")

	mustContain(t, "removal", mustRun(t, h, "dpkg", "-r", "dcos"), "/var/lib/dcos", "dcos uninstall")
	mustRun(t, h, "sh", "-c", "test ! -e /usr/bin/dcos && test -e /var/lib/dcos/master && test -e /etc/dcos/config.yaml")
	states("inactive inactive disabled")
	keep("after the removal")

	mustRun(t, h, "dpkg", "-i", "/root/dcos.deb")
	states("inactive inactive disabled disabled")
	mustInstall(t, h, "/usr/bin/dcos")
	c.mustBeHealthy(t)
	c.running(t, time.Minute, "/hello-world", 1)
	keep("after the package came back")

	_, report, err := h.Run(t.Context(), "/usr/bin/dcos", "uninstall", "--yes")
	if err != nil {
		t.Fatal(err)
	}
	mustContain(t, "uninstall", report, "package manager")
	mustRun(t, h, "sh", "-c", "test -x /usr/bin/dcos && test ! -e /var/lib/dcos && test ! -e /etc/dcos && test ! -e /etc/systemd/system/dcos.service")
	if left := greeters(t, h); len(left) > 0 {
		t.Errorf("hello-world still has the processes %v", left)
	}
	if out := mustRun(t, h, "dpkg", "-r", "dcos"); strings.Contains(out, "stays") {
		t.Errorf("removal speaks of data that is gone:\n%s", out)
	}
}

func TestMachinePackageForRPMHasTheSameFiles(t *testing.T) {
	parallel(t)
	if err := cache.Need(t.Context(), cache.Tool{Program: "rpm", Package: "rpm"}); err != nil {
		t.Fatal(err)
	}
	deb, rpm := builtPackages(t)
	list := func(command ...string) []string {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).Output()
		if err != nil {
			t.Fatalf("%v: %v", command, err)
		}
		return strings.Fields(string(out))
	}
	files := list("rpm", "-qpl", rpm)
	for _, want := range []string{
		"/usr/bin/dcos", "/usr/lib/systemd/system/dcos.service", "/usr/lib/systemd/system/dcos-agent.service",
		"/usr/share/bash-completion/completions/dcos", "/usr/share/zsh/site-functions/_dcos",
		"/usr/share/fish/vendor_completions.d/dcos.fish", "/usr/share/man/man1/dcos.1.gz", "/usr/share/licenses/dcos/LICENSE",
		"/usr/share/doc/dcos/docs/README.md", "/usr/share/doc/dcos/docs/ops/lost-quorum.md",
	} {
		if !slices.Contains(files, want) {
			t.Errorf("%s is missing in %v", want, files)
		}
	}
	pages := 0
	for _, name := range list("sh", "-c", `dpkg-deb --fsys-tarfile "$1" | tar -t`, "sh", deb) {
		if strings.HasSuffix(name, ".1.gz") {
			pages++
			if !slices.Contains(files, strings.TrimPrefix(name, ".")) {
				t.Errorf("the .rpm lacks %s", name)
			}
		}
	}
	if pages < 50 {
		t.Errorf("the .deb has %d man pages", pages)
	}
}

// goInstall runs `go install` for this commit. Git finds the repository here, and may not
// look for it anywhere else.
func goInstall(t *testing.T, env ...string) (binary string) {
	t.Helper()
	dir := t.TempDir()
	clone := filepath.Join(dir, "dcos.git")
	if out, err := exec.CommandContext(t.Context(), "git", "clone", "--quiet", "--bare", root, clone).CombinedOutput(); err != nil {
		t.Fatalf("clone: %v\n%s", err, out)
	}
	commit, err := exec.CommandContext(t.Context(), "git", "-C", clone, "rev-parse", "HEAD").Output()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "go", "install", "github.com/dcos-go/dcos/cmd/dcos@"+strings.TrimSpace(string(commit)))
	cmd.Dir = dir
	cmd.Env = append(append(plainEnv(), "GOBIN="+dir, "GOPRIVATE=github.com/dcos-go/*", "GIT_ALLOW_PROTOCOL=file",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+clone+".insteadOf", "GIT_CONFIG_VALUE_0=https://github.com/dcos-go/dcos"), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go install: %v\n%s", err, out)
	}
	return filepath.Join(dir, "dcos")
}

func TestMachineGoInstallGivesABinaryThatRunsAndSaysWhatItLacks(t *testing.T) {
	// Most of what these flags compile is in the cache already.
	binary := goInstall(t, "CGO_ENABLED=1", "GOFLAGS=-trimpath -tags=netgo,osusergo")
	home := t.TempDir()
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home, "TMPDIR=" + t.TempDir()}
	d := start(t, "", env, binary, "dev", "--with", "hello-world")
	d.says(t, time.Minute, `built without seccomp.*go install -tags seccomp`)
	d.says(t, 2*time.Minute, `hello-world answers at http://127\.0\.0\.1:\d+`)
	if err := d.stop(syscall.SIGINT); err != nil {
		t.Errorf("Ctrl-C: %v", err)
	}
}

func TestMachineGoInstallWithoutCgoGivesACommandLine(t *testing.T) {
	binary := goInstall(t, "CGO_ENABLED=0", "GOFLAGS=-trimpath")
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
	run := func(args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), binary, args...)
		cmd.Env = env
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	if out, err := run("package", "validate", "--help"); err != nil {
		t.Errorf("the command line: %v\n%s", err, out)
	}
	for _, args := range [][]string{
		{"dev", "--with", "hello-world"}, {"agent", "--join", "10.0.0.1"}, {"master", "--bootstrap"}, {"install", "--role", "both"}, {"uninstall"},
	} {
		if out, err := run(args...); err == nil || strings.Count(out, "\n") != 1 || !strings.Contains(out, "without cgo") || !strings.Contains(out, "CGO_ENABLED=1 go install") {
			t.Errorf("%v: %v, want one line that says how to get cgo:\n%s", args, err, out)
		}
	}

	d := &desk{t: t, home: t.TempDir()}
	if err := os.WriteFile(filepath.Join(d.home, "cluster.yaml"), []byte("masters: [127.0.0.1]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, stderr, err := d.run("upgrade", "--to", binary, "--hosts", "cluster.yaml"); err == nil || !strings.Contains(stderr, "was built without cgo") {
		t.Errorf("dcos upgrade to it: %v\n%s", err, stderr)
	}
}
