package agents

import (
	"context"
	"net/http"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	whyLogRead  = 200             // lines read from the end of a log
	whyLogShown = 5               // lines shown of those
	whyLogWait  = 2 * time.Second // for the agent; the explanation does without the log then
)

// stackFrame matches the lines of a stack trace of the JVM or Node.js, which follow the
// line that explains it.
var stackFrame = regexp.MustCompile(`^\s+(at |\.\.\. \d+ )`)

// LastWords returns the end of the log of a task that fails. It returns nil if k is nil, or
// the user may not read logs.
func LastWords(s *endpoint.Server, r *http.Request, v state.View, k *dcos.Task) *client.WhyLog {
	if k == nil || api.MayReachTask(r, endpoint.Need(auth.LogsPath, auth.ActionRead), k.ID) != nil {
		return nil
	}
	if s.Agents == nil {
		return keptWords(v, k)
	}
	ctx, cancel := context.WithTimeout(r.Context(), whyLogWait)
	defer cancel()
	task := failingContainer(v, k)
	for _, file := range []string{sandbox.Stderr, sandbox.Stdout} {
		var lines []string
		for e, err := range askLog(ctx, s, source{task: task, node: k.Node, file: file}, client.Logs{Lines: whyLogRead}) {
			if err != nil {
				return keptWords(v, k)
			}
			if strings.TrimSpace(e.Text) != "" && !e.Continued && !stackFrame.MatchString(e.Text) {
				lines = append(lines, present.LastLine(e.Text))
			}
		}
		if len(lines) > 0 {
			return &client.WhyLog{Task: string(task), File: file, Lines: lines[max(0, len(lines)-whyLogShown):]}
		}
	}
	return keptWords(v, k)
}

// keptWords returns the last lines that the timeline has of a task, or nil.
func keptWords(v state.View, k *dcos.Task) *client.WhyLog {
	for h := range v.Happenings(path.Dir(string(k.App))) {
		for _, d := range h.Deaths {
			if d.Task != k.ID || d.Remains == nil {
				continue
			}
			file, lines := sandbox.Stderr, KeptLines(d.Remains.Stderr)
			if len(lines) == 0 {
				file, lines = sandbox.Stdout, KeptLines(d.Remains.Stdout)
			}
			if len(lines) > 0 {
				return &client.WhyLog{Task: string(failingContainer(v, k)), File: file, Lines: lines[max(0, len(lines)-whyLogShown):]}
			}
		}
	}
	return nil
}

// FailingTask returns an unhealthy task of an app or service, or the last one that failed
// if the app has not recovered since, or one of a version that was taken back. It returns
// nil if there is none.
func FailingTask(v state.View, id dcos.AppID, now dcos.Time) *dcos.Task {
	apps, _ := appsOf(v, id)
	for _, id := range apps {
		row, ok := v.App(id)
		if !ok {
			continue
		}
		running := 0
		for k := range v.TasksOf(id) {
			if present.IsUnhealthy(k) {
				return k
			}
			if k.State == dcos.TaskRunning && !k.Health.NotReady() {
				running++
			}
		}
		if f := row.LastFailure; f != nil && (running < int(row.App.Instances) || max(scheduler.LoopsUntil(v, row), scheduler.RelapseOf(v, row).Until) > now) {
			if k, ok := v.Task(f.Task); ok {
				return k
			}
		}
		if r := row.Return; r != nil {
			if k, ok := v.Task(r.Task); ok {
				return k
			}
		}
	}
	return nil
}

// failingContainer returns the id of a task's log. Of a pod it is that of the container that
// has failed, or else of the first.
func failingContainer(v state.View, k *dcos.Task) dcos.TaskID {
	def, ok := v.AppVersion(k.App, k.Version)
	if !ok || def.Pod == nil {
		return k.ID
	}
	at := 0
	for i := range def.Pod.Containers {
		if k.Container(i).State == dcos.TaskFailed {
			at = i
			break
		}
	}
	return dcos.ContainerTaskID(k.ID, def.Pod.Containers[at].Name)
}

// KeptLines returns the lines of an excerpt that the state has kept.
func KeptLines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}
