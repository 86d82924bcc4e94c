package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/dcos-go/dcos/integration/hosts/cache"
)

// packing is part of the cache key. Increment it when packages are unpacked
// differently.
const packing = "v1"

// machine is QEMU and a kernel, unpacked in the cache.
type machine struct {
	root   string // directory with the unpacked packages
	kernel string // version
}

// prepare returns the machine of the pinned packages. It unpacks them if they are
// not in the cache.
func prepare(ctx context.Context, path string) (machine, error) {
	pins, err := readPins(path)
	if err != nil {
		return machine{}, err
	}
	key := sha256.Sum256(fmt.Appendf(nil, "%s %v", packing, pins))
	dir, err := cache.Build(ctx, filepath.Join("guest", hex.EncodeToString(key[:8])), func(ctx context.Context, dir string) error {
		return unpackPackages(ctx, dir, pins)
	})
	if err != nil {
		return machine{}, err
	}
	return machine{root: filepath.Join(dir, "root"), kernel: kernelOf(pins)[len(kernelPrefix):]}, nil
}

// Memory and disk size of the guest.
const (
	memory    = "2048" // MiB
	diskBytes = 4 << 30
)

// boot runs the machine with the disk in dir until it powers off. It passes each
// line of the tests' output to line.
func (m machine) boot(ctx context.Context, dir string, limit time.Duration, line func(string)) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("not finished within %v", limit))
	defer cancel()
	lib, usr := filepath.Join(m.root, "lib/x86_64-linux-gnu"), filepath.Join(m.root, "usr/lib/x86_64-linux-gnu")
	// Use the libraries of the packages, since this machine's may not fit.
	cmd := exec.CommandContext(ctx, filepath.Join(lib, "ld-linux-x86-64.so.2"), "--library-path", lib+":"+usr,
		filepath.Join(m.root, "usr/bin/qemu-system-x86_64"),
		"-L", filepath.Join(m.root, "usr/share/qemu"), "-L", filepath.Join(m.root, "usr/share/seabios"),
		// With a thread for each processor, the guest can lock up under QEMU 7.2.
		"-accel", "tcg,thread=single", "-cpu", "max", "-smp", "2", "-m", memory,
		"-nodefaults", "-display", "none", "-no-reboot",
		"-serial", "file:"+filepath.Join(dir, "console"), "-serial", "stdio",
		"-drive", "if=virtio,format=raw,cache=unsafe,file="+filepath.Join(dir, "disk"),
		"-kernel", filepath.Join(m.root, "boot/vmlinuz-"+m.kernel), "-initrd", filepath.Join(dir, "initrd"),
		"-append", "console=ttyS0 quiet panic=-1 psi=1 cgroup_no_v1=all")
	cmd.Env = append(os.Environ(), "QEMU_MODULE_DIR="+filepath.Join(usr, "qemu"))
	cmd.WaitDelay = 10 * time.Second
	report, err := os.Create(filepath.Join(dir, "report"))
	if err != nil {
		return err
	}
	defer report.Close()
	lines := &splitter{line: line}
	cmd.Stdout, cmd.Stderr = io.MultiWriter(report, lines), os.Stderr
	err = cmd.Run()
	lines.end()
	if ctx.Err() != nil {
		return fmt.Errorf("run the guest: %w", context.Cause(ctx))
	}
	if err != nil {
		return fmt.Errorf("run the guest: %w", err)
	}
	return nil
}

// printConsole prints the end of the guest's console log.
func printConsole(out io.Writer, path string) {
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		fmt.Fprintln(out, err)
		return
	}
	fmt.Fprintf(out, "end of the console log:\n%s\n", text[max(0, len(text)-4000):])
}
