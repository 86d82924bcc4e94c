package mesos

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/agentpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// An agent names sandboxes by its own ids of tasks. Clients of Mesos name them by framework
// and executor, so the master translates.

// files handles /files/browse, read, download and debug.
func (s *nodeServer) files(w http.ResponseWriter, q *visit) error {
	what := strings.TrimSuffix(q.PathValue("what"), ".json")
	if what == "debug" {
		if err := api.MayReachTask(q.Request, readFiles, ""); err != nil {
			return err
		}
		return s.sandboxes(w, q)
	}
	query := q.URL.Query()
	if query.Has("path") {
		query.Set("path", q.agentsName(query.Get("path")))
	}
	if err := api.MayReachTask(q.Request, readFiles, api.TaskAfter("/tasks/", query.Get("path"))); err != nil {
		return err
	}
	q.URL = &url.URL{Path: q.agentPath("files/" + what), RawPath: q.agentPath("files/" + url.PathEscape(what)), RawQuery: query.Encode()}
	return s.agents.Pass(w, q.Request)
}

// agentsName returns the agent's name for a path in a sandbox of a framework, such as
// .../frameworks/F/executors/E/runs/latest/tasks/T/stdout. Other paths are unchanged.
func (q *visit) agentsName(name string) string {
	parts := strings.Split(strings.Trim(name, "/"), "/")
	i := slices.Index(parts, "frameworks")
	if i < 0 || len(parts) < i+6 || parts[i+2] != "executors" || parts[i+4] != "runs" {
		return name
	}
	f, ok := q.Framework(dcos.FrameworkID(parts[i+1]))
	if !ok {
		return name
	}
	executor, run, rest := parts[i+3], dcos.TaskID(parts[i+5]), parts[i+6:]
	boxes := slices.DeleteFunc(q.boxesOf(f), func(b *box) bool { return b.executorID() != executor || run != "latest" && b.container != run })
	if len(boxes) > 0 {
		run = slices.MaxFunc(boxes, func(a, b *box) int { return cmp.Compare(a.recency(), b.recency()) }).container
	}
	for _, b := range boxes { // each group of an executor has a container of its own
		for _, t := range b.tasks {
			if len(rest) >= 2 && rest[0] == "tasks" && rest[1] == t.ID && t.Container != b.container {
				return "/tasks/" + string(t.Container) + "/" + strings.Join(rest[2:], "/")
			}
		}
	}
	return "/tasks/" + string(run) + "/" + strings.Join(rest, "/")
}

// recency is greater for a later run of an executor.
func (b *box) recency() uint64 {
	if b.live {
		return math.MaxUint64
	}
	return b.tasks[0].Serial // an ended one is known only by its tasks
}

// sandboxes answers with the real directory of each sandbox, by its name for clients.
func (s *nodeServer) sandboxes(w http.ResponseWriter, q *visit) error {
	b, err := s.ask(q, q.agentPath("files/debug"), nil)
	if err != nil {
		return err
	}
	var own map[string]string
	if json.Unmarshal(b, &own) != nil {
		return q.garbled()
	}
	names := map[dcos.TaskID]string{}
	for f := range q.Frameworks() {
		for _, b := range q.boxesOf(f) {
			for _, t := range b.tasks {
				names[t.Container] = q.directory(b) + "/tasks/" + t.ID
			}
			names[b.container] = q.directory(b)
		}
	}
	out := make(map[string]string, len(own))
	for name, dir := range own {
		out[cmp.Or(names[dcos.TaskID(path.Base(name))], name)] = dir
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func (s *nodeServer) listFiles(q *visit, c *agentpb.Call, out *agentpb.Response) error {
	dir := c.GetListFiles().GetPath()
	b, err := s.ask(q, q.agentPath("files/browse"), url.Values{"path": {q.agentsName(dir)}})
	if err != nil {
		return err
	}
	var files []client.File
	if json.Unmarshal(b, &files) != nil {
		return q.garbled()
	}
	out.ListFiles = &agentpb.Response_ListFiles{}
	for _, f := range files {
		out.ListFiles.FileInfos = append(out.ListFiles.FileInfos, &mesospb.FileInfo{
			Path: new(strings.TrimSuffix(dir, "/") + "/" + path.Base(f.Path)), Nlink: new(int32(f.Links)), Size: new(uint64(f.Size)), Mode: new(modeOf(f.Mode)),
			Mtime: &mesospb.TimeInfo{Nanoseconds: new(int64(math.Round(f.Modified*1000)) * 1e6)}, Uid: &f.UID, Gid: &f.GID,
		})
	}
	return nil
}

// modeOf returns the st_mode of stat(2) for a mode as ls shows it.
func modeOf(text string) (mode uint32) {
	if len(text) != len("drwxrwxrwx") {
		return 0
	}
	for _, c := range text[1:] {
		if mode <<= 1; c != '-' {
			mode |= 1
		}
	}
	return mode | map[byte]uint32{'p': 0o010000, 'c': 0o020000, 'd': 0o040000, 'b': 0o060000, '-': 0o100000, 'l': 0o120000, 's': 0o140000}[text[0]]
}

func (s *nodeServer) readFile(q *visit, c *agentpb.Call, out *agentpb.Response) error {
	part := c.GetReadFile()
	if part == nil {
		return fmt.Errorf("%w: expected the field read_file", dcos.ErrInvalid)
	}
	query := url.Values{"path": {q.agentsName(part.GetPath())}}
	b, err := s.ask(q, q.agentPath("files/read"), query) // without an offset, it tells the size
	if err != nil {
		return err
	}
	var end client.FileData
	if json.Unmarshal(b, &end) != nil || end.Offset < 0 {
		return q.garbled()
	}
	out.ReadFile = &agentpb.Response_ReadFile{Size: new(uint64(end.Offset)), Data: []byte{}}
	if part.GetOffset() >= uint64(end.Offset) {
		return nil
	}
	length := uint64(end.Offset) - part.GetOffset()
	if part.Length != nil {
		length = min(length, part.GetLength())
	}
	query.Set("offset", strconv.FormatUint(part.GetOffset(), 10))
	query.Set("length", strconv.FormatUint(length, 10))
	if b, err = s.ask(q, q.agentPath("files/bytes"), query); len(b) > 0 {
		out.ReadFile.Data = b
	}
	return err
}
