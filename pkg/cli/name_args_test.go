package cli

import (
	"strings"
	"testing"
)

func TestEveryCommandTakesTheEndOfAnIDOrNamesTheFullOne(t *testing.T) {
	t.Parallel()
	w, ids := shop(t, 1)
	w.writeLog(ids[0], "stdout", "shop\n")
	for code, lines := range map[int][]string{
		exitOK: {
			"why web", "why nightly", "why " + shortTask(string(ids[0])), "export web", "rightsize web", "timeline web", "events --of web", "service log web",
			"job show nightly", "job run nightly --dry-run", "whatif --scale web=900",
		},
		exitNotFound: {"app remove web", "job remove nightly", "marathon app show web"},
	} {
		for _, args := range lines {
			if out, errs := w.run(code, "", strings.Fields(args)...); !strings.Contains(out+errs, "shop") {
				t.Errorf("%s: %s%s", args, out, errs)
			}
		}
	}
	like, _ := w.run(exitOK, "", "run", "--like", "web", "--dry-run", "--", "true")
	contains(t, like, "0.01 CPUs and 32 MiB")
	for _, command := range []string{"timeline", "events --of", "report", "backup list", "marathon deployment list", "marathon group history"} {
		w.run(exitNotFound, "", strings.Fields(command+" /wbe")...)
	}
	for _, id := range []string{"/blog/web", "/blog/n1"} {
		w.run(exitOK, `{"id":"`+id+`","cmd":"serve"}`, "marathon", "app", "add", "--no-wait")
	}
	_, errs := w.run(exitUsage, "", "why", "web")
	contains(t, errs, "/blog/web, /shop/web")
	out, _ := w.run(exitOK, "", "why", "n1")
	contains(t, out, "node n1")
}

func TestARemovedAppKeepsItsNameInTheTimeline(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.live()
	w.run(exitOK, clock, "marathon", "app", "add")
	w.run(exitOK, "", "app", "remove", "clock")
	out, _ := w.run(exitOK, "", "timeline", "clock")
	contains(t, out, "/clock")
	w.run(exitOK, "", "marathon", "deployment", "list", "clock")
}

func TestListsTellAnUnknownNameFromOneThatHasNothing(t *testing.T) {
	t.Parallel()
	w, _ := shop(t, 0)
	for name, code := range map[string]int{"shop": exitOK, "web": exitOK, "/wbe": exitNotFound} {
		w.run(code, "", "secret", "list", name)
		if out, errs := w.run(exitOK, "", "task", "list", "-q", name); out != "" || strings.Contains(errs, "is called") != (code != exitOK) {
			t.Errorf("task list %s: %q, %q", name, out, errs)
		}
	}
}
