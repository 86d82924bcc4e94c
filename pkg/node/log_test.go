package node

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/api/v1/agents"
	"github.com/dcos-go/dcos/pkg/config"
)

func TestAProcessKeepsItsOwnLogAcrossStarts(t *testing.T) {
	t.Parallel()
	c := config.Defaults()
	c.DataDir = t.TempDir()
	var terminal strings.Builder
	for start := range 2 {
		p := &process{c: c, log: slog.New(slog.NewTextHandler(&terminal, nil))}
		end := p.openOwnLog()
		p.log.Info("hello", "start", start)
		p.log.Debug("not wanted")
		end()
		text, _, err := p.ownLogs.Tail(agents.OwnLog, sandbox.Stderr, 1<<20)
		if err != nil || strings.Count(string(text), "msg=hello") != start+1 || strings.Contains(string(text), "not wanted") {
			t.Errorf("start %d: the log is %q, %v", start, text, err)
		}
	}
	if strings.Count(terminal.String(), "msg=hello") != 2 {
		t.Errorf("on the terminal: %q", terminal.String())
	}
}
