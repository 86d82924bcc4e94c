package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// scaledWorld is a world in which the test plays the leader's scaler.
type scaledWorld struct {
	*world
	id dcos.AppID
}

func newScaledWorld(t *testing.T, id dcos.AppID) scaledWorld {
	t.Helper()
	w := newWorld(t, false)
	w.attach()
	w.live()
	return scaledWorld{w, id}
}

func (w scaledWorld) app() *dcos.App {
	row, _ := w.cluster.View().App(w.id)
	return row.App
}

func (w scaledWorld) scaleTo(n uint32) {
	a := w.app()
	w.cluster.Do(state.ScaleApp{App: a.ID, Version: a.Version, From: a.Instances, To: n, Cause: dcos.ScaleCPU, Why: "it was busy"})
}

// leaves runs a command, and checks the instances that the app wants afterwards.
func (w scaledWorld) leaves(want string, in string, args ...string) string {
	w.t.Helper()
	out, errs := w.run(cmdline.ExitOK, in, args...)
	got := fmt.Sprint(w.app().Instances)
	if a := w.app(); a.Asleep() {
		got = "asleep"
	} else if a.Autoscale != nil && a.Autoscale.Suspended {
		got = "suspended"
	}
	if got != want {
		w.t.Fatalf("after dcos %s: %s, want %s\n%s%s", strings.Join(args, " "), got, want, out, errs)
	}
	return out + errs
}

func (w scaledWorld) file(doc string) string {
	path := filepath.Join(w.t.TempDir(), "app.json")
	if err := os.WriteFile(path, []byte(doc), 0o600); err != nil {
		w.t.Fatal(err)
	}
	return path
}

func TestEfficiencyNoWriteFightsTheScaler(t *testing.T) {
	t.Parallel()
	w := newScaledWorld(t, "/shop/web")
	const doc = `{"id":"/shop/web","cmd":"serve 1","cpus":0.1,"instances":3,"autoscale": {"min": 2, "max": 50, "requests": 100}}`
	contains(t, w.leaves("3", "", "apply", w.file(doc)), "counts nothing until the app has routes")
	saved, _ := w.run(cmdline.ExitOK, "", "marathon", "app", "show", "/shop/web")
	first := w.app().Version
	w.scaleTo(7)
	w.leaves("7", "", "diff", w.file(doc))
	w.leaves("7", "", "apply", w.file(doc))
	w.leaves("7", "", "apply", w.file(saved))
	w.leaves("7", doc, "marathon", "app", "update", "/shop/web")
	exported, _ := w.run(cmdline.ExitOK, "", "export")
	if contains(t, exported, "autoscale"); strings.Contains(exported, "instances") || w.app().Version != first {
		t.Errorf("a new version, or a number of instances in the export:\n%s", exported)
	}
	w.leaves("7", exported, "apply", "-")
	w.leaves("7", "", "apply", w.file(strings.Replace(doc, "serve 1", "serve 2", 1)))
	w.leaves("7", "", "marathon", "app", "update", "/shop/web", "cmd=serve 3", "instances=4")
	w.leaves("7", "", "marathon", "app", "restart", "/shop/web")
	w.scaleTo(9)
	w.leaves("9", "", "rollback", "/shop/web", "--to", first.String())
	w.leaves("5", "", "autoscale", "set", "/shop/web", "--max", "5")
}

func TestAScaledAppIsScaledAndSuspendedByHand(t *testing.T) {
	t.Parallel()
	w := newScaledWorld(t, "/shop/web")
	const doc = `{"id":"/shop/web","cmd":"serve","cpus":0.1,"autoscale":{"min":2,"max":10,"cpu":70}}`
	w.leaves("2", doc, "marathon", "app", "add")
	w.leaves("6", "", "scale", "/shop/web", "6")
	_, errs := w.run(cmdline.ExitFailed, "", "scale", "/shop/web", "11")
	contains(t, errs, "autoscale keeps 2 to 10", "dcos autoscale set /shop/web")
	contains(t, w.leaves("10", "", "scale", "/shop", "--by", "2"), "gets 10 instances, not 12")
	w.leaves("suspended", "", "scale", "/shop", "--by", "0")
	w.leaves("10", "", "rollback", "/shop")
	w.leaves("suspended", "", "marathon", "app", "stop", "/shop/web")
	contains(t, w.leaves("suspended", "", "apply", w.file(doc)), "is suspended, and stays so")
	contains(t, w.leaves("suspended", "", "why", "/shop/web"), "dcos scale /shop/web 2")
	contains(t, w.leaves("suspended", "", "autoscale", "set", "/shop/web", "--max", "8"), "stays suspended")
	w.leaves("2", "", "marathon", "app", "start", "/shop/web")
}

func TestASleepingAppDiffersFromAStoppedOne(t *testing.T) {
	t.Parallel()
	w := newScaledWorld(t, "/web")
	const doc = `{"id":"/web","cmd":"serve","cpus":0.1,"routes":[{"host":"web.test"}],"autoscale":{"min":0,"max":10,"requests":5}}`
	w.leaves("1", doc, "marathon", "app", "add")
	w.scaleTo(0)
	w.leaves("asleep", "", "apply", w.file(doc))
	shown := w.leaves("asleep", "", "marathon", "app", "show", "/web")
	w.leaves("asleep", shown, "marathon", "app", "update", "/web")
	w.leaves("asleep", "", "marathon", "app", "update", "/web", "instances=0", "cmd=serve")
	contains(t, w.leaves("asleep", "", "app", "list"), "asleep")
	contains(t, w.leaves("asleep", "", "why", "/web"), "sleeps until a request comes", "scaled from 1 to 0", "because it was busy")
	w.leaves("1", "", "marathon", "app", "update", "/web", "cmd=serve 2") // a new version is tried at once
	w.scaleTo(0)
	w.leaves("suspended", "", "marathon", "app", "stop", "/web")
	w.leaves("1", "", "scale", "/web", "1")
	w.scaleTo(0)
	w.leaves("1", "", "autoscale", "off", "/web")
}

func TestAPodIsScaledLikeAnApp(t *testing.T) {
	t.Parallel()
	w := newScaledWorld(t, "/pod")
	w.leaves("1", `{"id":"/pod","containers":[{"name":"a","exec":{"command":{"shell":"serve"}},"resources":{"cpus":0.1,"mem":8}}]}`, "marathon", "pod", "add")
	w.run(cmdline.ExitNotFound, "", "autoscale", "show", "/pod")
	contains(t, w.leaves("1", "", "autoscale", "set", "pod", "--min", "2", "--max", "6", "--cpu", "60", "--dry-run"), "between 2 and 6 instances, beginning with 2")
	w.leaves("2", "", "autoscale", "set", "pod", "--min", "2", "--max", "6", "--cpu", "60", "--calm", "90s")
	w.leaves("4", "", "scale", "/pod", "4", "--force")
	w.leaves("suspended", "", "scale", "/pod", "0")
	w.leaves("3", "", "scale", "/pod", "3")
	w.scaleTo(5)
	contains(t, w.leaves("5", "", "autoscale", "show", "/pod"), "2 to 6 instances; 60% of cpus; down after 90 s", "it was busy")
	var all []client.AutoscaleStatus
	if err := json.Unmarshal([]byte(w.leaves("5", "", "autoscale", "list", "--json")), &all); err != nil || len(all) != 1 || all[0].Rule.CPU != 60 {
		t.Errorf("the list: %+v, %v", all, err)
	}
	_, errs := w.run(cmdline.ExitFailed, "", "autoscale", "set", "/pod", "--min", "7")
	contains(t, errs, "expected at most max, which is 6")
	w.run(cmdline.ExitUsage, "", "autoscale", "set", "/pod")
	w.run(cmdline.ExitUsage, "", "autoscale", "set", "/pod", "--metric-name", "jobs")
	w.leaves("5", "", "autoscale", "off", "/pod")
	w.leaves("5", "", "rollback", "/pod")
	if w.app().Autoscale == nil {
		t.Error("the rollback has not brought the rule back")
	}
}

func TestAChangeOfTheRuleLeavesTheAppUnlocked(t *testing.T) {
	t.Parallel()
	w := newScaledWorld(t, "/web")
	w.leaves("1", `{"id":"/web","cmd":"serve","cpus":0.01,"mem":8}`, "marathon", "app", "add")
	for _, line := range []string{"autoscale set /web --min 20 --max 30 --cpu 60", "autoscale off /web"} {
		w.leaves("20", "", strings.Fields(line)...)
		for d := range w.cluster.View().Deployments() {
			t.Errorf("dcos %s has returned before deployment %s ended", line, d.ID)
		}
	}
	// The rule is stored, so the command succeeds even if there is no room for its minimum.
	contains(t, w.leaves("2000", "", "autoscale", "set", "/web", "--min", "2000", "--max", "2000", "--cpu", "60"), "dcos why /web")
}
