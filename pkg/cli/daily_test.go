package cli

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestRollbackLeavesNoPackageAtOddsWithItsOptions(t *testing.T) {
	w := applyWorld(t)
	node := apitest.Node("n1")
	node.Total.Ports = resource.Ranges{{First: 1025, Last: 32000}}
	w.cluster.Do(state.PutNode{Node: node})
	for _, message := range []string{"one", "two"} {
		w.run(exitOK, "{id: /a/hello, package: hello-world, options: {hello: {message: "+message+"}}}", "apply", "-", "--no-wait")
		w.cluster.Settle()
	}
	_, errs := w.run(exitConflict, "", "rollback", "hello", "--no-wait")
	contains(t, errs, "dcos package update hello-world --app-id /a/hello")
}

func TestExecTakesFlagsAfterTheName(t *testing.T) {
	w := applyWorld(t)
	w.live()
	w.run(exitOK, idleApp("web"), "apply", "-")
	_, errs := w.run(exitNotFound, "", "exec", "web", "-c", "proxy", "--", "ls", "-l")
	contains(t, errs, "/web has no running task (proxy)")
	w.run(exitNotFound, "", "exec", "web", "ls", "--all")
	w.run(exitUsage, "", "exec", "web", "--nothing", "ls")
	out, _ := w.run(exitOK, "", "exec", "web", "--help")
	contains(t, out, "Usage:")
}
