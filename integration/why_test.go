package integration

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestWhySaysEachThingOnceAndLogsReachAPipeUnchanged(t *testing.T) {
	parallel(t)
	d := startDev(t)
	const written = "a\x1b[31mb\r\n\xff\x00c\n\nno end"
	for _, app := range []map[string]any{
		{"id": "/crash", "cmd": `printf 'Exception: no /etc/x.conf\n\tat a.b(C.java:1)\n' >&2; exit 3`},
		{"id": "/giant", "cmd": "sleep 1000", "mem": 900_000_000},
		{"id": "/secure", "cmd": "sleep 1000", "requirePorts": true, "portDefinitions": []any{map[string]any{"port": 443}}},
		{"id": "/bytes", "cmd": `printf 'a\033[31mb\r\n\377\000c\n\nno end'; exec sleep 1000 # ` + strings.Repeat("long ", 300)},
	} {
		app["cpus"] = 0.1
		d.define(t, app)
	}
	for app, facts := range map[string][]string{
		"/crash":  {"is crashing", "exited with code 3", "ends with:\n  Exception: no /etc/x.conf\n"},
		"/giant":  {"0 of 1", "cannot run it", "needs 900000000 MiB", "ask for"},
		"/secure": {"does not offer host port 443", "setting `resources`"},
	} {
		eventually(t, time.Minute, "why "+app+" tells each fact once", func() error {
			out := d.must(t, "why", app)
			for _, fact := range facts {
				if n := strings.Count(out, fact); n != 1 {
					return fmt.Errorf("%q is there %d times:\n%s", fact, n, out)
				}
			}
			return nil
		})
	}
	d.runningTasks(t, "/bytes", 1)
	eventually(t, time.Minute, "the log is as written", func() error {
		if out := d.must(t, "task", "log", "/bytes"); out != written {
			return fmt.Errorf("it is %q, want %q", out, written)
		}
		return nil
	})
	for line := range strings.Lines(d.must(t, "marathon", "app", "list")) {
		if len(line) > 200 {
			t.Errorf("a line of the list of apps has %d bytes: %s", len(line), line)
		}
	}
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
}
