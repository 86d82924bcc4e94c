package workloads

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/manifest/compose"
	"github.com/dcos-go/dcos/pkg/master/workloads/apply"
)

// bundle is what files ask of a cluster.
type bundle struct {
	source    string // the name by which the cluster remembers them
	documents []manifest.Document
	// values holds the values of secrets by their ids. Each has a document of the kind secret.
	values             map[string][]byte
	problems, warnings manifest.Problems
	off                map[string]manifest.Problem // see compose.Project
	// gaps are the places where definitions may be missing. They are among the warnings, and forbid pruning.
	gaps manifest.Problems
	// pasted holds what input.Pasted has found: warnings, or the cause if their file has problems.
	pasted manifest.Problems
	// filled holds, for each text that had variables, their values.
	filled map[string][]string
}

// maxWalked bounds the entries of the folders that one command reads.
const maxWalked = 50_000

// fileReader reads the files and folders that a user has named.
type fileReader struct {
	bundle
	e             *cmdline.Env
	options       compose.Options
	composed      []string // the compose files among them
	stdin         []byte
	home          string          // the folder of the argument that is being read
	variables     bool            // all definitions have them
	seen          map[string]bool // real paths
	walked, bytes int
	files         int // those with definitions, and all that were named again
}

// readBundle reads files and folders; "-" is standard input. name is that of a compose project, or "".
func readBundle(ctx context.Context, e *cmdline.Env, args []string, name string, o compose.Options) bundle {
	o.Name, o.Environ = name, e.Environ
	r := &fileReader{e: e, options: o, seen: map[string]bool{}, bundle: bundle{filled: map[string][]string{}}}
	// Beside a compose file, --env-file is only for that.
	r.variables = o.Environment != "" || len(o.EnvFiles) > 0 && !slices.ContainsFunc(args, isCompose)
	for _, arg := range args {
		before := r.taken()
		r.home = filepath.Dir(arg)
		switch info, err := os.Stat(arg); {
		case arg == "-":
			r.standardInput()
		case err != nil:
			r.fail(arg, err)
		case !info.IsDir():
			r.file(arg, true)
		default:
			r.project(arg)
		}
		if r.taken() == before {
			r.gap(arg, "it holds no definitions")
		}
	}
	if len(r.composed) > 0 {
		r.options.Files, r.options.Stdin = r.composed, r.stdin
		c := readCompose(ctx, r.options)
		r.source, r.values, r.off, r.documents = c.source, c.values, c.off, append(c.documents, r.documents...)
		r.problems, r.warnings = append(r.problems, c.problems...), append(r.warnings, c.warnings...)
	} else if len(o.Profiles) > 0 {
		r.warn("", "--profile has no effect: it is for compose files")
	}
	return r.bundle
}

// taken grows with everything that is read, refused or met again.
func (r *fileReader) taken() int { return r.files + len(r.composed) + len(r.problems) + len(r.gaps) }

func (r *fileReader) warn(name, text string) {
	r.warnings = append(r.warnings, manifest.Problem{File: name, Text: text})
}

func (r *fileReader) gap(name, text string) {
	r.warn(name, text)
	r.gaps = append(r.gaps, manifest.Problem{File: name, Text: text})
}

func (r *fileReader) fail(name string, err error) {
	if inner := new(fs.PathError); errors.As(err, &inner) {
		err = inner.Err
	}
	r.problems = append(r.problems, manifest.Problem{File: name, Text: err.Error()})
}

// first reports whether a file or folder has not been read yet, under any name.
func (r *fileReader) first(name string) bool {
	key := realPath(name)
	if r.seen[key] {
		r.files++
	}
	defer func() { r.seen[key] = true }()
	return !r.seen[key]
}

func realPath(name string) string {
	abs, err := filepath.Abs(name)
	if err != nil {
		return name
	}
	resolved, _ := filepath.EvalSymlinks(abs) // "" for a pipe
	return cmp.Or(resolved, abs)
}

func (r *fileReader) standardInput() {
	const name = "standard input"
	if r.e.TTY {
		fmt.Fprintln(r.e.Err, "Reading JSON or YAML from standard input; finish with Ctrl-D")
	}
	text, err := io.ReadAll(io.LimitReader(r.e.In, manifest.MaxFile+1))
	switch {
	case err != nil:
		r.fail(name, err)
	case manifest.IsCompose(name, text):
		r.composed, r.stdin = append(r.composed, "-"), text
	default:
		r.add(name, text)
	}
}

// file reads a file, which the user has named or which lies in a folder.
func (r *fileReader) file(name string, named bool) {
	if !r.first(name) {
		return
	}
	text, err := readAtMost(name, manifest.MaxFile+1)
	switch {
	case err != nil:
		r.fail(name, err)
	case len(text) == 0: // an editor or a redirection may just have emptied it
		r.fail(name, errors.New("it is empty: remove it, or write a definition into it"))
	case !manifest.IsCompose(name, text):
		r.add(name, text)
	case named:
		r.composed = append(r.composed, name)
	default:
		r.fail(name, fmt.Errorf("this is a compose file: apply it by its own name, or name it in %s", manifest.IgnoreFile))
	}
}

func readAtMost(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, limit))
}

func (r *fileReader) add(name string, text []byte) {
	if r.bytes > apply.MaxBytes {
		return
	}
	r.files++
	plain, err := input.Text(text) // Read reports it
	if line, words := input.Pasted(plain); line > 0 {
		r.pasted = append(r.pasted, manifest.Problem{File: name, Line: line, Text: words})
	} else if err == nil && len(bytes.TrimSpace(plain)) == 0 {
		r.gap(name, "it is blank")
	}
	docs, problems := r.reader(plain).Read(name, text)
	r.documents, r.problems = append(r.documents, docs...), append(r.problems, problems...)
	for _, doc := range docs {
		r.bytes += len(doc.JSON)
	}
	if r.bytes > apply.MaxBytes {
		r.fail(name, fmt.Errorf("with this file the definitions have more than %d MiB: apply them in parts", apply.MaxBytes>>20))
	}
}

// composeProject takes the compose files at the top of a folder, and reports whether there are any.
// The other files there are those of the project's programs.
func (r *fileReader) composeProject(dir string) bool {
	entries, _ := os.ReadDir(dir) // folder reports the error
	ignored := readIgnored(dir)
	var found, others []string
	for _, entry := range entries {
		switch name := filepath.Join(dir, entry.Name()); {
		case ignored.covers(name):
		case manifest.HasComposeName(name):
			found = append(found, name)
		case entry.Type().IsRegular() && !isLitter(entry.Name()) && mayDefine(name):
			others = append(others, name)
		}
	}
	if len(found) == 0 {
		return false
	}
	// Otherwise a compose file that is added for work on a laptop would take the place of the application.
	if i := slices.IndexFunc(others, holdsDefinition); i >= 0 {
		r.fail(others[i], fmt.Errorf("this definition lies beside the compose file %s, and a folder is read as only one of the two: name the files to apply, or name the others in %s",
			filepath.Base(found[0]), manifest.IgnoreFile))
		return true
	}
	r.composed = append(r.composed, r.pickCompose(dir, found)...)
	return true
}

// mayDefine reports whether a name ends like that of a file with definitions.
func mayDefine(name string) bool {
	return slices.Contains([]string{".json", ".yaml", ".yml"}, strings.ToLower(filepath.Ext(name)))
}

// holdsDefinition reports whether a file is plainly meant for dcos: it has an id that is a path.
func holdsDefinition(name string) bool {
	text, _ := readAtMost(name, manifest.MaxFile+1) // what cannot be read has none
	docs, _ := manifest.Read(name, text)
	return slices.ContainsFunc(docs, func(doc manifest.Document) bool {
		var named struct{ ID string }
		return json.Unmarshal(doc.JSON, &named) == nil && strings.HasPrefix(named.ID, "/")
	})
}

// folder reads the definitions in a folder and below it.
func (r *fileReader) folder(dir string, above []ignoreList) {
	if !r.first(dir) {
		return
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		r.fail(dir, err)
	} else if len(entries) == 0 && standsForMore(dir) {
		r.gap(dir, "this link or submodule is empty")
	}
	lists := append(slices.Clip(above), readIgnored(dir))
	for _, entry := range entries {
		name := filepath.Join(dir, entry.Name())
		if r.walked++; r.walked == maxWalked {
			r.fail(dir, fmt.Errorf("there are more than %d files: name the folder that holds the definitions", maxWalked))
		}
		if r.walked >= maxWalked || isLitter(entry.Name()) || slices.ContainsFunc(lists, func(l ignoreList) bool { return l.covers(name) }) {
			continue
		}
		switch info, err := os.Stat(name); {
		case err == nil && info.IsDir():
			r.folder(name, lists)
		case err != nil && !mayDefine(name):
			r.gap(name, fmt.Sprintf("it cannot be followed (%v), and may be a folder", errors.Unwrap(err)))
		case !mayDefine(name):
		case err != nil:
			r.fail(name, err)
		case info.Mode().IsRegular():
			r.file(name, false)
		default:
			r.gap(name, "it is no plain file, and is not read")
		}
	}
}

// standsForMore reports whether a folder gets its files from elsewhere: it is a link, or a submodule of git.
func standsForMore(dir string) bool {
	if _, err := os.Readlink(dir); err == nil {
		return true
	}
	dir = realPath(dir)
	for top := filepath.Dir(dir); top != filepath.Dir(top); top = filepath.Dir(top) {
		text, _ := readAtMost(filepath.Join(top, ".gitmodules"), 1<<20) // most folders have none
		for line := range strings.Lines(string(text)) {
			if key, value, _ := strings.Cut(line, "="); strings.TrimSpace(key) == "path" && filepath.Join(top, strings.Trim(value, " \t\r\n\"")) == dir {
				return true
			}
		}
	}
	return false
}

// isLitter reports whether a name is that of a hidden file, of what editors and archivers leave
// behind, or of a schema.
func isLitter(name string) bool {
	return strings.ContainsAny(name[:1], ".~#") || name == "__MACOSX" || name == "node_modules" || strings.HasSuffix(strings.ToLower(name), ".schema.json")
}

// ignoreList holds the patterns of a folder's manifest.IgnoreFile.
type ignoreList struct {
	dir      string
	patterns []string
}

func readIgnored(dir string) ignoreList {
	list := ignoreList{dir: dir}
	text, _ := readAtMost(filepath.Join(dir, manifest.IgnoreFile), 1<<16) // without it, more is read and refused
	text, _ = input.Text(text)
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSuffix(strings.TrimSpace(line), "/"); line != "" && line[0] != '#' {
			list.patterns = append(list.patterns, line)
		}
	}
	return list
}

// covers reports whether a pattern matches a file's name, or its path from the list's folder.
func (l ignoreList) covers(name string) bool {
	return slices.ContainsFunc(l.patterns, func(pattern string) bool {
		rel, _ := filepath.Rel(l.dir, name) // it lies below
		if !strings.Contains(pattern, "/") {
			rel = filepath.Base(name)
		}
		ok, _ := path.Match(strings.TrimPrefix(pattern, "/"), filepath.ToSlash(rel)) // a malformed pattern matches nothing
		return ok
	})
}

// maxSourceName bounds the name that is made from those of files.
const maxSourceName = 50

// sourceOf returns how the cluster knows the files and folders that a user has named. A name, if
// given, stands for them wherever they are. It returns nil for standard input without a name.
func sourceOf(args []string, name, project string) *client.Source {
	if name != "" {
		return &client.Source{Name: name}
	}
	if slices.Contains(args, "-") && project == "" {
		return nil
	}
	host, _ := os.Hostname() // without it, the paths must do
	var source client.Source
	var paths, names []string
	for _, arg := range args {
		paths = append(paths, realPath(arg))
	}
	slices.Sort(paths)
	for i, p := range paths {
		names = append(names, filepath.Base(p))
		for dir := filepath.Dir(p); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			source.Within = append(source.Within, filepath.Base(dir))
		}
		if project != "" && manifest.HasComposeName(p) { // a project is the same by its folder and by its file
			paths[i] = filepath.Dir(p)
		}
	}
	slices.Sort(source.Within)
	source.Within = slices.Compact(source.Within)
	source.Name = cmdline.Truncate(cmp.Or(project, strings.Join(slices.Compact(names), "+")), maxSourceName)
	source.Within = slices.DeleteFunc(source.Within, func(name string) bool { return name == source.Name })
	source.Place = fmt.Sprintf("%.8x", sha256.Sum256([]byte(host+"\n"+strings.Join(slices.Compact(paths), "\n"))))
	return &source
}
