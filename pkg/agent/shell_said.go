package agent

import (
	"strings"
	"unicode"

	"github.com/dcos-go/dcos/pkg/agent/excerpt"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Tailer is implemented by Sandboxes that can read what tasks have written.
type Tailer interface {
	// Tail returns the last n bytes of a stream, and the offset of the first one.
	Tail(id dcos.TaskID, stream string, n int64) ([]byte, int64, error)
}

// maxSaid bounds the line with which a container explains its failure, in bytes.
const maxSaid = 600

// said returns the last line that a pod's container has written to standard error before
// it exited with a failure, without its secrets; "" if there is none. After a success, only the
// lines about backups count.
func (a *Agent) said(id dcos.TaskID, exit dcos.Exit) string {
	logs, ok := a.p.Sandboxes.(Tailer)
	if !ok || exit.Code < 0 || id.Row() == id {
		return ""
	}
	end, offset, err := logs.Tail(id, "stderr", maxSaid)
	if err != nil {
		return "" // the exit code has to do
	}
	if e, ok := a.p.Runtime.(Examiner); ok && exit.Code != 0 {
		secrets, err := e.Secrets(id)
		if err != nil {
			return ""
		}
		end = []byte(excerpt.Masked(end, offset == 0, secrets))
	}
	text := strings.TrimSpace(strings.ToValidUTF8(string(end), ""))
	line := text[strings.LastIndexByte(text, '\n')+1:]
	if exit.Code == 0 && !strings.HasPrefix(line, dcos.BackupReport) && line != dcos.BackupsLocked && line != dcos.BackupWanted {
		return ""
	}
	return strings.Join(strings.FieldsFunc(line, unicode.IsControl), " ")
}
