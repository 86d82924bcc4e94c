package integration

import (
	"bufio"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	modulePath = "github.com/dcos-go/dcos"

	maxFileLines = 800
)

// row is a line of levels.txt.
type row struct {
	level int
	path  string // in the module
	kind  string // pure, step, edge, data or test; top for a name in the top directory
}

// sourceFile is a parsed Go file of the module.
type sourceFile struct {
	name      string // path in the module
	dir       string
	lines     int
	generated bool
	test      bool
	set       *token.FileSet
	tree      *ast.File
}

// at returns the position of a node as file:line.
func (f *sourceFile) at(n ast.Node) string {
	return fmt.Sprintf("%s:%d", f.name, f.set.Position(n.Pos()).Line)
}

// imports returns the import specs of the file by path.
func (f *sourceFile) imports() map[string]*ast.ImportSpec {
	m := make(map[string]*ast.ImportSpec)
	for _, spec := range f.tree.Imports {
		if p, err := strconv.Unquote(spec.Path.Value); err == nil {
			m[p] = spec
		}
	}
	return m
}

func TestImportsOfThisModuleFollowTheTable(t *testing.T) {
	t.Parallel()
	root := os.DirFS("..")
	table, err := readTable(root)
	if err != nil {
		t.Fatal(err)
	}
	files, err := readSources(root)
	if err != nil {
		t.Fatal(err)
	}
	if len(files) < 2 {
		t.Fatalf("found only %d Go files", len(files))
	}
	for _, finding := range checkTree(table, files) {
		t.Error(finding)
	}
	top, err := fs.ReadDir(root, ".")
	if err != nil {
		t.Fatal(err)
	}
	for _, finding := range checkTop(table, top) {
		t.Error(finding)
	}
}

func TestImportsTableAndTheTreeInTheManualAgree(t *testing.T) {
	t.Parallel()
	table, err := readTable(os.DirFS(".."))
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile("../docs/design/layout.md")
	if err != nil {
		t.Fatal(err)
	}
	_, tree, _ := strings.Cut(string(text), "```text\n")
	tree, _, _ = strings.Cut(tree, "```")
	shown, above := map[string]bool{}, []string{}
	for line := range strings.Lines(tree) {
		depth := (len(line) - len(strings.TrimLeft(line, " "))) / 2
		above = append(above[:depth], strings.Fields(line)[0])
		dir := path.Join(above...)
		shown[dir] = true
		if _, err := os.Stat(path.Join("..", dir)); err != nil {
			t.Errorf("docs/design/layout.md: %v", err)
		}
	}
	for dir := range table {
		if strings.HasPrefix(dir, "pkg/") && !shown[dir] {
			t.Errorf("docs/design/layout.md: %s has no line in the tree", dir)
		}
	}
}

// checkTop returns a finding for each unlisted name in the top directory, to keep
// that easy to survey.
func checkTop(table map[string]row, entries []fs.DirEntry) []string {
	var out []string
	for _, e := range entries {
		name := e.Name()
		if _, ok := table["/"+name]; !ok && name[0] != '.' && name != "bin" && name != "dist" {
			out = append(out, name+": not allowed in the top directory; integration/levels.txt lists what is")
		}
	}
	return out
}

// checkTree checks all rules. Each finding contains the position, the rule and the
// reason.
func checkTree(table map[string]row, files []*sourceFile) []string {
	var out []string
	for _, f := range files {
		r, ok := table[f.dir]
		if !ok {
			out = append(out, fmt.Sprintf("%s: package %s is not in integration/levels.txt: add it with its level and kind", f.name, f.dir))
			continue
		}
		out = append(out, checkImports(table, r, f)...)
		out = append(out, checkKind(r, f)...)
		if f.lines > maxFileLines && !f.generated {
			out = append(out, fmt.Sprintf("%s: %d lines, the limit is %d: split it by purpose", f.name, f.lines, maxFileLines))
		}
	}
	out = append(out, checkPackages(files)...)
	slices.Sort(out)
	return slices.Compact(out)
}

// checkImports checks imports against the levels. Test files of the product may
// import any package.
func checkImports(table map[string]row, from row, f *sourceFile) []string {
	if f.test && from.kind != "test" {
		return nil
	}
	var out []string
	for p, spec := range f.imports() {
		target, ours := strings.CutPrefix(p, modulePath+"/")
		if !ours {
			continue
		}
		to, ok := table[target]
		switch {
		case !ok:
			out = append(out, fmt.Sprintf("%s: imports %s, which is not in integration/levels.txt", f.at(spec), target))
		case from.kind == "test" && target != "pkg/client" && to.kind != "test":
			out = append(out, fmt.Sprintf("%s: imports %s: tests of the binary may only import pkg/client", f.at(spec), target))
		case reachesIntoARole(from.path, target):
			out = append(out, fmt.Sprintf("%s: imports %s, which belongs to one role: move what both need to a shared package", f.at(spec), target))
		case from.kind != "test" && to.level >= from.level:
			out = append(out, fmt.Sprintf("%s: %s (level %d) imports %s (level %d): packages may only import lower levels; to communicate upwards watch state, or define an interface in the consumer",
				f.at(spec), from.path, from.level, target, to.level))
		}
	}
	return out
}

// reachesIntoARole reports whether an import leads into pkg/master or pkg/agent from the other
// one, or from what both share.
func reachesIntoARole(from, to string) bool {
	top := func(dir string) string {
		name, _, _ := strings.Cut(strings.TrimPrefix(dir, "pkg/"), "/")
		return name
	}
	above := []string{"api", "node", "cli", "sim", "bench", "cmd", "docs"}
	return (top(to) == "master" || top(to) == "agent") && top(from) != top(to) && !slices.Contains(above, top(from))
}

// checkPackages checks rules that apply to packages as a whole.
func checkPackages(files []*sourceFile) []string {
	documented, seen := map[string]bool{}, map[string]bool{}
	for _, f := range files {
		seen[f.dir] = true
		documented[f.dir] = documented[f.dir] || f.tree.Doc != nil
	}
	var out []string
	for dir := range seen {
		if !documented[dir] {
			out = append(out, dir+": no package comment: state what it owns, what it guarantees and what it must not do")
		}
	}
	return out
}

// readTable parses levels.txt. The keys are paths for packages, and "/" followed by
// the name for entries of the top directory.
func readTable(root fs.FS) (map[string]row, error) {
	file, err := root.Open("integration/levels.txt")
	if err != nil {
		return nil, fmt.Errorf("read the table of packages: %w", err)
	}
	defer file.Close()
	table := make(map[string]row)
	lines := bufio.NewScanner(file)
	for n := 1; lines.Scan(); n++ {
		text, _, _ := strings.Cut(lines.Text(), "#")
		fields := strings.Fields(text)
		if len(fields) == 0 {
			continue
		}
		if len(fields) != 3 || !slices.Contains([]string{"pure", "step", "edge", "data", "test", "top"}, fields[2]) {
			return nil, fmt.Errorf("levels.txt:%d: want level, path and kind (pure, step, edge, data, test, top), got %q", n, text)
		}
		if fields[2] == "top" {
			table["/"+fields[1]] = row{path: fields[1], kind: "top"}
			continue
		}
		level, err := strconv.Atoi(fields[0])
		if err != nil {
			return nil, fmt.Errorf("levels.txt:%d: level: %w", n, err)
		}
		if _, twice := table[fields[1]]; twice {
			return nil, fmt.Errorf("levels.txt:%d: %s is listed twice", n, fields[1])
		}
		table[fields[1]] = row{level, fields[1], fields[2]}
	}
	return table, lines.Err()
}

// readSources parses all Go files of the module, regardless of build constraints.
func readSources(root fs.FS) ([]*sourceFile, error) {
	var out []*sourceFile
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		base := path.Base(name)
		if d.IsDir() {
			if name != "." && (base == "testdata" || base == "node_modules" || base == "vendor" || base[0] == '.' || base[0] == '_') {
				return fs.SkipDir
			}
			return nil
		}
		if path.Ext(base) != ".go" || base[0] == '.' || base[0] == '_' {
			return nil
		}
		f, err := readSource(root, name)
		if err == nil {
			out = append(out, f)
		}
		return err
	})
	return out, err
}

func readSource(root fs.FS, name string) (*sourceFile, error) {
	text, err := fs.ReadFile(root, name)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	set := token.NewFileSet()
	tree, err := parser.ParseFile(set, name, text, parser.ParseComments)
	if err != nil {
		return nil, fmt.Errorf("parse %s: %w", name, err)
	}
	return &sourceFile{
		name: name, dir: path.Dir(name), set: set, tree: tree,
		lines:     strings.Count(string(text), "\n"),
		generated: ast.IsGenerated(tree),
		test:      strings.HasSuffix(name, "_test.go"),
	}, nil
}
