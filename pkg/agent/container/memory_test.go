package container

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestANodeWithoutMemoryForSecretsRunsOnlyTasksWithout(t *testing.T) {
	b := newBench(t)
	b.r.memory = ""
	s := b.spec(dcos.KindProcess, "plain", "cat conf")
	s.Files = []dcos.LaunchFile{{Path: "conf", Mode: 0o400, Text: []byte("text"), Plain: true}}
	if _, out := b.run(s); out != "text" {
		t.Errorf("output %q", out)
	}
	s = b.spec(dcos.KindProcess, "secret", "true")
	s.Files = secretFile("conf")
	if _, err := b.r.Start(t.Context(), s); err == nil || !strings.Contains(err.Error(), "tmpfs") {
		t.Errorf("got %v, want a refusal", err)
	}
}
