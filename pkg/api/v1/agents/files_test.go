package agents

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/client"
)

// Case 13 of the threat model: no path or link leads out of a sandbox.
func TestCase13NoPathLeavesASandboxOverTheFilesAPI(t *testing.T) {
	t.Parallel()
	s, err := sandbox.New(filepath.Join(t.TempDir(), "boxes"))
	if err != nil {
		t.Fatal(err)
	}
	dir, err := s.Create("web.1", "")
	if err != nil {
		t.Fatal(err)
	}
	other, err := s.Create("other.1", "")
	if err != nil {
		t.Fatal(err)
	}
	put := func(path, text string) {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	put(filepath.Join(other, "secret"), "CANARY")
	put(filepath.Join(dir, "plain"), "yours")
	put(filepath.Join(dir, "sub/executors/other.1/runs/other.1/x"), "deep")
	for name, to := range map[string]string{"abs": "/etc/passwd", "up": "../other.1/secret", "dir": "..", "sub/up": "../../other.1/secret", "root": "/", "in": "plain", "proc": "/proc/self/environ"} {
		if err := os.Symlink(to, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	if err := unix.Mkfifo(filepath.Join(dir, "fifo"), 0o600); err != nil {
		t.Fatal(err)
	}
	h := apitest.Handler(apitest.Admin(), Dialect(Config{Node: "n1", Cluster: "c1", Logs: s, Files: s, Log: apitest.Quiet()}))
	run := "/slaves/n1/frameworks/c1/executors/web.1/runs/web.1"
	for _, path := range []string{
		run + "/../../other.1/secret", run + "/../other.1/secret", run + "/../../../../../../../../etc/passwd", run + "/abs", run + "/up", run + "/sub/up",
		run + "/dir/other.1/secret", run + "/root/etc/passwd", run + "/proc", run + "/fifo", run + "/%2e%2e/other.1/secret", run + "/..%2fother.1/secret",
		run + "/plain\x00/../../other.1/secret", run + "//../other.1/secret", run + "/./../other.1/secret", "/etc/passwd", "/", ".", "..", "/executors/../runs/..", "/tasks/..",
		"/tasks/../other.1/secret", "/tasks/web.1/../other.1/secret", "/tasks/web.1/../../boxes/other.1/secret", "/framework/c1/executor/web.1/latest/../other.1/secret",
		run + "/" + strings.Repeat("../", 2000) + "etc/passwd", run + "/" + strings.Repeat("a/", 3000),
	} {
		for _, what := range []string{"browse", "read", "download"} {
			q := url.Values{"path": {path}, "offset": {"0"}, "length": {"1000"}}
			w := apitest.Do(h, "GET", "/agent/n1/files/"+what+"?"+q.Encode(), "")
			if w.Code < 400 || w.Code >= 500 || strings.Contains(w.Body.String(), "CANARY") || strings.Contains(w.Body.String(), "root:x") {
				t.Errorf("%s of %.80q: %d %.200s", what, path, w.Code, w.Body)
			}
		}
	}
	get := func(what, path string) (int, string) {
		w := apitest.Do(h, "GET", "/slave/n1/files/"+what+"?"+url.Values{"path": {path}}.Encode(), "")
		return w.Code, w.Body.String()
	}
	for path, want := range map[string]string{
		run + "/plain": "yours", "/tasks/web.1/plain": "yours", "/framework/c1/executor/web.1/latest/plain": "yours", "/tasks/web.1/in": "yours",
		"/slaves/n1/frameworks/c1/executors/web.1/runs/latest/plain": "yours", run + "/sub/executors/other.1/runs/other.1/x": "deep",
	} {
		if code, text := get("download", path); code != 200 || text != want {
			t.Errorf("%s: %d %q, want %q", path, code, text, want)
		}
	}
	if code, text := get("debug", ""); code != 200 || !strings.Contains(text, `"`+run+`":"`+dir+`"`) {
		t.Errorf("debug: %d %s", code, text)
	}
	for path, want := range map[string]int{"": 400, run + "/sub": 400, run + "/nothing": 404, "/tasks/gone.1/x": 404} {
		if code, text := get("download", path); code != want {
			t.Errorf("download of %q: %d %s, want %d", path, code, text, want)
		}
	}
	if w := apitest.Do(h, "GET", "/agent/n2/files/browse?path=/tasks/web.1", ""); w.Code != 404 {
		t.Errorf("another node's files: %d", w.Code)
	}
	if w := apitest.Do(h, "GET", "/agent/n1/files/remove?path=/tasks/web.1", ""); w.Code != 404 {
		t.Errorf("another verb: %d", w.Code)
	}

	// Links that change during a request.
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() { // until stop is closed
		defer close(ended)
		swap := filepath.Join(dir, "swap")
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
			}
			_ = os.RemoveAll(swap)
			switch i % 3 {
			case 0:
				_ = os.Symlink("../other.1", swap)
			case 1:
				_ = os.Mkdir(swap, 0o755)
				_ = os.WriteFile(filepath.Join(swap, "secret"), []byte("own"), 0o644)
			case 2:
				_ = os.Symlink(other, swap)
			}
		}
	}()
	for i := range 2000 {
		what := []string{"download", "read", "browse"}[i%3]
		if _, text := get(what, "/tasks/web.1/swap/secret"); strings.Contains(text, "CANARY") {
			t.Errorf("%s followed a link that was swapped in: %s", what, text)
			break
		}
	}
	close(stop)
	<-ended
}

func TestFilesAnswerAsInMesos(t *testing.T) {
	t.Parallel()
	logs := newLogs(t, "t.1", "one\ntwo\nthrée")
	if err := os.WriteFile(filepath.Join(logs.dir, "big"), make([]byte, 100<<10), 0o640); err != nil {
		t.Fatal(err)
	}
	h := apitest.Handler(apitest.Admin(), Dialect(Config{Node: "n1", Cluster: "c1", Logs: logs, Files: logs.Sandboxes, Log: apitest.Quiet()}))
	read := func(name, query string) client.FileData {
		t.Helper()
		w := apitest.Do(h, "GET", "/agent/n1/files/read?path=/tasks/t.1/"+name+query, "")
		var out client.FileData
		if err := json.Unmarshal(w.Body.Bytes(), &out); err != nil || w.Code != 200 {
			t.Fatalf("%s%s: %d %s", name, query, w.Code, w.Body)
		}
		return out
	}
	for query, want := range map[string]client.FileData{
		"":                      {Offset: 14},
		"&offset=-1":            {Offset: 14},
		"&offset=0":             {Data: "one\ntwo\nthrée"},
		"&offset=4&length=3":    {Data: "two", Offset: 4},
		"&offset=4&length=-1":   {Data: "two\nthrée", Offset: 4},
		"&offset=8&length=4":    {Data: "thr", Offset: 8}, // without half of the é
		"&offset=11&length=100": {Data: "ée", Offset: 11},
		"&offset=100":           {Offset: 14},
	} {
		if got := read("stdout", query); got != want {
			t.Errorf("%q: %+v, want %+v", query, got, want)
		}
	}
	if got := read("big", "&offset=10"); len(got.Data) != maxRead || got.Offset != 10 {
		t.Errorf("a large file: %d bytes at %d", len(got.Data), got.Offset)
	}
	for _, query := range []string{"&offset=-2", "&offset=x", "&length=x"} {
		if w := apitest.Do(h, "GET", "/agent/n1/files/read?path=/tasks/t.1/big"+query, ""); w.Code != 400 {
			t.Errorf("%s: %d", query, w.Code)
		}
	}
	var list []client.File
	w := apitest.Do(h, "GET", "/agent/n1/files/browse?path=/tasks/t.1/", "")
	if err := json.Unmarshal(w.Body.Bytes(), &list); err != nil {
		t.Fatal(err)
	}
	got := ""
	for _, f := range list {
		got += fmt.Sprintln(f.Path, f.Size, f.Mode, f.Links, f.UID != "" && f.GID != "" && f.Modified > 1e9)
	}
	if want := "/tasks/t.1/.stdout.index 6 -rw------- 1 true\n/tasks/t.1/big 102400 -rw-r----- 1 true\n/tasks/t.1/stdout 14 -rw------- 1 true\n"; got != want {
		t.Errorf("browse:\n%s", got)
	}
	w = apitest.Do(h, "GET", "/system/v1/agent/n1/logs/v2/task/t.1/browse", "")
	if w.Code != 200 || !strings.Contains(w.Body.String(), `"path":"/big"`) {
		t.Errorf("browse by the path of dcos-log: %d %s", w.Code, w.Body)
	}
	w = apitest.Do(h, "GET", "/agent/n1/files/download?path=/tasks/t.1/stdout", "")
	if w.Body.String() != "one\ntwo\nthrée" || w.Header().Get("Content-Disposition") != `attachment; filename="stdout"` {
		t.Errorf("download: %q %v", w.Body, w.Header())
	}
	w = apitest.Do(h, "GET", "/agent/n1/files/download?path=/tasks/t.1/big", "", "Range: bytes=5-9")
	if w.Code != 206 || w.Body.Len() != 5 {
		t.Errorf("a range: %d, %d bytes", w.Code, w.Body.Len())
	}
}

// Mesos' clients know only the containers of a pod, as tasks.
func TestDebugShowsTheContainersOfAPod(t *testing.T) {
	t.Parallel()
	const pod, member = "p.instance-1._app.1", "p.instance-1.c.1"
	logs := newLogs(t, pod, "")
	dir, err := logs.Create(member, "")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "result"), []byte("42"), 0o600); err != nil {
		t.Fatal(err)
	}
	h := apitest.Handler(apitest.Admin(), Dialect(Config{Node: "n1", Cluster: "c1", Logs: logs, Files: logs.Sandboxes, Log: apitest.Quiet()}))
	var dirs map[string]string
	if err := json.Unmarshal(apitest.Do(h, "GET", "/agent/n1/files/debug", "").Body.Bytes(), &dirs); err != nil {
		t.Fatal(err)
	}
	shown := dirs["/slaves/n1/frameworks/c1/executors/"+member+"/runs/"+member]
	if w := apitest.Do(h, "GET", "/agent/n1/files/download?path="+shown+"/result", ""); w.Body.String() != "42" {
		t.Errorf("download from %v: %d %s", dirs, w.Code, w.Body)
	}
}

func TestTheDirectoryThatDebugShowsCanBeBrowsedAndDownloaded(t *testing.T) {
	t.Parallel()
	logs := newLogs(t, "t.1", "one\n")
	h := apitest.Handler(apitest.Admin(), Dialect(Config{Node: "n1", Cluster: "c1", Logs: logs, Files: logs.Sandboxes, Log: apitest.Quiet()}))
	var dirs map[string]string
	if err := json.Unmarshal(apitest.Do(h, "GET", "/agent/n1/files/debug", "").Body.Bytes(), &dirs); err != nil {
		t.Fatal(err)
	}
	dir := dirs["/slaves/n1/frameworks/c1/executors/t.1/runs/t.1"]
	if w := apitest.Do(h, "GET", "/agent/n1/files/browse?path="+dir, ""); w.Code != 200 || !strings.Contains(w.Body.String(), dir+"/stdout") {
		t.Errorf("browse %s: %d %s", dir, w.Code, w.Body)
	}
	if w := apitest.Do(h, "GET", "/agent/n1/files/download?path="+dir+"/stdout", ""); w.Body.String() != "one\n" {
		t.Errorf("download: %d %s", w.Code, w.Body)
	}
	for _, outside := range []string{dir + "/..", dir + "/../t.1/stdout", filepath.Dir(dir), dir + "x"} {
		if w := apitest.Do(h, "GET", "/agent/n1/files/browse?path="+outside, ""); w.Code == 200 {
			t.Errorf("browse %s: %s", outside, w.Body)
		}
	}
}
