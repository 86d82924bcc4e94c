package cli

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestEveryCommandTakesTheEndOfAnIDOrNamesTheFullOne(t *testing.T) {
	t.Parallel()
	w, ids := shop(t, 1)
	w.writeLog(ids[0], "stdout", "shop\n")
	for code, lines := range map[int][]string{
		cmdline.ExitOK: {
			"why web", "why nightly", "why " + cmdline.ShortTask(string(ids[0])), "export web", "rightsize web", "timeline web", "events --of web", "service log web",
			"job show nightly", "job run nightly --dry-run", "whatif --scale web=900",
		},
		cmdline.ExitNotFound: {"app remove web", "job remove nightly", "marathon app show web"},
	} {
		for _, args := range lines {
			if out, errs := w.run(code, "", strings.Fields(args)...); !strings.Contains(out+errs, "shop") {
				t.Errorf("%s: %s%s", args, out, errs)
			}
		}
	}
	like, _ := w.run(cmdline.ExitOK, "", "run", "--like", "web", "--dry-run", "--", "true")
	contains(t, like, "0.01 CPUs and 32 MiB")
	for _, command := range []string{"timeline", "events --of", "report", "backup list", "marathon deployment list", "marathon group history"} {
		w.run(cmdline.ExitNotFound, "", strings.Fields(command+" /wbe")...)
	}
	for _, id := range []string{"/blog/web", "/blog/n1"} {
		w.run(cmdline.ExitOK, `{"id":"`+id+`","cmd":"serve"}`, "marathon", "app", "add", "--no-wait")
	}
	_, errs := w.run(cmdline.ExitUsage, "", "why", "web")
	contains(t, errs, "/blog/web, /shop/web")
	out, _ := w.run(cmdline.ExitOK, "", "why", "n1")
	contains(t, out, "node n1")
}

func TestARemovedAppKeepsItsNameInTheTimeline(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.live()
	w.run(cmdline.ExitOK, clock, "marathon", "app", "add")
	w.run(cmdline.ExitOK, "", "app", "remove", "clock")
	out, _ := w.run(cmdline.ExitOK, "", "timeline", "clock")
	contains(t, out, "/clock")
	w.run(cmdline.ExitOK, "", "marathon", "deployment", "list", "clock")
}

func TestListsTellAnUnknownNameFromOneThatHasNothing(t *testing.T) {
	t.Parallel()
	w, _ := shop(t, 0)
	for name, code := range map[string]int{"shop": cmdline.ExitOK, "web": cmdline.ExitOK, "/wbe": cmdline.ExitNotFound} {
		w.run(code, "", "secret", "list", name)
		if out, errs := w.run(cmdline.ExitOK, "", "task", "list", "-q", name); out != "" || strings.Contains(errs, "is called") != (code != cmdline.ExitOK) {
			t.Errorf("task list %s: %q, %q", name, out, errs)
		}
	}
}
