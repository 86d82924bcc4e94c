package node

import (
	"log/slog"
	"path/filepath"

	"github.com/dcos-go/dcos/pkg/agent/logship"
	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/api/v1/agents"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
)

// ownLogBytes is how much of a process' own log stays on disk.
const ownLogBytes = 16 << 20

// openOwnLog also writes everything that is logged below the data directory,
// where the API can read it. The process runs even if this fails.
func (p *process) openOwnLog() (end func()) {
	boxes, err := sandbox.New(filepath.Join(p.c.DataDir, "log"))
	var w *sandbox.Writer
	if err == nil {
		w, err = boxes.NewWriter(agents.OwnLog, sandbox.Stderr, ownLogBytes)
	}
	if err != nil {
		p.log.Warn("cannot write a log below the data directory", "err", err)
		return func() {}
	}
	before := p.log
	var level slog.Level
	_ = level.UnmarshalText([]byte(p.c.LogLevel)) // validated before; the zero level is info
	b, flush := sandbox.Queue(w)
	p.ownLogs, p.log = boxes, slog.New(slog.NewMultiHandler(before.Handler(), slog.NewTextHandler(b, &slog.HandlerOptions{Level: level})))
	return func() {
		p.log = before
		flush()
	}
}

// ownLog returns the log of this process for the API, or nil if there is none.
func (p *process) ownLog() endpoint.Logs {
	if p.ownLogs == nil {
		return nil
	}
	return p.ownLogs
}

// forwarding returns the part that forwards the logs of tasks, if it is
// configured.
func (a *localAgent) forwarding() ([]part, error) {
	kind, addr, _ := a.c.LogReceiver()
	if kind == "" {
		return nil, nil
	}
	f, err := logship.New(logship.Config{
		To: logship.To(kind, addr), Dir: filepath.Join(a.files.Dir, "forwarded"), Host: a.hostname, Logs: a.sandboxes, Log: a.log,
	})
	if err != nil {
		return nil, err
	}
	return []part{{"log forwarding", f.Run}}, nil
}
