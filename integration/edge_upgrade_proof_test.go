//go:build proof

package integration

import (
	"context"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

func TestEdgeLoginsComeToAReleasedClusterAndNeverOpenAnApp(t *testing.T) {
	parallel(t)
	old := binaryOf(t, "level4", level4)
	built, err := builtBinary()
	must(t, err)
	c := newClusterOn(t, 1, 1, func(_ context.Context, h *hosts.Host) error { return h.Copy(old, installer) })
	edge := c.agents[0]
	const app = `cmd: 'exec "$DCOS_BINARY" hello-world', cpus: 0.1, mem: 64`
	p := newProject(t, "shop",
		"label.yaml", `{id: /label, `+app+`, labels: {HAPROXY_GROUP: external, HAPROXY_0_VHOST: label.test, HAPROXY_0_AUTH: "ann:{SHA}/vNB+F2HQ559kaLUZbmHHvZrXpg="}}`,
		"open.yaml", `{id: /field, `+app+`, routes: [{host: field.test, redirect: false}]}`,
		"closed.yaml", `{id: /field, `+app+`, routes: [{host: field.test, redirect: false, login: {basic: /passwords}}]}`)
	answers := func(host, login, want string) {
		t.Helper()
		eventually(t, time.Minute, host+" answers "+want, func() error {
			out, _, _ := c.masters[0].Run(t.Context(), "curl", "-sS", "-m", "5", "-u", login, "-H", "Host: "+host, "http://"+edge.IP())
			return matchesAll(out, want)
		})
	}
	c.in(t, p, old+" edge set external --nodes "+edge.IP()+"; "+old+" apply label.yaml; "+old+" apply open.yaml")
	task := c.running(t, time.Minute, "/label", 1)[0].ID
	answers("field.test", "a:b", "of app /field")

	c.upgrade(t, c.masters[0], built)
	c.in(t, p, "echo ann:s3cret | dcos secret set /passwords; dcos apply label.yaml; ! dcos apply closed.yaml", "Nothing to change", "upgrade finish")
	c.in(t, p, "dcos upgrade finish; dcos apply closed.yaml")
	c.says(t, "route list --json", "runs an earlier dcos") // known once the agent has found the new master
	c.in(t, p, "dcos route list", "runs an earlier dcos", "deploy the definition again")
	answers("field.test", "ann:s3cret", "^403 ")

	replace(t, edge, built)
	answers("field.test", "ann:s3cret", "of app /field")
	answers("field.test", "ann:guess", "^401 ")
	answers("label.test", "ann:s3cret", "^404 ")
	c.in(t, p, "dcos apply label.yaml; dcos apply open.yaml", "behind that login", `"login": false`)
	c.in(t, p, "dcos marathon app show /field", `"basic": "/passwords"`)
	answers("label.test", "ann:s3cret", task)
	answers("label.test", "ann:guess", "^401 ")
}
