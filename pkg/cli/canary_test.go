package cli

import (
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func carefulWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, false)
	w.attach()
	w.live()
	_, errs := w.run(cmdline.ExitOK, `{"id":"/web","cmd":"serve 1","cpus":0.1,"instances":2,"upgradeStrategy":{"canary":{},"rollback":{"stableSeconds":0}}}`, "marathon", "app", "add")
	contains(t, errs, "the app has no routes")
	return w
}

func TestACanaryThatWaitsForAPersonSaysSoAndIsPromotedOrRolledBack(t *testing.T) {
	t.Parallel()
	w := carefulWorld(t)
	out, _ := w.run(cmdline.ExitOK, "", "marathon", "app", "update", "/web", "cmd=serve 2", "--dry-run")
	contains(t, out, "first run 1 new instance of /web beside 2 old, until you promote")
	_, errs := w.run(cmdline.ExitOK, "", "marathon", "app", "update", "/web", "cmd=serve 2")
	contains(t, errs, "waits for you", "dcos marathon deployment promote /web", "dcos marathon deployment rollback /web")
	for command, want := range map[string]string{
		"why /web":                 "/web: 3 of 3 running\n  1 canary runs beside the old instances; the deployment waits for you",
		"status":                   "The canary of /web waits",
		"marathon deployment list": "canary waiting",
		"marathon deployment promote /web --dry-run":  "promote the canaries of /web",
		"marathon deployment rollback /web --dry-run": "return app /web to its last good version",
	} {
		out, _ = w.run(cmdline.ExitOK, "", strings.Fields(command)...)
		contains(t, out, want)
	}
	_, errs = w.run(cmdline.ExitTimeout, "", "marathon", "app", "update", "/web", "cmd=serve 2", "--wait", "--timeout", "1s")
	contains(t, errs, "waits for you")
	_, errs = w.run(cmdline.ExitOK, "", "marathon", "deployment", "promote", "web")
	contains(t, errs, "/web: 2 of 2 running")
	w.run(cmdline.ExitNotFound, "", "marathon", "deployment", "promote", "web")

	w.run(cmdline.ExitOK, "", "marathon", "app", "update", "/web", "cmd=serve 3")
	w.run(cmdline.ExitOK, "", "marathon", "deployment", "rollback", "/web")
	out, _ = w.run(cmdline.ExitOK, "", "why", "/web")
	contains(t, out, "was rolled back", "because admin cancelled it")
	out, _ = w.run(cmdline.ExitOK, "", "marathon", "app", "show", "/web")
	contains(t, out, `"serve 2"`)
	out, _ = w.run(cmdline.ExitOK, "", "events")
	contains(t, out, "promoted the canary of /web")
}

func TestACommandWhoseDeploymentIsTakenBackFails(t *testing.T) {
	t.Parallel()
	w := carefulWorld(t)
	_, errs := w.run(cmdline.ExitFailed, "", "marathon", "app", "update", "/web", "cpus=1000", `upgradeStrategy={"rollback":{"deadlineSeconds":1}}`)
	contains(t, errs, "Error: the new version of /web was rolled back", "Why: only 0 of 1 new instance ran after 1s: no node could take", "Try: dcos why /web")
	out, _ := w.run(cmdline.ExitOK, "", "status")
	contains(t, out, "The new version of /web was rolled back")
	out, _ = w.run(cmdline.ExitOK, "", "events")
	contains(t, out, "rolled back the new version of /web")
	w.run(cmdline.ExitOK, "", "marathon", "app", "update", "/web", "instances=3") // the return is not that of this command
}

func TestAProgramThatWaitsForADeploymentLearnsOfItsReturn(t *testing.T) {
	t.Parallel()
	w := carefulWorld(t)
	e, _, _ := w.env("")
	api, err := cmdline.Connect(e)
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	d, err := api.PatchApp(t.Context(), "/web", []byte(`{"cmd":"serve 2"}`), client.Write{})
	if err != nil {
		t.Fatal(err)
	}
	err = api.WaitDeployment(t.Context(), d.DeploymentID, func(now client.DeploymentInfo) {
		if now.Care.Trial.State == client.TrialWaiting {
			_, _ = api.CancelDeployment(t.Context(), now.ID, false) // a second call finds nothing
		}
	})
	if !errors.Is(err, client.ErrTakenBack) {
		t.Errorf("the wait ends with %v", err)
	}
}

func TestAWaitFailsIfSomebodyElseRollsItsDeploymentBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.live()
	w.run(cmdline.ExitOK, `{"id":"/web","cmd":"serve","cpus":0.1}`, "marathon", "app", "add")
	for _, c := range []struct {
		other, says string
		code        int
	}{
		{"marathon deployment rollback /web", "cancelled by admin", cmdline.ExitFailed},
		{"marathon app update /web cpus=0.2 --force", "1 of 1 running", cmdline.ExitOK},
	} {
		e, _, errs := w.env("", "marathon", "app", "update", "/web", "cpus=1000", "--wait")
		e.Err = &hook{errs, "/web: ", sync.OnceFunc(func() { w.words(cmdline.ExitOK, c.other) })}
		if code := Run(t.Context(), e); code != c.code {
			t.Errorf("after %q: exit code %d, want %d", c.other, code, c.code)
		}
		contains(t, errs.String(), c.says)
	}
	_, errs := w.run(cmdline.ExitNotFound, "", "why", "/")
	contains(t, errs, "Try: dcos status")
}
