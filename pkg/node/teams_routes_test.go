package node

import (
	"bufio"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/mesos/agentpb"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
)

// aboutNoTeam are the routes that members reach, and that show no team's work to any of them.
var aboutNoTeam = strings.Fields(`
	/acs/api/v1/auth/logout /capabilities /metadata /dcos-metadata/ui-config.json /pkgpanda/active.buildinfo.full.json
	/dcos/v1/certificate-root /dcos/v1/version /dcos/v1/schemas/{kind} /dcos/v1/meta/enums /dcos/v1/meta/openapi.json /dcos/v1/meta/routes
	/dcos/v1/frameworks /dcos/v1/frameworks/{id} /dcos/v1/frameworks/{id}/tasks /dcos/v1/frameworks/{id}/why
	/registry/v2 /ping /v2/info /v2/leader /v2/plugins /secrets/v1/store /secrets/v1/store/default
	/service/metronome/info /service/metronome/leader /service/metronome/ping /service/metronome/{unknown...}
	/system/health/v1/diagnostics /system/health/v1/diagnostics/{rest...} /system/health/v1/report/diagnostics/{rest...}`)

// fromAgents are reads that only an agent can answer: see TestTeamMembersUseTheirOwnTasksAndNoOthers.
var fromAgents = []string{"GET /system/v1/agent/{node}/usage"}

// ownReads are for the routes that look's guesses miss. Each has a text that zebra gets, and the rival must not.
var ownReads = map[string]string{
	"/dcos/v1/can?user=owner&path=/apps/zebra&actions=read": `"allowed":true`,
	"/dcos/v1/routes/why?url=http://shop.test/":             "/zebra/a",
	"/dcos/v1/runs/RUN_ID/watch":                            "",
	"/dcos/v1/client-files/client.properties/zebra/zk":      "",
	"/dcos/v1/logs?app=/zebra/a":                            "",
	"/registry/v2/zebra/a/tags/list":                        `"1"`,
	"/dcos/v1/restores":                                     "/zebra/restored",
	"/system/v1/logs/v2/task/TASK":                          "",
	"/secrets/v1/secret/default/zebra?list=true":            `"key"`,
	"/service/metronome/v1/metrics":                         `jobs.gauge":{"value":2}`,
}

// readOwn makes ownReads, and returns the routes that have answered the owner.
func (c *twoTeams) readOwn() (shown []string) {
	reads := maps.Clone(ownReads)
	reads["/dcos/v1/builds"], reads["/dcos/v1/builds/"+c.beginBuild()] = "zebra/a", "zebra/a"
	for path, text := range reads {
		line := "GET " + c.fillIn(path)
		c.learnsNothing(line)
		gets := func(user string) bool {
			status, body := c.ask(user, line)
			return status < http.StatusBadRequest && strings.Contains(body, text)
		}
		if gets("rival") {
			c.t.Errorf("%s answers another team", line)
		}
		if gets("owner") {
			shown = append(shown, strings.TrimPrefix(c.routeOf(line), "GET "))
		}
	}
	return shown
}

// beginBuild returns the id of a build of zebra's, which ends while it waits for its builder.
func (c *twoTeams) beginBuild() string {
	server := httptest.NewServer(c.h)
	defer server.Close()
	r, _ := http.NewRequestWithContext(c.t.Context(), http.MethodPost, server.URL+"/dcos/v1/builds", strings.NewReader(`{"image":"zebra/a","dockerfile":"FROM scratch"}`))
	r.Header.Set("Authorization", "owner")
	res, err := server.Client().Do(r)
	if err != nil {
		c.t.Fatal(err)
	}
	defer res.Body.Close()
	for lines := bufio.NewScanner(res.Body); lines.Scan(); {
		var id string
		if _, err := fmt.Sscanf(lines.Text(), `data: {"id":%q`, &id); err == nil {
			return id
		}
	}
	c.t.Fatalf("no build has begun: %s", res.Status)
	return ""
}

// callsForAll are the calls of Mesos that need only a login.
var callsForAll = []string{"GET_HEALTH", "GET_VERSION", "GET_LOGGING_LEVEL", "GET_MASTER"}

// openToMembers reports whether the server leaves it to the handler what a member gets.
func openToMembers(r api.Route) bool { return r.Access != api.Permitted || r.Below }

func (c *twoTeams) routeOf(line string) string {
	words := strings.Fields(line)
	_, route := c.mux.Handler(httptest.NewRequest(words[0], words[1], http.NoBody))
	return route
}

// aliases returns the other paths at which a request is answered.
func (c *twoTeams) aliases(method, path string) (out []string) {
	for _, prefix := range c.mounts {
		if strings.HasPrefix(c.routeOf(method+" "+prefix+path), method+" "+prefix) {
			out = append(out, prefix+path)
		}
	}
	return out
}

// unaccounted names the routes of which nothing says what a member sees. That a read has told the rival
// nothing counts only if it has shown zebra to its owner. Public routes have a golden list.
func (c *twoTeams) unaccounted(shown []string) (faults []string) {
	for _, r := range c.routes {
		route, name := r.Method+" "+r.Pattern, r.Pattern
		for _, prefix := range c.mounts {
			name = strings.TrimPrefix(name, prefix)
		}
		listed, shows := r.Method == http.MethodGet && slices.Contains(aboutNoTeam, name), slices.Contains(shown, r.Pattern)
		switch {
		case listed && shows:
			faults = append(faults, route+" is in aboutNoTeam, but shows a team's work")
		case listed || r.Access == api.Public || c.refused[route] || slices.Contains(fromAgents, route):
		case r.Method == http.MethodGet && !shows:
			faults = append(faults, route+" is open to members, and has shown zebra nothing of its own: add to zebraWrites, ownReads or aboutNoTeam")
		case !c.tried[route]:
			faults = append(faults, route+" is open to members, and has no line in zebraWrites or trespasses")
		}
	}
	return faults
}

// everyCallOfMesosIsRefused makes each call of the protocols, since one route stands for them all.
func (c *twoTeams) everyCallOfMesosIsRefused() {
	for _, r := range c.routes {
		if !strings.HasSuffix(r.Pattern, "/api/v1") {
			continue
		}
		calls, refused := masterpb.Call_Type_name, 0
		if strings.Contains(r.Pattern, "{node}") {
			calls = agentpb.Call_Type_name
		}
		for _, call := range calls {
			line := fmt.Sprintf(`POST %s {"type":%q,%q:{}}`, wildcard.ReplaceAllString(r.Pattern, "n1"), call, strings.ToLower(call))
			c.learnsNothing(line)
			if status, body := c.ask("rival", line); status == http.StatusForbidden {
				refused++
			} else if status/100 == 2 && !slices.Contains(callsForAll, call) {
				c.t.Errorf("%s is open to members, and not in callsForAll: %.200s", line, body)
			}
		}
		if refused == 0 {
			c.t.Errorf("no call at %s got as far as its permission", r.Pattern)
		}
	}
}

func TestARouteThatHasNotSaidWhatMembersSeeIsNamed(t *testing.T) {
	t.Parallel()
	c := twoTeams{mounts: []string{"/alias"}, tried: map[string]bool{"GET /new": true, "PUT /old": true, "GET /v2/info": true}, routes: []api.Route{
		{Method: http.MethodGet, Pattern: "/new", Access: api.LoggedIn},
		{Method: http.MethodPost, Pattern: "/new", Access: api.LoggedIn},
		{Method: http.MethodPut, Pattern: "/alias/old", Access: api.Permitted, Below: true},
		{Method: http.MethodGet, Pattern: "/v2/info", Access: api.LoggedIn},
	}}
	if faults := c.unaccounted([]string{"/v2/info"}); len(faults) != len(c.routes) {
		t.Errorf("only %q", faults)
	}
}
