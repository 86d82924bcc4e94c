package node

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestADiffShowsNoValuesToWhoMayOnlyWrite(t *testing.T) {
	t.Parallel()
	c := newTwoTeams(t)
	c.Do(state.PutUser{User: dcos.User{ID: "writer", Grants: []dcos.Grant{{Path: "/apps", Actions: []string{"write"}}}}})
	c.must("admin", `POST /v2/apps {"id":"/plain","cmd":"serve","cpus":0.1,"env":{"WORD":"hush"}}`)
	for user, reads := range map[string]bool{"admin": true, "writer": false} {
		_, body := c.ask(user, `POST /dcos/v1/apply?dryRun {"force":true,"documents":[{"kind":"app","definition":{"id":"/plain","cmd":"serve"}}]}`)
		if !strings.Contains(body, "env.WORD") || strings.Contains(body, "hush") != reads {
			t.Errorf("%s: %s", user, body)
		}
		_, body = c.ask(user, `PUT /v2/apps/plain?dryRun&force=true {"cmd":"other"}`)
		if !strings.Contains(body, "cmd") || strings.Contains(body, "hush") != reads {
			t.Errorf("%s: %s", user, body)
		}
	}
}

func TestADiffComparesASecretWithFewWrongValues(t *testing.T) {
	t.Parallel()
	c := newTwoTeams(t)
	line := func(query, value string) string {
		return fmt.Sprintf(`POST /dcos/v1/apply%s {"documents":[{"kind":"secret","definition":{"id":"/pin"}}],"values":{"/pin":%q}}`, query, base64.StdEncoding.EncodeToString([]byte(value)))
	}
	diff := func(value, want string) string {
		t.Helper()
		_, body := c.ask("admin", line("?dryRun", value))
		if !strings.Contains(body, want) {
			t.Fatalf("%s: %s, want %q", value, body, want)
		}
		return body
	}
	c.must("admin", line("", "right"))
	for range 20 {
		diff("next", "update")
		diff("right", "unchanged")
	}
	for i := range 20 {
		diff(fmt.Sprint(i), "update")
	}
	diff("right", diff("wrong", "too many others"))
	c.must("admin", line("", "right"))
	diff("right", "unchanged")
}

func TestADiffComparesASecretOptionWithFewWrongValues(t *testing.T) {
	t.Parallel()
	c := newTwoTeams(t)
	options := func(password string) string {
		return `"options":{"nodes":{"count":1},"service":{"username":"u"` + password + `}}`
	}
	diff := func(password, want string) string {
		t.Helper()
		_, body := c.ask("admin", `POST /dcos/v1/apply?dryRun {"documents":[{"kind":"package","definition":{"id":"/c","package":"cassandra",`+options(password)+`}}]}`)
		if !strings.Contains(body, want) {
			t.Fatalf("%s: %s, want %q", password, body, want)
		}
		return body
	}
	const right = `,"password":"right"`
	c.must("admin", `POST /package/install {"packageName":"cassandra","appId":"/c",`+options(right)+`}`)
	for i := range 16 {
		diff(right, "unchanged")
		diff(fmt.Sprintf(`,"password":"p%d"`, i), "a secret option changes")
	}
	diff(right, diff(`,"password":"wrong"`, "too many others"))
	diff("", "unchanged")
}
