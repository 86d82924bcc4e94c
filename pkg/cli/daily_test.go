package cli

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestRollbackLeavesNoPackageAtOddsWithItsOptions(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	node := apitest.Node("n1")
	node.Total.Ports = resource.Ranges{{First: 1025, Last: 32000}}
	w.cluster.Do(state.PutNode{Node: node})
	for _, message := range []string{"one", "two"} {
		w.run(cmdline.ExitOK, "{id: /a/hello, package: hello-world, options: {hello: {message: "+message+"}}}", "apply", "-", "--no-wait")
		w.cluster.Settle()
	}
	_, errs := w.run(cmdline.ExitConflict, "", "rollback", "hello", "--no-wait")
	contains(t, errs, "dcos package update hello-world --app-id /a/hello")
}

func TestExecTakesFlagsAfterTheName(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	w.live()
	w.run(cmdline.ExitOK, idleApp("web"), "apply", "-")
	_, errs := w.run(cmdline.ExitNotFound, "", "exec", "web", "-c", "proxy", "--", "ls", "-l")
	contains(t, errs, "/web has no running task (proxy)")
	w.run(cmdline.ExitNotFound, "", "exec", "web", "ls", "--all")
	w.run(cmdline.ExitUsage, "", "exec", "web", "--nothing", "ls")
	out, _ := w.run(cmdline.ExitOK, "", "exec", "web", "--help")
	contains(t, out, "Usage:")
}
