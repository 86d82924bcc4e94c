package build

import (
	"bytes"
	"encoding/json"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/client"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// read returns a folder with files, which are given as names and texts.
func read(t *testing.T, files ...string) *Folder {
	t.Helper()
	f := &Folder{Dir: t.TempDir()}
	for files = append(files, "Dockerfile", "FROM scratch"); len(files) > 0; files = files[2:] {
		at := filepath.Join(f.Dir, files[0])
		must(t, os.MkdirAll(filepath.Dir(at), 0o755))
		must(t, os.WriteFile(at, []byte(files[1]), 0o600))
	}
	must(t, f.Read(t.Context(), ""))
	return f
}

func TestIgnoredFilesNeitherTravelNorCount(t *testing.T) {
	t.Parallel()
	with := func(log, code string) *Folder {
		return read(t, ".dockerignore", "\ufeff# note\r\n.*\r\n/log\r\n!log/.keep\r\n**/*.tmp\r\n", ".git/x", log, "log/.keep", "", "log/a", log, "src/a.tmp", log, "src/a", code)
	}
	f, paths := with("1", "1"), []string{}
	for _, file := range f.Files {
		paths = append(paths, file.Path)
	}
	if got := strings.Join(paths, " "); got != "Dockerfile log log/.keep src src/a" {
		t.Errorf("the context has %s", got)
	}
	if tag := Tag(&f.NewBuild); tag != Tag(&with("2", "1").NewBuild) || tag == Tag(&with("1", "2").NewBuild) {
		t.Error("the tag does not follow the context")
	}
	for _, i := range []int{-1, 1, len(f.Files)} {
		if f.Send(new(bytes.Buffer), []int{i}) == nil {
			t.Errorf("entry %d was sent", i)
		}
	}
}

func FuzzCheckedFilesStayInTheContext(f *testing.F) {
	for _, seed := range []string{`[{"path":"a"},{"path":"a/b"}]`, `[{"path":"../a"}]`, `[{"path":"a","target":"/"},{"path":"a/b"}]`, `[{"path":"a","target":"/"},{"path":"a"}]`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		b := client.NewBuild{Dockerfile: "FROM scratch"}
		if json.Unmarshal(text, &b.Files) != nil || Check(&b) != nil {
			return
		}
		links := map[string]bool{"..": true, "/": true}
		for _, file := range b.Files {
			for at := path.Clean(file.Path); at != "."; at = path.Dir(at) {
				if links[at] {
					t.Fatalf("%q leads through %q", file.Path, at)
				}
			}
			links[file.Path] = file.Target != ""
		}
	})
}
