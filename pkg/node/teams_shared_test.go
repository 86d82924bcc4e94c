package node

import (
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// An operator lets two teams meet in a secret, a job, a host, a virtual IP, a deployment and a full node.
func TestTeamLearnsNothingOfAnotherThroughWhatTheyShare(t *testing.T) {
	t.Parallel()
	c := newTwoTeams(t)
	const key = `"secrets":{"k":{"source":"/key"}},"env":{"zebra_key":{"secret":"k"}}`
	app := func(id, path, more string) string {
		return `{"kind":"app","definition":{"id":"` + id + `","cmd":"serve","cpus":1,"routes":[{"host":"shared.test","path":"` + path + `"}],` +
			`"container":{"type":"MESOS","portMappings":[{"containerPort":8080,"labels":{"VIP_0":"/shared:80"}}]},` + more + `}}`
	}
	c.Do(state.ChangeUserGroup{Name: "blog", Team: true, Grant: []dcos.Grant{{Path: "/secrets/key", Actions: []string{"read", "write"}}}})
	c.must("rival", `PUT /dcos/v1/secrets/key {"generate":true}`)
	c.must("admin", `PUT /dcos/v1/edges/external {"nodes":["n1"]}`)
	c.must("admin", `POST /dcos/v1/apply {"source":{"name":"all"},"documents":[`+
		app("/blog/web", "/b", `"instances":2`)+`,`+app("/zebra/a", "/z", key+`,"dependencies":["/blog/web"]`)+`]}`)
	c.must("rival", `POST /service/metronome/v1/jobs {"id":"blog.j","run":{"cmd":"work"}}`)
	c.must("admin", `POST /service/metronome/v1/jobs {"id":"zebra.j","dependencies":[{"id":"blog.j"}],"run":{"cmd":"work",`+key+`}}`)
	for k := range c.View().TasksOf("/zebra/a") {
		c.Status(k.ID, dcos.TaskFailed)
	}
	c.must("admin", `POST /v2/apps {"id":"/zebra/urgent","cmd":"serve","cpus":3.5,"priority":"high"}`)
	c.must("admin", `POST /dcos/v1/apply {"documents":[`+app("/zebra/a", "/z", key+`,"mem":50`)+`,`+app("/blog/web", "/b", `"mem":50`)+`]}`)
	c.look()
	for _, line := range []string{
		`GET /dcos/v1/jobs/blog.j`,
		`POST /service/metronome/v1/jobs {"id":"blog.k","dependencies":[{"id":"zebra.j"}],"run":{"cmd":"work"}}`,
		`PUT /dcos/v1/secrets/key?dryRun {"value":"new"}`,
		`PUT /dcos/v1/secrets/key {"base64":"AA=="}`,
		`PUT /dcos/v1/secrets/key {"value":"new"}`,
		`DELETE /dcos/v1/secrets/key`,
		`DELETE /secrets/v1/secret/default/key`,
		`DELETE /dcos/v1/secrets/key?force=true&dryRun`,
		`DELETE /service/metronome/v1/jobs/blog.j`,
		`DELETE /service/metronome/v1/jobs/blog.j?dryRun`,
		`PUT /v2/apps/blog/web {"mem":60}`,
		`PUT /v2/apps/blog/web?force=true&dryRun {"mem":60}`,
		`POST /dcos/v1/apply?dryRun {"documents":[` + app("/blog/new", "/z", `"mem":50`) + `]}`,
		`POST /dcos/v1/apply?dryRun {"source":{"name":"all"},"prune":true,"documents":[` + app("/blog/new", "/n", `"mem":50`) + `]}`,
		`POST /dcos/v1/groups/rollback/blog {}`,
		`DELETE /v2/apps/blog/web?dryRun`,
		`DELETE /v2/groups/blog?force=true`,
	} {
		c.learnsNothing(line)
	}
	if status, body := c.ask("rival", "DELETE /dcos/v1/secrets/key"); status != http.StatusConflict || !strings.Contains(body, "another team") {
		t.Errorf("removing a secret that another team uses: %d %s", status, body)
	}
	if _, body := c.ask("reader", "GET /dcos/v1/secrets/key"); !strings.Contains(body, "/zebra/a") || !strings.Contains(body, "zebra_key") {
		t.Errorf("for one who may read all apps: %s", body)
	}
}
