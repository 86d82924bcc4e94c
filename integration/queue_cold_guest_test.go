//go:build guest

package integration

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/dcos-go/dcos/pkg/client"
)

// This file changes the machine's swap, so it is built only for the virtual machine of `make guest`.

const (
	mebibyte = 1 << 20
	// A sleeper holds two sets of this size, and uses one. It has 128 MiB.
	sleeperSet = 48 * mebibyte
)

func init() {
	if os.Getenv("COLD_SLEEPER") != "" {
		coldSleeper()
	}
}

// coldSleeper is a task whose memory is a copy of this program. It takes its cues from files in its sandbox.
func coldSleeper() {
	fill := func() []byte {
		set, err := syscall.Mmap(-1, 0, sleeperSet, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
		self, err2 := os.Open("/proc/self/exe")
		if err := errors.Join(err, err2); err != nil {
			panic(err)
		}
		for at := 0; at < len(set); at += 8 * mebibyte {
			if _, err := self.ReadAt(set[at:at+8*mebibyte], 0); err != nil {
				panic(err)
			}
		}
		return set
	}
	cue := func(name string) bool { return os.Remove(name) == nil }
	cold, hot := fill(), fill()
	_ = os.WriteFile("filled", nil, 0o644)
	for range time.Tick(500 * time.Millisecond) {
		for at := 0; at < len(hot); at += 4096 {
			hot[at]++
			hot[at]--
		}
		if cue("grow") {
			fill()
		}
		if cue("compare") && bytes.Equal(cold, hot) {
			_ = os.WriteFile("intact", nil, 0o644)
		}
	}
}

func TestQueueColdMemoryIsCompressedAndNeverReachesADisk(t *testing.T) {
	sh := func(script string) string {
		t.Helper()
		out, err := exec.Command("sh", "-ec", script).CombinedOutput() //nolint:noctx // also in cleanups
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	self, err := os.Executable()
	must(t, err)
	dir := t.TempDir()
	d := startDev(t, "--data-dir", dir, "--compress-cold-memory", "--resources", "mem:384", "--lend-window-seconds", "5")
	var node client.Node
	nodeIs := func(limit time.Duration, what string, is func(client.ColdMemory) bool) {
		t.Helper()
		eventually(t, limit, what, func() error {
			all, err := d.api.Nodes(t.Context(), client.Query{})
			if err != nil || len(all.Items) != 1 || all.Items[0].Usage == nil {
				return fmt.Errorf("%+v, %v", all, err)
			}
			if node = all.Items[0]; !node.Usage.Cold.On || !is(node.Usage.Cold) {
				return errors.Join(fmt.Errorf("%+v", node.Usage.Cold), pause(t.Context(), 2*time.Second))
			}
			return nil
		})
	}
	refuses := func(words string) {
		t.Helper()
		nodeIs(time.Minute, "the node refuses", func(c client.ColdMemory) bool { return strings.Contains(c.Refused, words) })
		t.Log(node.Usage.Cold.Refused)
	}
	refuses("no swap in zram")

	t.Cleanup(func() { sh("swapoff /dev/zram0 || true; echo 1 >/sys/block/zram0/reset") })
	sh(`truncate -s 16M /tmp/backing; loop=$(losetup -f); losetup $loop /tmp/backing; echo $loop >/sys/block/zram0/backing_dev
		echo 512M >/sys/block/zram0/disksize; mkswap /dev/zram0; swapon /dev/zram0`)
	refuses("/dev/zram0 can write pages to /dev/loop")
	sh(`loop=$(cat /sys/block/zram0/backing_dev); swapoff /dev/zram0; echo 1 >/sys/block/zram0/reset; losetup -d $loop; rm /tmp/backing
		echo 512M >/sys/block/zram0/disksize; mkswap /dev/zram0; swapon /dev/zram0`)
	refuses("set it up with the priority 32767")
	swapOn := func(path string, priority uintptr) { // busybox cannot give a priority
		t.Helper()
		const prefer = 0x8000
		if _, _, errno := syscall.Syscall(syscall.SYS_SWAPON, uintptr(unsafe.Pointer(&[]byte(path + "\x00")[0])), prefer|priority, 0); errno != 0 {
			t.Fatalf("swapon %s: %v", path, errno)
		}
	}
	sh("swapoff /dev/zram0")
	swapOn("/dev/zram0", 32767)

	cmd := "COLD_SLEEPER=1 exec " + self
	d.define(t, map[string]any{"id": "/app", "cmd": cmd, "cpus": 0.5, "mem": 128, "portDefinitions": []any{}})
	pod := filepath.Join(t.TempDir(), "pod.json")
	must(t, os.WriteFile(pod, fmt.Appendf(nil,
		`{"id": "/pod", "containers": [{"name": "main", "resources": {"cpus": 0.5, "mem": 128}, "exec": {"command": {"shell": %q}}}]}`, cmd), 0o600))
	d.must(t, "marathon", "pod", "add", "--no-wait", pod)
	sandboxes := map[string]string{}
	eventually(t, 2*time.Minute, "both hold their memory", func() error {
		for file := range strings.FieldsSeq(sh("find " + dir + " -name filled")) {
			sandboxes[map[bool]string{true: "pod", false: "app"}[strings.Contains(file, "@main")]] = filepath.Dir(file)
		}
		if len(sandboxes) < 2 {
			return errors.Join(fmt.Errorf("only %v", sandboxes), pause(t.Context(), time.Second))
		}
		return nil
	})
	tasks, err := d.api.Tasks(t.Context(), client.Query{Filter: "app=/app"})
	must(t, err)
	app, began := tasks.Items[0], time.Now()
	group := sh("echo /sys/fs/cgroup/dcos/*/" + filepath.Base(sandboxes["app"]))
	number := func(script string) int64 {
		t.Helper()
		n, err := strconv.ParseInt(sh(script), 10, 64)
		must(t, err)
		return n
	}
	before := number("cat " + group + "/memory.current")

	nodeIs(5*time.Minute, "some memory is cold", func(c client.ColdMemory) bool { return c.Refused == "" && c.Bytes > 8*mebibyte })
	t.Cleanup(func() { sh("swapoff /tmp/disk || true; rm /tmp/disk") })
	sh("dd if=/dev/zero of=/tmp/disk bs=1M count=16; chmod 600 /tmp/disk; mkswap /tmp/disk")
	// The disk comes in the middle of a step, which the test makes itself while the agent stands still.
	must(t, d.cmd.Process.Signal(syscall.SIGSTOP))
	t.Cleanup(func() { _ = d.cmd.Process.Signal(syscall.SIGCONT) })
	cold := number("cat " + group + "/memory.swap.current")
	sh(fmt.Sprintf("echo %d >%s/memory.swap.max", cold+4*mebibyte, group))
	swapOn("/tmp/disk", 32766)
	sh("echo 16M >" + group + "/memory.reclaim || true")
	if now := number("cat " + group + "/memory.swap.current"); now <= cold {
		t.Errorf("the step has swapped nothing: %d bytes, then %d", cold, now)
	}
	must(t, d.cmd.Process.Signal(syscall.SIGCONT))
	refuses("run `swapoff /tmp/disk`")
	// Not even memory that runs short sends a task's pages there.
	sh("echo 8M >" + group + "/memory.reclaim || true")
	throughout(t, 20*time.Second, "the disk stays empty", func() error {
		if used := number(`awk '$2 == "file" {n += $4} END {print n}' /proc/swaps`); used > 0 {
			return fmt.Errorf("it holds %d KiB", used)
		}
		return pause(t.Context(), time.Second)
	})
	conf := filepath.Join(t.TempDir(), "config.yaml")
	must(t, os.WriteFile(conf, []byte("compress_cold_memory: true\n"), 0o600))
	doctor := exec.CommandContext(t.Context(), d.binary, "node", "doctor", "--config", conf, "--data-dir", dir)
	if out, _ := doctor.CombinedOutput(); !strings.Contains(string(out), "swapoff /tmp/disk") {
		t.Errorf("the doctor does not name the disk:\n%s", out)
	}
	sh("swapoff /tmp/disk")

	nodeIs(5*time.Minute, "most of the unused memory is cold", func(c client.ColdMemory) bool { return c.Bytes > 2*sleeperSet*3/4 })
	c, resident, swapped := node.Usage.Cold, number("cat "+group+"/memory.current"), number("cat "+group+"/memory.swap.current")
	t.Logf("after %v: %+v, lending %+v; the app held %d and holds %d, with %d cold; its pressure: %s; %s", time.Since(began).Round(time.Second), c, node.Lending,
		before, resident, swapped, sh("head -n 1 "+group+"/memory.pressure"), sh("grep pgmajfault "+group+"/memory.stat"))
	if c.SavedBytes < c.Bytes/10 || c.SavedBytes > c.Bytes*9/10 {
		t.Errorf("%+v: a program neither stays as large as it is, nor shrinks to nothing", c)
	}
	usage, err := d.api.TaskUsage(t.Context(), app.Node, app.ID)
	must(t, err)
	if used := usage.Window[len(usage.Window)-1].MemBytes; used < resident+swapped/10 || used > resident+swapped*9/10 {
		t.Errorf("the app is said to use %d bytes, want its %d resident ones and the compressed size of %d", used, resident, swapped)
	}

	sh("touch " + sandboxes["pod"] + "/compare " + sandboxes["app"] + "/grow")
	eventually(t, time.Minute, "the pod has its memory back", func() error {
		_, err := os.Stat(sandboxes["pod"] + "/intact")
		return err
	})
	eventually(t, time.Minute, "the app, which fits its limit only without its cold memory, is killed", func() error {
		all, err := d.api.Tasks(t.Context(), client.Query{Filter: "app=/app,state=failed"})
		if err != nil || len(all.Items) == 0 {
			return errors.Join(err, errors.New("no task has failed"), pause(t.Context(), time.Second))
		}
		if k := all.Items[0]; k.Reason != "CONTAINER_LIMITATION_MEMORY" || !strings.Contains(k.Message, "the limit is 128.0 MiB") {
			t.Errorf("it failed with %s: %s", k.Reason, k.Message)
		}
		return nil
	})
	d.must(t, "marathon", "app", "remove", "/app")
	d.must(t, "marathon", "pod", "remove", "/pod")
	nodeIs(time.Minute, "nothing is left", func(c client.ColdMemory) bool { return c.Bytes == 0 && node.Tasks == 0 })
	eventually(t, time.Minute, "the tasks' groups are gone", func() error {
		if left := groupsOfTasks(dir); len(left) > 0 {
			return fmt.Errorf("%v are left", left)
		}
		return nil
	})
}
