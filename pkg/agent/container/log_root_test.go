//go:build root

package container

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// A segment that begins while the disk has room for one more file, but not for
// the new index, can be read once there is room again.
func TestLogGoesOnAfterADiskTookNoMoreFiles(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	s := b.spec(dcos.KindProcess, "short", `yes | head -c 3000; echo up; read x <go; yes | head -c 3000; read x <go; echo one; read x <go; echo last words`)
	if err := unix.Mount("tmpfs", s.Sandbox, "tmpfs", 0, "size=1m,nr_inodes=40,mode=700"); err != nil {
		t.Fatal(err)
	}
	defer func() {
		b.remove("short")
		if err := unix.Unmount(s.Sandbox, 0); err != nil {
			t.Error(err)
		}
	}()
	gate := filepath.Join(s.Sandbox, "go")
	if err := unix.Mkfifo(gate, 0o600); err != nil {
		t.Fatal(err)
	}
	// The test keeps the pipe open: the end of a writer would end the task's next read.
	lines, err := os.OpenFile(gate, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer lines.Close()
	// next lets the task continue and waits until its newest segment exists or is gone.
	next := func(exists bool) {
		t.Helper()
		if _, err := lines.WriteString("x\n"); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for {
			if _, err := os.Lstat(filepath.Join(s.Sandbox, sandbox.Stdout)); (err == nil) == exists {
				return
			}
			if !sleep.For(ctx, time.Millisecond) {
				t.Fatal(ctx.Err())
			}
		}
	}
	s.Limits.LogBytes = 16 << 10
	b.start(s)
	b.until("short", "up\n")
	var fillers []string
	for {
		name := filepath.Join(s.Sandbox, fmt.Sprint("filler", len(fillers)))
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			break
		}
		fillers = append(fillers, name)
	}
	next(false)
	for i, name := range fillers {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			next(true)
		}
	}
	next(true)
	exit := b.wait("short")
	if out := b.log("short", sandbox.Stdout); exit.Code != 0 || !strings.HasSuffix(out, "one\nlast words\n") {
		t.Errorf("exit %+v, the log ends in %q", exit, out[max(0, len(out)-100):])
	}
}
