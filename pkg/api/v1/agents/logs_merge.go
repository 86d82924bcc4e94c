package agents

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Limits of the merged logs.
const (
	maxMerged   = 64                     // logs in one request
	maxLines    = 10_000                 // of the parameter lines
	mergeWait   = 200 * time.Millisecond // how long a line waits for earlier lines of other logs
	mergeBuffer = 4096                   // lines that wait at the same time
	renewEvery  = time.Second            // how often to look for new and ended instances
)

// errForgotten is reported for a task that ended long ago.
var errForgotten = fmt.Errorf("%w: the cluster no longer knows this task, nor which node has its log", dcos.ErrUnavailable)

var errAllRemoved = fmt.Errorf("%w: all apps and tasks whose logs were followed have been removed", dcos.ErrNotFound)

// source is one log of one task.
type source struct {
	task dcos.TaskID
	node dcos.NodeID // "" if the cluster no longer knows the task
	file string
	over bool // its task has ended
	// missed is set if the client must hear that the log has been deleted. It is set for one file of a task.
	missed bool
	warn   func(string) // if set, it hears of lines that the node leaves out
}

// key returns the name of the source in the id of an event.
func (s source) key() string { return string(s.task) + "/" + s.file }

// mergeQuery is a request for the logs of several tasks.
type mergeQuery struct {
	apps   []dcos.AppID
	groups []dcos.AppID // a group without tasks may get some later, so it always exists
	tasks  []dcos.TaskID
	files  []string
	ended  bool        // include the ended tasks of apps
	saved  bool        // answer with a text file
	lines  int         // only the last lines; 0 means all
	since  int64       // that of choice, in milliseconds since 1970
	choice client.Logs // since, until and grep, for every log
}

func parseMergeQuery(r *http.Request) (mergeQuery, error) {
	q := r.URL.Query()
	m := mergeQuery{choice: client.Logs{Since: q.Get("since"), Until: q.Get("until"), Grep: q.Get("grep")}}
	var check logQuery
	err := check.choice(q)
	m.since = check.since
	for _, a := range q["app"] {
		m.apps = append(m.apps, dcos.AppID("/"+strings.Trim(a, "/")))
	}
	for _, g := range q["group"] {
		m.groups = append(m.groups, dcos.AppID("/"+strings.Trim(g, "/")))
	}
	for _, t := range q["task"] {
		m.tasks = append(m.tasks, dcos.TaskID(t))
	}
	if m.names() == 0 || m.names() > maxMerged {
		err = errors.Join(err, fmt.Errorf("%w: expected ?app=, ?group= or ?task=, at most %d of them", dcos.ErrInvalid, maxMerged))
	}
	switch stream := cmp.Or(q.Get("stream"), sandbox.Stdout); stream {
	case "all":
		m.files = []string{sandbox.Stdout, sandbox.Stderr}
	case sandbox.Stdout, sandbox.Stderr:
		m.files = []string{stream}
	default:
		err = errors.Join(err, fmt.Errorf("%w: stream %.40q, expected stdout, stderr or all", dcos.ErrInvalid, stream))
	}
	if text := q.Get("lines"); text != "" {
		n, e := strconv.Atoi(text)
		if e != nil || n < 1 || n > maxLines {
			err = errors.Join(err, fmt.Errorf("%w: lines %.40q, expected a number from 1 to %d", dcos.ErrInvalid, text, maxLines))
		}
		m.lines = n
	}
	ended, e := api.Flag(q, "ended", false)
	err = errors.Join(err, e)
	m.ended = ended
	m.saved, e = api.Flag(q, "download", false)
	return m, errors.Join(err, e)
}

// names returns how many apps, groups and tasks the query names.
func (m *mergeQuery) names() int { return len(m.apps) + len(m.groups) + len(m.tasks) }

// wholeApps returns the apps of which the query asks for all tasks.
func (m *mergeQuery) wholeApps(v state.View) ([]dcos.AppID, error) {
	var out []dcos.AppID
	for _, id := range m.apps {
		pods, ok := appsOf(v, id)
		if !ok {
			return nil, fmt.Errorf("app %.120q: %w", id, dcos.ErrNotFound)
		}
		out = append(out, pods...)
	}
	for _, id := range m.groups {
		for row := range v.AllApps() {
			if state.Within(row.App.ID, id) {
				out = append(out, row.App.ID)
			}
		}
	}
	return out, nil
}

// sources returns the logs that the query asks for: those of the tasks that it names
// and of the live tasks of its apps, with ended ones if it asks for them.
func (m *mergeQuery) sources(v state.View) ([]source, error) {
	var out []source
	seen := map[dcos.TaskID]bool{}
	addLog := func(id dcos.TaskID, k *dcos.Task) {
		if k.Node == "" || seen[id] {
			return
		}
		seen[id] = true
		for _, f := range m.files {
			out = append(out, source{task: id, node: k.Node, file: f, over: k.EndedAt != 0, missed: f == m.files[0] && m.misses(id, k)})
		}
	}
	add := func(k *dcos.Task) {
		if def, ok := v.AppVersion(k.App, k.Version); ok && def.Pod != nil {
			for i := range def.Pod.Containers { // each container has its own log
				addLog(dcos.ContainerTaskID(k.ID, def.Pod.Containers[i].Name), k)
			}
			return
		}
		addLog(k.ID, k)
	}
	for _, id := range m.tasks {
		k, ok := v.RecordedTask(id.Row())
		switch {
		case !ok && m.names() > 1: // report it, but still show the other logs
			out = append(out, source{task: id, file: m.files[0]})
		case !ok:
			return nil, fmt.Errorf("task %.120q: %w", id, dcos.ErrNotFound)
		case k.ID != id: // a container of a pod
			addLog(id, k)
		default:
			add(k)
		}
	}
	apps, err := m.wholeApps(v)
	if err != nil {
		return nil, err
	}
	for _, id := range apps {
		for k := range v.TasksOf(id) {
			if k.Live() || m.ended {
				add(k)
			}
		}
		if m.ended {
			for k := range v.EndedTasksOf(id) {
				add(k)
			}
		}
	}
	return out, nil
}

// misses reports whether an answer is not whole without the log of a task that has ended.
func (m *mergeQuery) misses(id dcos.TaskID, k *dcos.Task) bool {
	asked := m.since > 0 || m.choice.Grep != "" || slices.Contains(m.tasks, id)
	return asked && k.StartedAt != 0 && k.EndedAt != 0 && k.EndedAt.Std().UnixMilli() >= m.since
}

// appsOf returns the pods of a service, or the app itself. ok is false if there is
// neither.
func appsOf(v state.View, id dcos.AppID) (apps []dcos.AppID, ok bool) {
	if _, ok := v.App(id); ok {
		return []dcos.AppID{id}, true
	}
	for row := range v.Members(id) {
		apps = append(apps, row.App.ID)
	}
	_, ok = v.Service(id)
	return apps, ok
}

// remaining returns the sources for a client that already follows them: it ignores
// apps and tasks that have been removed. If none is left, it returns
// dcos.ErrNotFound.
func (m *mergeQuery) remaining(v state.View) ([]source, error) {
	rest := *m
	rest.apps = slices.DeleteFunc(slices.Clone(m.apps), func(id dcos.AppID) bool { _, ok := appsOf(v, id); return !ok })
	rest.tasks = slices.DeleteFunc(slices.Clone(m.tasks), func(id dcos.TaskID) bool { _, ok := v.RecordedTask(id.Row()); return !ok })
	if rest.names() == 0 {
		return nil, errAllRemoved
	}
	return rest.sources(v)
}

// logs answers with the logs of several tasks, merged by time.
func (s *server) logs(w http.ResponseWriter, r *http.Request) error {
	m, err := parseMergeQuery(r)
	if err != nil {
		return err
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	for _, id := range m.apps { // a follower who has lost the grant must not hear that the app was removed
		if err := api.MayReach(r, id); err != nil {
			return err
		}
	}
	find := m.sources
	switch r.Header.Get("Last-Event-ID") {
	case "":
	case allRemoved:
		return errAllRemoved
	default:
		find = m.remaining
	}
	sources, err := find(v)
	if err != nil {
		return err
	}
	follow := strings.Contains(r.Header.Get("Accept"), "text/event-stream")
	if resumes := follow && len(parseCursors(r.Header.Get("Last-Event-ID"))) > 0; len(sources) > maxMerged && !resumes {
		return fmt.Errorf("%w: these are %d logs, but at most %d can be read together: name single tasks", dcos.ErrInvalid, len(sources), maxMerged)
	}
	if follow {
		if m.choice.Until != "" {
			return fmt.Errorf("%w: until: cannot be used when following logs", dcos.ErrInvalid)
		}
		return s.followLogs(w, r, &m, sources)
	}
	if m.saved {
		saveLogs(w, &m, s.history(r.Context(), &m, sources, nil))
		return nil
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-cache")
	out := json.NewEncoder(w)
	for e := range s.history(r.Context(), &m, sources, nil) {
		if out.Encode(e) != nil {
			return nil // the client is gone
		}
	}
	return nil
}

// saveLogs answers with the lines as a text file. Each begins with its time and, unless
// the query names a single task, with the id of the task that wrote it.
func saveLogs(w http.ResponseWriter, m *mergeQuery, entries iter.Seq[client.LogEntry]) {
	name := "logs"
	switch {
	case len(m.apps) == 1 && len(m.tasks) == 0:
		name = strings.ReplaceAll(strings.Trim(string(m.apps[0]), "/"), "/", "_")
	case len(m.apps) == 0 && len(m.tasks) == 1:
		name = string(m.tasks[0])
	}
	h := w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("Content-Disposition", "attachment; filename="+strconv.Quote(name+".log"))
	h.Set("Cache-Control", "no-store")
	var text client.LogText
	for e := range entries {
		key := e.Fields["CONTAINER_ID"] + "/" + e.Fields["FILE"]
		head := stamp(e.Realtime / 1000)
		if len(m.tasks) != 1 || m.names() > 1 {
			head += e.Fields["CONTAINER_ID"] + ": "
		}
		to, _ := strconv.ParseInt(e.Cursor, 10, 64) // an entry with an error has none
		if _, err := io.WriteString(w, text.Line(key, e.Offset, to, e.LogPart, head, e.Text+e.Error)); err != nil {
			return // the client is gone
		}
	}
	_, _ = io.WriteString(w, text.End()) // as above
}

// agentTransport sends the requests of a client.Client to one agent.
type agentTransport struct {
	endpoint.Agents
	node dcos.NodeID
}

// RoundTrip implements http.RoundTripper.
func (t agentTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Path = "/system/v1/agent/" + string(t.node) + strings.TrimPrefix(r.URL.Path, "/system/v1")
	r.URL.RawPath = ""
	return t.Ask(t.node, r)
}

// askLog returns the entries of one log.
func askLog(ctx context.Context, s *endpoint.Server, src source, l client.Logs) iter.Seq2[client.LogEntry, error] {
	l.File = src.file
	if src.node == "" {
		return func(yield func(client.LogEntry, error) bool) { yield(client.LogEntry{}, errForgotten) }
	}
	c, err := client.New(client.Config{URL: "http://agent", HTTP: &http.Client{Transport: agentTransport{s.Agents, src.node}}})
	if err != nil {
		return func(yield func(client.LogEntry, error) bool) { yield(client.LogEntry{}, err) }
	}
	return c.Warned(src.warn).Log(ctx, string(src.task), l)
}

// failure returns the entry that reports a log that cannot be read.
func failure(src source, err error) client.LogEntry {
	return client.LogEntry{Error: err.Error(), Fields: map[string]string{"AGENT_ID": string(src.node), "CONTAINER_ID": string(src.task), "FILE": src.file}}
}

// history merges what the tasks have written so far. The entries that tell what is missing come
// last, and do not count as lines. Unless cursors is nil, it records there how far it has read each log.
func (s *server) history(ctx context.Context, m *mergeQuery, sources []source, cursors map[string]string) iter.Seq[client.LogEntry] {
	return func(yield func(client.LogEntry) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var heads []*head
		for _, src := range sources {
			l := m.choice
			l.Lines = m.lines
			h := &head{source: src}
			src.warn = h.deleted
			next, stop := iter.Pull2(askLog(ctx, s.Server, src, l))
			defer stop()
			h.pull, heads = next, append(heads, h)
		}
		entries := merged(heads)
		if m.lines > 0 {
			entries = slices.Values(lastEntries(entries, m.lines))
		}
		for e := range entries {
			if !yield(e) {
				return
			}
		}
		for _, h := range heads {
			if h.cursor != "" && cursors != nil {
				cursors[h.key()] = h.cursor
			}
			if h.gap.Error != "" && !yield(h.gap) {
				return
			}
		}
	}
}

// merged yields the entries of several logs by time.
func merged(heads []*head) iter.Seq[client.LogEntry] {
	return func(yield func(client.LogEntry) bool) {
		each(heads, (*head).advance)
		for open := slices.Clone(heads); ; {
			if open = slices.DeleteFunc(open, func(h *head) bool { return !h.ok }); len(open) == 0 {
				return
			}
			h := slices.MinFunc(open, func(a, b *head) int { return cmp.Compare(a.entry.Realtime, b.entry.Realtime) })
			if !yield(h.entry) {
				return
			}
			h.advance()
		}
	}
}

// lastEntries returns the entries of the last n lines, but at most maxLines. The parts of a long line count once.
func lastEntries(entries iter.Seq[client.LogEntry], n int) (last []client.LogEntry) {
	begun := 0
	for e := range entries {
		if !e.Continued {
			begun++
		}
		for last = append(last, e); begun > n || begun == n && last[0].Continued || len(last) > maxLines; last = last[1:] {
			if !last[0].Continued {
				begun--
			}
		}
	}
	return last
}

// each calls act on all heads concurrently, because each waits for another machine.
func each(heads []*head, act func(*head)) {
	done := make(chan struct{})
	for _, h := range heads {
		go func() { // until the agent answers or the request ends
			act(h)
			done <- struct{}{}
		}()
	}
	for range heads {
		<-done
	}
}

// head is the next entry of a log that is being merged.
type head struct {
	source
	pull   func() (client.LogEntry, error, bool)
	entry  client.LogEntry
	ok     bool            // there is an entry
	cursor string          // of the last line read
	gap    client.LogEntry // has an Error if lines are missing
}

func (h *head) advance() {
	e, err, ok := h.pull()
	switch h.ok = ok && err == nil; {
	case h.ok:
		// A line without a time stays after the one before it, and the parts of a line stay together.
		if h.entry.Cut && e.Continued || e.Realtime < h.entry.Realtime {
			e.Realtime = h.entry.Realtime
		}
		h.entry, h.cursor = e, e.Cursor
	case !ok:
	case !errors.Is(err, dcos.ErrNotFound):
		h.gap = failure(h.source, fmt.Errorf("lines of %s are missing: %w", h.file, err))
	case h.missed:
		h.deleted("the task has ended, and its node no longer has its log")
	}
}

// deleted notes that the node no longer has some of the lines.
func (h *head) deleted(why string) {
	h.gap = failure(h.source, errors.New(why))
	h.gap.Fields[client.LogDeleted] = "true"
}

// parseCursors parses the id of an event: KEY=CURSOR pairs, encoded like a query.
func parseCursors(id string) map[string]string {
	q, err := url.ParseQuery(id)
	if err != nil || len(id) > 32<<10 {
		return nil // not one of our ids: start from the beginning
	}
	out := map[string]string{}
	for k := range q {
		if _, err := strconv.ParseUint(q.Get(k), 10, 62); err == nil {
			out[k] = q.Get(k)
		}
	}
	return out
}

func cursorsText(m map[string]string) string {
	q := url.Values{}
	for k, v := range m {
		q.Set(k, v)
	}
	return q.Encode()
}

func logsDoc() api.Doc {
	return api.Doc{
		Summary: "Read the logs of several tasks, merged by time",
		Details: fmt.Sprintf("Name at least one app or task, and at most %d logs. The answer has one JSON document on each line. "+
			"With `Accept: text/event-stream` it is a stream of events, which follows the logs.", maxMerged),
		Params: append([]api.Param{
			{Name: "app", Type: []string{}, Text: "The live tasks of this app."},
			{Name: "task", Type: []string{}, Text: "This task."},
			endpoint.FlagParam("ended", "Include the ended tasks of the apps."),
			{Name: "group", Type: []string{}, Text: "A group, for the tasks of all apps and runs in it."},
			{Name: "stream", Type: "", OneOf: []string{"stdout", "stderr", "all"}, Text: "Which logs of each task; stdout by default."},
			{Name: "lines", Type: 0, Text: fmt.Sprintf("Only the last lines, at most %d.", maxLines)},
			endpoint.TextParam("since", "Only lines from this time on, written as for t."),
			endpoint.TextParam("until", "Only lines up to this time. Refused when following."),
			endpoint.TextParam("grep", "Only lines that match this regular expression."),
			endpoint.FlagParam("download", "Answer with a text file."),
			endpoint.ResumeParam(),
		}, api.ViewParams()...),
		Answers: []api.Answer{
			{Status: http.StatusOK, Media: "application/json", Body: (*client.LogEntry)(nil), Many: true},
			{Status: http.StatusOK, Media: "text/event-stream", Body: (*client.LogEntry)(nil), Many: true},
			{Status: http.StatusOK, Media: "text/plain"},
		},
	}
}

func (s *server) ownLog(w http.ResponseWriter, r *http.Request) error {
	return serveOwn(w, r, s.Own, "")
}
