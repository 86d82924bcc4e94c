package compose

import (
	"strconv"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/manifest"
)

func TestShipBranchesWithOnePrefixGetEnvironmentsOfTheirOwn(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for i := range 1000 {
		name := EnvironmentName("dependabot/npm_and_yarn/frontend/" + strconv.Itoa(i))
		if seen[name] || EnvironmentName(name) != name {
			t.Fatalf("branch %d gets %s", i, name)
		}
		seen[name] = true
	}
}

func TestVariablesOfDefinitionsStayValues(t *testing.T) {
	t.Parallel()
	dir := folder(t, map[string]string{".env": "N=1\nTEXT='a\", b: $c'\nEMPTY=", ".env.staging": "N=2"})
	expand, err := Expander(Options{Environment: "staging"}, dir)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"instances: ${N}":             `{"id":"/a-staging/web","instances":2}`,
		"cmd: ${TEXT}":                `"cmd":"a\", b: $c"}`,
		"cmd: ${EMPTY}":               `"cmd":""}`,
		"cmd: $N $$ $${N} ${NONE:-x}": `"cmd":"$N $$ ${N} x"}`,
		"cmd: ${TOKEN}":               "a.yaml:2: the variable TOKEN is not set",
	} {
		docs, problems := manifest.Reader{Expand: expand}.Read("a.yaml", []byte("id: /a${DCOS_SUFFIX}/web\n"+text))
		got := problems.Error()
		if len(docs) == 1 {
			got = string(docs[0].JSON)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	if name := EnvironmentName("fix/Login"); name == EnvironmentName("fix-login") || name != EnvironmentName(name) {
		t.Errorf("a branch gets the name %s", name)
	}
}
