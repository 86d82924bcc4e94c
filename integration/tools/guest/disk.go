package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/dcos-go/dcos/integration/hosts/cache"
	"github.com/dcos-go/dcos/integration/images"
)

// firstInit is the init program of the initramfs. It loads the kernel modules and
// switches to the real root.
const firstInit = `#!/bin/busybox sh
b=/bin/busybox
$b mount -t devtmpfs dev /dev
while read -r m; do $b insmod /lib/$m || $b echo "module $m is not loaded"; done </modules
$b mount -t ext4 -o prjquota /dev/vda /new || { $b echo 'no disk'; $b poweroff -f; }
$b mount --move /dev /new/dev
exec $b switch_root /new /bin/busybox init
`

// rootFiles are the guest's own files.
var rootFiles = map[string]string{
	"etc/inittab":  "::sysinit:/etc/start\n::once:/etc/tests\n",
	"etc/passwd":   "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/nonexistent:/bin/false\n",
	"etc/group":    "root:x:0:\nnogroup:x:65534:\n",
	"etc/hosts":    "127.0.0.1 localhost\n",
	"etc/hostname": "guest\n",

	"etc/resolv.conf": "nameserver 127.0.0.1\n",
	"etc/ld.so.cache": "",
	"etc/start": `#!/bin/sh
mount -t proc -o nosuid,nodev,noexec proc /proc
mount -t sysfs -o nosuid,nodev,noexec sys /sys
mount -t cgroup2 -o nosuid,nodev,noexec cgroup2 /sys/fs/cgroup
mkdir /dev/pts /dev/shm /dev/mqueue
mount -t devpts -o gid=5,mode=620,ptmxmode=666 devpts /dev/pts
mount -t tmpfs -o mode=1777,nosuid,nodev shm /dev/shm
mount -t mqueue mqueue /dev/mqueue
ln -s /proc/self/fd /dev/fd
mount -t tmpfs -o mode=755,nosuid,nodev run /run
ip link set lo up
hostname guest
stty -F /dev/ttyS1 raw
`,
}

var rootDirs = []string{"dev", "proc", "sys", "run", "root", "tmp", "var/tmp", "etc", "bin", "src/bin", "cache/dcos-test/images"}

// testsScript returns a script that runs the suites one after the other and
// powers off.
func testsScript(all []suite) string {
	var b strings.Builder
	b.WriteString("#!/bin/sh\nexport HOME=/root PATH=/bin XDG_CACHE_HOME=/cache TMPDIR=/tmp DCOS_TEST_PATIENCE=5\nexec >/dev/ttyS1 2>&1 </dev/null\n")
	b.WriteString("ulimit -n 1048576\n") // as in the agent's unit
	for _, s := range all {
		fmt.Fprintf(&b, "cd /src/%s && echo '%s%s'\n./%s.test %s\necho \"%s$?\"\n", s.dir, suiteMark, s.name, s.name, s.flags(), exitMark)
	}
	fmt.Fprintf(&b, "echo '%s'\nsync\npoweroff -f\n", endMark)
	return b.String()
}

// build creates the guest's disk and initramfs in dir.
func (m machine) build(ctx context.Context, dir string) error {
	if err := cache.Need(ctx, cache.Tool{Program: "mkfs.ext4", Package: "e2fsprogs"}); err != nil {
		return err
	}
	root := filepath.Join(dir, "root")
	if err := os.RemoveAll(root); err != nil {
		return err
	}
	if err := m.fill(ctx, root); err != nil {
		return err
	}
	disk := filepath.Join(dir, "disk")
	f, err := os.Create(disk)
	if err != nil {
		return err
	}
	if err := errors.Join(f.Truncate(diskBytes), f.Close()); err != nil {
		return err
	}
	mkfs := exec.CommandContext(ctx, "mkfs.ext4", "-q", "-F", "-O", "quota,project", "-E", "quotatype=prjquota", "-d", root, disk)
	mkfs.Env = append(os.Environ(), "PATH="+os.Getenv("PATH")+":/usr/sbin:/sbin")
	if err := cache.Run(mkfs); err != nil {
		return err
	}
	if err := os.RemoveAll(root); err != nil {
		return err
	}
	initrd, err := m.initrd()
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "initrd"), initrd, 0o600)
}

// fill creates the files of the guest's disk.
func (m machine) fill(ctx context.Context, root string) error {
	for _, d := range rootDirs {
		if err := os.MkdirAll(filepath.Join(root, d), 0o755); err != nil {
			return err
		}
	}
	for _, d := range []string{"tmp", "var/tmp"} {
		if err := os.Chmod(filepath.Join(root, d), 0o1777); err != nil {
			return err
		}
	}
	files := map[string]string{"etc/tests": testsScript(suites)}
	maps.Copy(files, rootFiles)
	for name, text := range files {
		mode := os.FileMode(0o644)
		if strings.HasPrefix(text, "#!") {
			mode = 0o755
		}
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), mode); err != nil {
			return err
		}
	}
	if err := m.applets(ctx, root); err != nil {
		return err
	}
	for _, path := range []string{"/usr/sbin/mkfs.ext4", "/bin/bash"} { // tests make disks, and use /dev/tcp
		if err := addProgram(ctx, root, path); err != nil {
			return err
		}
	}
	for _, s := range suites {
		if err := addSuite(ctx, root, s); err != nil {
			return err
		}
	}
	if err := copyFile("bin/dcos", filepath.Join(root, "src/bin/dcos")); err != nil {
		return err
	}
	from, err := images.Cached(ctx, "busybox:1")
	if err != nil {
		return err
	}
	return os.CopyFS(filepath.Join(root, "cache/dcos-test/images", filepath.Base(from)), os.DirFS(from))
}

// applets installs busybox and a link for each program that it provides.
func (m machine) applets(ctx context.Context, root string) error {
	box := filepath.Join(m.root, "bin/busybox")
	if err := copyFile(box, filepath.Join(root, "bin/busybox")); err != nil {
		return err
	}
	list, err := exec.CommandContext(ctx, box, "--list").Output()
	if err != nil {
		return fmt.Errorf("busybox --list: %w", err)
	}
	for name := range strings.FieldsSeq(string(list)) {
		if name == "busybox" {
			continue
		}
		if err := os.Symlink("busybox", filepath.Join(root, "bin", name)); err != nil {
			return err
		}
	}
	return nil
}

// addProgram copies a program of this machine and its libraries.
func addProgram(ctx context.Context, root, path string) error {
	name := filepath.Base(path)
	list, err := exec.CommandContext(ctx, "ldd", path).Output()
	if err != nil {
		return fmt.Errorf("libraries of %s: %w", name, err)
	}
	if err := copyFile(path, filepath.Join(root, "bin", name)); err != nil {
		return err
	}
	for word := range strings.FieldsSeq(string(list)) {
		if !strings.HasPrefix(word, "/") {
			continue
		}
		if err := os.MkdirAll(filepath.Join(root, filepath.Dir(word)), 0o755); err != nil {
			return err
		}
		if err := copyFile(word, filepath.Join(root, word)); err != nil {
			return err
		}
	}
	return nil
}

// addSuite compiles a test program for the guest and copies its test data.
func addSuite(ctx context.Context, root string, s suite) error {
	dir := filepath.Join(root, "src", s.dir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "test", "-c", "-trimpath", "-buildvcs=false", "-tags", "seccomp,netgo,osusergo,runc_nocriu,root,guest",
		"-ldflags", "-s -w -linkmode external -extldflags '-static -no-pie'", "-o", filepath.Join(dir, s.name+".test"), "./"+s.dir)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=1")
	if err := cache.Run(cmd); err != nil {
		return err
	}
	data := filepath.Join(s.dir, "testdata")
	if _, err := os.Stat(data); err != nil {
		return nil // no test data
	}
	return os.CopyFS(filepath.Join(dir, "testdata"), os.DirFS(data))
}

func copyFile(from, to string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, text, 0o755)
}

// initrd returns the initramfs, which contains busybox, the kernel modules and
// firstInit.
func (m machine) initrd() ([]byte, error) {
	order, err := loadOrder(filepath.Join(m.root, "lib/modules", m.kernel), modules)
	if err != nil {
		return nil, err
	}
	box, err := os.ReadFile(filepath.Join(m.root, "bin/busybox"))
	if err != nil {
		return nil, err
	}
	a := &archive{}
	for _, d := range []string{"bin", "dev", "lib", "new"} {
		a.add(d, modeDir|0o755, nil)
	}
	a.add("bin/busybox", modeFile|0o755, box)
	a.add("init", modeFile|0o755, []byte(firstInit))
	var list strings.Builder
	for _, path := range order {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		a.add("lib/"+filepath.Base(path), modeFile|0o644, text)
		list.WriteString(filepath.Base(path) + "\n")
	}
	a.add("modules", modeFile|0o644, []byte(list.String()))
	return a.end(), nil
}
