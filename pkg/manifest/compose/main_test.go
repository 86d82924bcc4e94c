package compose

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

// folder writes files into a folder called shop, and returns its path. A name that ends in a
// slash is a directory.
func folder(t testing.TB, files map[string]string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "shop")
	for name, text := range files {
		parent, base := filepath.Split(name)
		if err := os.MkdirAll(filepath.Join(dir, parent), 0o755); err != nil {
			t.Fatal(err)
		}
		if base == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// loaded is a project whose documents the masters have accepted.
type loaded struct {
	Project
	apps map[dcos.AppID]dcos.App
	jobs map[dcos.JobID]dcos.Job
	said string // warnings or problems, without the path of the folder
}

// try loads the compose files among some files.
func try(t *testing.T, files map[string]string, o Options) (loaded, error) {
	t.Helper()
	dir := folder(t, files)
	for _, name := range Pick(sortedKeys(files)) {
		o.Files = append(o.Files, filepath.Join(dir, name))
	}
	p, err := Load(t.Context(), o)
	l := loaded{Project: p, apps: map[dcos.AppID]dcos.App{}, jobs: map[dcos.JobID]dcos.Job{}, said: p.Warnings.Error()}
	if err != nil {
		l.said = err.Error()
	}
	l.said = strings.ReplaceAll(l.said, dir+"/", "")
	for _, d := range p.Documents {
		r := &app.Reading{Strict: true}
		switch d.Kind {
		case manifest.App:
			a, err := r.Parse("", d.JSON)
			if l.apps[a.ID] = a; err != nil {
				t.Errorf("%s: %v", d.JSON, err)
			}
		case manifest.Job:
			j, err := r.ParseJob("", d.JSON)
			if l.jobs[j.ID] = j; err != nil {
				t.Errorf("%s: %v", d.JSON, err)
			}
		default:
		}
	}
	return l, err
}

func mustLoad(t *testing.T, files map[string]string) loaded {
	t.Helper()
	l, err := try(t, files, Options{})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// has checks the JSON at a pointer in the document with an id.
func (l loaded) has(t *testing.T, id, pointer, want string) {
	t.Helper()
	for _, d := range l.Documents {
		var v any
		var top struct{ ID string }
		if json.Unmarshal(d.JSON, &v) != nil || json.Unmarshal(d.JSON, &top) != nil || top.ID != id {
			continue
		}
		for name := range strings.SplitSeq(pointer, "/") {
			o, _ := v.(object)
			v = o[name]
		}
		if got, _ := json.Marshal(v); string(got) != want {
			t.Errorf("%s of %s:\n got %s\nwant %s", pointer, id, got, want)
		}
		return
	}
	t.Errorf("there is no document %s", id)
}

func (l loaded) says(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(l.said, text) {
			t.Errorf("%q is missing in:\n%s", text, l.said)
		}
	}
}

// web returns a file with one service, whose keys begin in line 4.
func web(lines ...string) map[string]string {
	return map[string]string{"compose.yaml": fmt.Sprintf("services:\n  web:\n    image: nginx\n    %s\n", strings.Join(lines, "\n    "))}
}
