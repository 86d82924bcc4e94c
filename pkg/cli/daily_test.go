package cli

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAppListShowsTheSizesOfAServicesPods(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"/", "/db"} {
		rows := []client.Service{
			{ID: "/db", Kind: kindService, Instances: 2, Running: 2},
			{ID: "/db/a-0", Service: "/db", Instances: 1, Need: client.Resources{CPUs: 0.5, Mem: 256}},
			{ID: "/db/b-0", Service: "/db", Instances: 1, Need: client.Resources{CPUs: 2, Mem: 256}},
		}
		var out strings.Builder
		err := printServices(&Env{Out: &out}, false, namedBy(name, rows, nil))
		if got := strings.Join(strings.Fields(out.String()), " "); err != nil || !strings.HasSuffix(got, "2/2 0.5-2 256 -") {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestRollbackLeavesNoPackageAtOddsWithItsOptions(t *testing.T) {
	t.Parallel()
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
	t.Parallel()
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
