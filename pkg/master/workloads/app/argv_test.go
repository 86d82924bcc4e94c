package app_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

func TestAHealthCheckCanRunWithoutAShell(t *testing.T) {
	t.Parallel()
	a := parsed(t, `"cmd":"true","healthChecks":[{"protocol":"COMMAND","command":{"argv":["ping","a b"]}}]`)
	text, _ := json.Marshal(app.Render(&a))
	if again, err := app.Parse(text); err != nil || !slices.Equal(again.HealthChecks[0].Command(), []string{"ping", "a b"}) {
		t.Errorf("%s: %v", text, err)
	}
}
