package agents

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"os/user"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Files gives access to sandboxes. No file name leads out of a sandbox.
type Files interface {
	ReadDir(id dcos.TaskID, name, after string) ([]sandbox.Entry, error)
	OpenFile(id dcos.TaskID, name string) (*os.File, error)
	ListWithContainers() ([]dcos.TaskID, error)
	Dir(id dcos.TaskID) string
}

var _ Files = (*sandbox.Sandboxes)(nil)

// maxRead is the most that one read returns, as in Mesos: 16 pages.
const maxRead = 16 * 4096

// filePatterns returns the paths of Mesos' files API on an agent, to which the
// gateway forwards requests. The second is the older name of the first.
func filePatterns() []string {
	return []string{"/agent/{node}/files/{what}", "/slave/{node}/files/{what}"}
}

func (a *agentServer) fileRoutes() []api.Route {
	var out []api.Route
	for _, pattern := range filePatterns() {
		out = append(out, api.Route{
			Method: http.MethodGet, Pattern: pattern, Access: api.Permitted, Need: endpoint.Need("/files", auth.ActionRead), Stream: true,
			Handler: api.Handle(a.Log, writeFilesError, a.files),
		})
	}
	return out
}

// writeFilesError answers as Mesos does: with plain text, and with 400 for an invalid
// request.
func writeFilesError(w http.ResponseWriter, _ *http.Request, err error) {
	status, _, _ := api.StatusOf(err)
	text := err.Error()
	switch status {
	case http.StatusUnprocessableEntity:
		status = http.StatusBadRequest
	case http.StatusInternalServerError:
		text = "internal error"
	}
	api.Headers(w, status)
	http.Error(w, text, status)
}

// runDir returns the path of a task's sandbox as Mesos names it. Clients search for
// its last part.
func (a *agentServer) runDir(task dcos.TaskID) string {
	return "/slaves/" + string(a.Node) + "/frameworks/" + a.Cluster + "/executors/" + string(task) + "/runs/" + string(task)
}

// taskPath splits a path into the task and the path in its sandbox. It accepts the
// paths that /files/debug shows, Mesos' shorter form
// /framework/F/executor/TASK/latest/PATH, and /tasks/TASK/PATH.
func taskPath(text string) (task dcos.TaskID, name string, err error) {
	if text == "" {
		return "", "", fmt.Errorf("%w: expected ?path=", dcos.ErrInvalid)
	}
	parts := strings.Split(strings.Trim(text, "/"), "/")
	at := func(i int) string {
		if i < len(parts) {
			return parts[i]
		}
		return ""
	}
	rest := 0
	switch {
	case parts[0] == "tasks":
		task, rest = dcos.TaskID(at(1)), 2
	case parts[0] == "framework" && at(2) == "executor" && at(4) == "latest":
		task, rest = dcos.TaskID(at(3)), 5
	default:
		i := slices.Index(parts, "executors")
		if i >= 0 && at(i+2) == "runs" && (at(i+3) == at(i+1) || at(i+3) == "latest") {
			task, rest = dcos.TaskID(at(i+1)), i+4
		}
	}
	if task == "" || rest > len(parts) {
		return "", "", fmt.Errorf("%w: %.200q is not in the sandbox of a task: /files/debug lists the sandboxes", dcos.ErrNotFound, text)
	}
	return task, strings.Join(parts[rest:], "/"), nil // the sandbox checks the name
}

func (a *agentServer) files(w http.ResponseWriter, r *http.Request) error {
	if err := a.here(r); err != nil {
		return err
	}
	q := r.URL.Query()
	serve := map[string]func(http.ResponseWriter, *http.Request, dcos.TaskID, string) error{
		"browse": a.browse, "read": a.readFile, "bytes": a.readFile, "download": a.download,
	}[r.PathValue("what")]
	switch {
	case r.PathValue("what") == "debug":
		return a.sandboxes(w)
	case serve == nil:
		return fmt.Errorf("%w: expected files/browse, read, download or debug", api.ErrNoRoute)
	}
	task, name, err := taskPath(a.virtualPath(q.Get("path")))
	if err != nil {
		return err
	}
	return serve(w, r, task, name)
}

// virtualPath turns a path in the real directory of a sandbox, which /files/debug shows
// and DC/OS' command line sends, into /tasks/TASK/PATH. Other paths are unchanged.
func (a *agentServer) virtualPath(text string) string {
	top := path.Dir(a.Files.Dir("task")) + "/"
	if !strings.HasPrefix(text, top) {
		return text
	}
	ids, _ := a.Files.ListWithContainers() // without it the path is not found
	out, longest := text, 0
	for _, id := range ids { // a container's sandbox is inside that of its pod
		dir := a.Files.Dir(id)
		if name, ok := strings.CutPrefix(text+"/", dir+"/"); ok && len(dir) > longest {
			out, longest = "/tasks/"+string(id)+"/"+name, len(dir)
		}
	}
	return out
}

// sandboxes answers with the directory of each sandbox.
func (a *agentServer) sandboxes(w http.ResponseWriter) error {
	ids, err := a.Files.ListWithContainers()
	if err != nil {
		return err
	}
	out := make(map[string]string, len(ids))
	for _, id := range ids {
		out[a.runDir(id)] = a.Files.Dir(id)
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func (a *agentServer) browse(w http.ResponseWriter, r *http.Request, task dcos.TaskID, name string) error {
	list, err := a.Files.ReadDir(task, orRoot(name), r.URL.Query().Get("after"))
	if err != nil {
		return err
	}
	base := strings.TrimSuffix(r.URL.Query().Get("path"), "/")
	users := names{}
	out := make([]client.File, 0, len(list))
	for _, e := range list {
		name, escaped := base+"/"+e.Name, ""
		if !utf8.ValidString(name) {
			escaped = (&url.URL{Path: name}).EscapedPath()
		}
		out = append(out, client.File{
			Path: name, Escaped: escaped, Links: e.Links, Size: e.Size, Modified: float64(e.Modified.UnixMilli()) / 1000, Mode: modeText(e.Mode),
			UID: users.of("u", e.UID), GID: users.of("g", e.GID),
		})
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func orRoot(name string) string {
	if strings.Trim(name, "/") == "" {
		return "."
	}
	return name
}

// modeText returns a mode as ls shows it.
func modeText(m fs.FileMode) string {
	kind := byte('-')
	switch m.Type() {
	case fs.ModeDir:
		kind = 'd'
	case fs.ModeSymlink:
		kind = 'l'
	case fs.ModeNamedPipe:
		kind = 'p'
	case fs.ModeSocket:
		kind = 's'
	case fs.ModeDevice:
		kind = 'b'
	case fs.ModeDevice | fs.ModeCharDevice:
		kind = 'c'
	}
	return string(kind) + m.Perm().String()[1:]
}

// names caches the names of users and groups for one listing.
type names map[string]string

func (n names) of(kind string, id uint32) string {
	number := strconv.FormatUint(uint64(id), 10)
	name, known := n[kind+number]
	if known {
		return name
	}
	name = number
	if u, err := user.LookupId(number); kind == "u" && err == nil {
		name = u.Username
	}
	if g, err := user.LookupGroupId(number); kind == "g" && err == nil {
		name = g.Name
	}
	n[kind+number] = name
	return name
}

// readFile answers with a part of a file. Offsets in stdout and stderr count from the
// first byte that the task wrote, even if rotation has removed it.
func (a *agentServer) readFile(w http.ResponseWriter, r *http.Request, task dcos.TaskID, name string) error {
	offset, length, err := readRange(r.URL.Query())
	if err != nil {
		return err
	}
	if offset < 0 { // the client asks for the size
		size, err := end(a.Logs, task, streamOf(name))
		if err == nil {
			api.WriteJSON(w, http.StatusOK, client.FileData{Offset: size})
		}
		return err
	}
	l, err := a.Logs.Open(task, streamOf(name), offset)
	if err != nil {
		return err
	}
	defer l.Close()
	text := make([]byte, length)
	n, err := io.ReadFull(l, text)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	if r.PathValue("what") == "bytes" { // for READ_FILE: JSON has only text
		asFile(w, path.Base(name))
		_, _ = w.Write(text[:n]) // fails only if the client is gone
		return nil
	}
	api.WriteJSON(w, http.StatusOK, client.FileData{Data: string(wholeRunes(text[:n])), Offset: l.Offset() - int64(n)})
	return nil
}

// wholeRunes removes an incomplete character from the end of b. A client that
// continues reading after the result gets the whole character.
func wholeRunes(b []byte) []byte {
	for i := 1; i < utf8.UTFMax && i < len(b); i++ {
		if c := b[len(b)-i]; utf8.RuneStart(c) {
			if c >= utf8.RuneSelf && !utf8.FullRune(b[len(b)-i:]) {
				return b[:len(b)-i]
			}
			return b
		}
	}
	return b
}

func readRange(q url.Values) (offset, length int64, err error) {
	offset, length = -1, maxRead
	for name, into := range map[string]*int64{"offset": &offset, "length": &length} {
		if !q.Has(name) || q.Get(name) == "" {
			continue
		}
		if *into, err = strconv.ParseInt(q.Get(name), 10, 64); err != nil || *into < -1 {
			return 0, 0, fmt.Errorf("%w: %s %.40q, expected a number of at least -1", dcos.ErrInvalid, name, q.Get(name))
		}
	}
	if length < 0 || length > maxRead {
		length = maxRead
	}
	return offset, length, nil
}

// streamOf returns the name of a file in a sandbox as Logs expects it.
func streamOf(name string) string {
	switch path.Clean("/" + name) {
	case "/" + sandbox.Stdout:
		return sandbox.Stdout
	case "/" + sandbox.Stderr:
		return sandbox.Stderr
	}
	return orRoot(name)
}

// download answers with a whole file or a range of it. For stdout and stderr, it
// answers with everything that rotation has kept.
func (a *agentServer) download(w http.ResponseWriter, r *http.Request, task dcos.TaskID, name string) error {
	stream := streamOf(name)
	if stream == sandbox.Stdout || stream == sandbox.Stderr {
		l, err := a.Logs.Open(task, stream, 0)
		if err != nil {
			return err
		}
		defer l.Close()
		to, err := end(a.Logs, task, stream)
		if err != nil {
			return err
		}
		asFile(w, stream)
		if _, err := io.Copy(w, upTo{l, to}); err != nil {
			panic(http.ErrAbortHandler) // so that the client notices that the file is incomplete
		}
		return nil
	}
	f, err := a.Files.OpenFile(task, stream)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("file %.200q of %s: %w", name, task, err)
	}
	asFile(w, path.Base(path.Clean("/"+name)))
	http.ServeContent(w, r, "", info.ModTime(), f)
	return nil
}

// upTo reads a log up to an offset. Without it, reading might never catch up with a
// task that writes fast.
type upTo struct {
	*sandbox.Log
	to int64
}

// Read implements io.Reader.
func (u upTo) Read(p []byte) (int, error) {
	if u.Offset() >= u.to {
		return 0, io.EOF
	}
	return u.Log.Read(p)
}

// asFile makes a browser save the answer to a file and never interpret it.
func asFile(w http.ResponseWriter, name string) {
	h := w.Header()
	h.Set("Content-Disposition", "attachment; filename="+strconv.Quote(name))
	h.Set("Content-Type", "application/octet-stream")
	h.Set("X-Content-Type-Options", "nosniff")
}
