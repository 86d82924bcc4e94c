package integration

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/integration/images"
	"github.com/dcos-go/dcos/pkg/client"
)

func TestApplicationRunBehavesLikeALocalProgram(t *testing.T) {
	parallel(t)
	registry := images.Serve(t, "127.0.0.1:0", "busybox:1")
	// The logs are small, so that the output below is far more than they hold.
	l := startLesson(t, readRunbook(t, "jobs.md#run-a-command-once"), "--image-mirrors", registry.URL(), "--task-log-bytes", "262144")
	l.do(t, "^hello$", "^exit code 3$")
	l.do(t, "^Good morning from a copy$")
	l.do(t, "^APPLES$")
	l.do(t, `^\[1\] part 1$`, `^\[4\] part 4$`)
	l.do(t, "^done$", "succeeded +0")

	for _, image := range [][]string{nil, {"--image", "busybox:1"}} {
		run := func(input string, args ...string) (stdout, stderr string, code int) {
			return l.run(t, input, append(append([]string{"run"}, image...), args...)...)
		}
		if out, errs, code := run("", "sh", "-c", "printf out; printf err >&2; exit 7"); out != "out" || errs != "err" && !strings.HasSuffix(errs, "\nerr") || code != 7 {
			t.Errorf("%v: output %q, errors %q, exit code %d", image, out, errs, code)
		}
		if _, errs, code := run("", "no-such-program"); code != 127 || !strings.Contains(errs, "no-such-program") {
			t.Errorf("%v: a missing program: exit code %d, %s", image, code, errs)
		}
		data := strings.Repeat("all\x00\xff\r\nbytes\x04", 300_000)
		if out, errs, code := run(data, "-i", "cat", "/dev/stdin"); code != 0 || out != data {
			t.Errorf("%v: cat: exit code %d, %d of %d bytes, %s", image, code, len(out), len(data), errs)
		}
	}
	if out, errs, code := l.run(t, "", "run", "head", "-c", "5000000", "/dev/zero"); code != 0 || len(out) != 5_000_000 {
		t.Errorf("output that comes at once: exit code %d, %d bytes, %s", code, len(out), errs)
	}
	if _, _, code := l.run(t, "", "run", "sh", "-c", "kill -9 $$"); code != 128+9 {
		t.Errorf("killed by signal 9: exit code %d", code)
	}
	interruptedRunsEnd(t, l.dev)
	runAtATerminal(t, l.dev)
	if active, err := l.api.Runs(t.Context(), client.Query{Filter: "endedAt="}); err != nil || active.Total > 0 {
		t.Errorf("runs are left: %+v, %v", active.Items, err)
	}
	l.end(t)
}

func interruptedRunsEnd(t *testing.T, d *dev) {
	t.Helper()
	for says, args := range map[string][]string{"began": {"run", "sh", "-c", "echo began; sleep 1000"}, "Waiting: .*(?i:cpus)": {"run", "--cpus", "9999", "true"}} {
		p := start(t, "", d.env, d.binary, args...)
		p.says(t, time.Minute, says)
		if err := p.stop(syscall.SIGINT); p.cmd.ProcessState == nil || p.cmd.ProcessState.ExitCode() != 130 {
			t.Errorf("%v after Ctrl-C: %v", args, err)
		}
	}
	p := start(t, "", d.env, "bash", "-o", "pipefail", "-c", `"$0" run yes | head -1; echo "code $?"`, d.binary)
	p.says(t, time.Minute, `(?m)^y\ncode 141\n`)
}

// runAtATerminal types to a shell, and ends a program that is its image's first process.
func runAtATerminal(t *testing.T, d *dev) {
	t.Helper()
	for _, c := range []struct {
		command, keys, shows string
		code                 int
	}{
		{"echo ready; exec sh", "stty size; exit 5\n", "33 101\r\n", 5},
		// Linux sends the signal before it echoes ^C, so the terminal may close first.
		{"echo ready; exec sleep 1000", "\x03", "killed by signal 2", 130},
	} {
		keyboard, terminal := openTerminal(t)
		cmd, screen := exec.CommandContext(t.Context(), d.binary, "run", "--image", "busybox:1", "sh", "-c", c.command), &lockedBuffer{}
		cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = append(d.env[:len(d.env):len(d.env)], "TERM=xterm"), terminal, terminal, terminal
		if err := errors.Join(cmd.Start(), terminal.Close()); err != nil {
			t.Fatal(err)
		}
		closed := make(chan struct{})
		go func() { // until the command has exited
			defer close(closed)
			_, _ = io.Copy(screen, keyboard) // it ends with an error
		}()
		eventually(t, time.Minute, "the program is ready", func() error { return matchesAll(screen.String(), "ready") })
		if _, err := keyboard.WriteString(c.keys); err != nil {
			t.Fatal(err)
		}
		select {
		case <-closed:
		case <-time.After(patient(time.Minute)):
			t.Fatalf("%s goes on: %q", c.command, screen)
		}
		if err := cmd.Wait(); cmd.ProcessState.ExitCode() != c.code || !strings.Contains(screen.String(), c.shows) {
			t.Errorf("%s: %v, want exit code %d: %q", c.command, err, c.code, screen)
		}
	}
}

// openTerminal returns both sides of a terminal of 33 rows and 101 columns.
func openTerminal(t *testing.T) (keyboard, terminal *os.File) {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { keyboard.Close() })
	fd := int(keyboard.Fd())
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err = errors.Join(err, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0), unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 33, Col: 101})); err == nil {
		terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return keyboard, terminal
}

func TestQueueManualRunsMembersTogetherAndSuspends(t *testing.T) {
	parallel(t)
	l := startLesson(t, readRunbook(t, "jobs.md#run-on-several-machines"))
	l.do(t, `^\[1\] member 0 of 3$`, `^\[3\] member 2 of 3$`)
	l.do(t, "is suspended$", "is (waiting|running)$", "Killing 1")
	l.end(t)
}

func TestApplicationJobsRunRetryFollowAndQueue(t *testing.T) {
	parallel(t)
	l := startLesson(t, readRunbook(t, "jobs.md#define-a-job"))
	l.do(t, "it runs next at", "^report of shop.report$", `shop\.report +scheduled +succeeded`)
	l.do(t, `0 6,18 \* \* \* +false .* Europe/Berlin`)
	l.do(t, "^attempt 3$", "^exit code 4$", "failed +4 +3 attempts failed", "ends with:")
	l.do(t, "Added job shop.mail")
	l.look(t, "^mailed$")
	l.do(t, `^\[20\] frame 20$`, "^frame 7$")
	l.do(t, `large +\d{14}`, "(?i)cpus", "Killing 1")
	l.exportLogin(t)
	l.do(t, `"successCount":2`)
	l.do(t, "Removed job shop.report")
	l.end(t)
}
