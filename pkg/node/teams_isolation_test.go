package node

import (
	"strings"
	"testing"
)

func (c *twoTeams) refuses(user, line, words string) {
	c.t.Helper()
	if status, body := c.ask(user, line); status/100 != 4 || !strings.Contains(body, words) {
		c.t.Errorf("%s: %s: got %d %.300s, want a refusal with %q", user, line, status, body, words)
	}
}

func usesSecret(id string) string {
	return `"secrets":{"k":{"source":"` + id + `"}},"env":{"K":{"secret":"k"}}`
}

func TestTeamCannotGoBackToWhatWasWithdrawn(t *testing.T) {
	t.Parallel()
	for given, grant := range map[string]string{`"priority":"critical"`: "/priorities/critical", usesSecret("/key"): "/secrets/key", `"user":"root"`: "/walls/root"} {
		c := newTwoTeams(t)
		const put = `PUT /v2/apps/zebra/a?force=true&partialUpdate=false {"cmd":"serve",`
		c.must("admin", `PUT /dcos/v1/secrets/key {"generate":true}`)
		c.must("admin", put+`"cpus":0.1,`+given+`}`)
		c.must("admin", put+`"cpus":1000}`)
		cancel := c.fillIn(`DELETE /v2/deployments/DEPLOYMENT`)
		for _, line := range []string{cancel + "?dryRun", cancel, put + `"cpus":999,"upgradeStrategy":{"rollback":{}}}`} {
			c.refuses("owner", line, grant)
		}
		c.must("admin", cancel)
		c.must("owner", put+`"cpus":0.2,"upgradeStrategy":{"rollback":{}}}`) // it can only return to what runs
	}
}

func TestTeamCannotTellWhichSecretsOthersHave(t *testing.T) {
	t.Parallel()
	c := newTwoTeams(t)
	c.must("rival", `POST /v2/apps {"id":"/blog/db","cmd":"serve","cpus":0.1,`+zebraDisk+`}`)
	const apply = `POST /dcos/v1/apply?dryRun {"documents":[{"kind":`
	for _, id := range []string{"/zebra/key", "/zebra-key"} {
		c.must("admin", `PUT /dcos/v1/secrets`+id+` {"generate":true}`)
		options := `"options":{"service":{"password":{"secret":"` + id + `"}}}`
		for _, line := range []string{
			apply + `"secret","definition":{"id":"` + id + `"}}]}`,
			apply + `"secret","definition":{"id":"` + id + `","generate":true}}]}`,
			apply + `"app","definition":{"id":"/blog/a","cmd":"serve",` + usesSecret(id) + `}}]}`,
			apply + `"package","definition":{"id":"/blog/c","package":"cassandra",` + options + `}}]}`,
			`POST /package/install {"packageName":"cassandra","appId":"/blog/c",` + options + `}`,
			`POST /v2/apps {"id":"/blog/a","cmd":"serve",` + usesSecret(id) + `}`,
			`POST /dcos/v1/runs {"group":"/blog","run":{"cmd":"work",` + usesSecret(id) + `}}`,
			`POST /service/metronome/v1/jobs {"id":"blog.j","run":{"cmd":"work",` + usesSecret(id) + `}}`,
			`PUT /dcos/v1/backups/blog/db {"target":{"url":"s3://bucket","secret":"` + id + `"}}`,
		} {
			c.learnsNothing(line)
			c.refuses("rival", line, id)
		}
	}
}

func TestTeamNeedsAGrantForThePasswordOfASuperuser(t *testing.T) {
	t.Parallel()
	c := newTwoTeams(t)
	const options = `"options":{"users":["app"],"nodes":{"count":1,"cpus":0.5,"mem":384,"disk":1024}}`
	app := func(id, secret string) string {
		return `{"id":"/zebra/` + id + `","cmd":"serve","cpus":0.1,` + usesSecret("/zebra/"+secret) + `}`
	}
	c.must("owner", `POST /package/install {"packageName":"postgres","appId":"/zebra/db",`+options+`}`)
	c.must("owner", `POST /v2/apps `+app("client", "db.app"))
	c.must("owner", `POST /v2/apps `+app("early", "late.postgres"))
	for _, line := range []string{
		`POST /v2/apps ` + app("a", "db.postgres"),
		`POST /dcos/v1/runs {"group":"/zebra","run":{"cmd":"work",` + usesSecret("/zebra/db.postgres") + `}}`,
		`POST /package/install {"packageName":"postgres","appId":"/zebra/late",` + options + `}`,
		`POST /dcos/v1/apply {"documents":[{"kind":"package","definition":{"id":"/zebra/new","package":"postgres",` + options + `}},{"kind":"app","definition":` + app("a", "new.postgres") + `}]}`,
	} {
		c.refuses("owner", line, "/walls/superusers/zebra/")
		c.refuses("owner", strings.Replace(line, " {", "?dryRun {", 1), "/walls/superusers/zebra/")
	}
	c.must("admin", `POST /v2/apps `+app("given", "db.postgres"))
	c.must("owner", `PUT /v2/apps/zebra/given {"mem":40}`)
	c.must("admin", `PATCH /dcos/v1/teams/zebra {"grant":[{"path":"/walls/superusers/zebra/db","actions":["write"]}]}`)
	c.must("owner", `POST /v2/apps `+app("a", "db.postgres"))
}

func TestTeamHasTheVirtualIPsThatBeginWithItsName(t *testing.T) {
	t.Parallel()
	c := newTwoTeams(t)
	c.must("admin", `POST /dcos/v1/teams {"name":"blogs"}`)
	put := func(id, name string) string {
		return `PUT /v2/apps` + id + ` {"cmd":"serve","instances":0,"portDefinitions":[{"labels":{"VIP_0":"` + name + `:80"}}]}`
	}
	for _, name := range []string{"/zebra/db", "ZebraDB", "/blogs/db"} {
		c.refuses("rival", put("/blog/search", name), "/walls/names")
	}
	c.refuses("rival", put("/blog/sdb", "/blog/sdb"), "/blog.sdb:80")
	for _, name := range []string{"/blog/db", "/free", "/blog.sdb"} {
		c.must("rival", put("/blog/search", name))
	}
	c.must("owner", put("/zebra/db", "/zebra/db"))
}

func TestTeamCannotAskForAllVolumes(t *testing.T) {
	t.Parallel()
	newTwoTeams(t).refuses("owner", `POST /v2/apps {"id":"/zebra/db","cmd":"serve","instances":200000,`+zebraDisk+`}`, "volumes, and its share is")
}

func TestTeamIsChargedWithItsMembersRequests(t *testing.T) {
	t.Parallel()
	v := newTwoTeams(t).View()
	for user, want := range map[string]string{"owner": "zebra", "rival": "blog", "admin": ""} {
		if got := v.FirstTeamOf(user); got != want {
			t.Errorf("%s counts for %q, want %q", user, got, want)
		}
	}
}
