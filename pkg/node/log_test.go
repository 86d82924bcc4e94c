package node

import (
	"fmt"
	"io"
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

// stuck is a disk that hangs until free is closed.
type stuck struct {
	io.Writer
	begun, free chan struct{}
}

func (s stuck) Write(p []byte) (int, error) {
	s.begun <- struct{}{}
	<-s.free
	return s.Writer.Write(p)
}

func TestADiskThatStandsStillHoldsUpNobodyWhoLogs(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	s := stuck{&out, make(chan struct{}, 3*ownLogQueue), make(chan struct{})}
	b := &asyncWriter{to: s, lines: make(chan []byte, ownLogQueue)}
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() { // ends with stop
		defer close(ended)
		b.run(stop)
	}()
	fmt.Fprintln(b, "line 0")
	<-s.begun // the disk has the line and hangs
	for i := range 2 * ownLogQueue {
		fmt.Fprintln(b, "line", i+1)
	}
	close(s.free)
	close(stop)
	<-ended
	text := out.String()
	if want := fmt.Sprintf("%d lines were lost", ownLogQueue); !strings.Contains(text, want) || !strings.Contains(text, fmt.Sprintf("line %d\n", ownLogQueue)) {
		t.Errorf("the log lacks %q: %d bytes", want, len(text))
	}
}
