package check

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/config"
)

const module = "github.com/dcos-go/dcos/"

var errNotOurs = errors.New("not a number of the program")

// sources looks up the values that facts refer to; see the package comment.
type sources struct {
	set      *token.FileSet
	info     *types.Info
	packages map[string]*types.Package
	syntax   map[*types.Package][]*ast.File
}

func newSources() *sources {
	return &sources{
		set:      token.NewFileSet(),
		info:     &types.Info{Types: map[ast.Expr]types.TypeAndValue{}},
		packages: map[string]*types.Package{},
		syntax:   map[*types.Package][]*ast.File{},
	}
}

var inUnit = regexp.MustCompile(`^(.*) in ((?:` + anyOf(units) + `)s?)$`)

func (s *sources) value(source string) (string, error) {
	if m := inUnit.FindStringSubmatch(source); m != nil {
		n, err := s.value(m[1])
		return n + " " + m[2], err
	}
	kind, rest, _ := strings.Cut(source, " ")
	first, second, _ := strings.Cut(rest, " ")
	switch kind {
	case "example", "external":
		return "", errNotOurs
	case "key":
		return keyDefault(rest)
	case "flag":
		return flagDefault(rest)
	case "option":
		return optionDefault(first, second)
	case "file":
		return inFile(first, second)
	}
	return s.constant(kind, rest)
}

func keyDefault(name string) (string, error) {
	for _, k := range config.Keys() {
		if k.Name == name {
			return k.Default, nil
		}
	}
	return "", fmt.Errorf("there is no key %s", name)
}

func flagDefault(line string) (string, error) {
	command, name, _ := strings.Cut(line, " --")
	c, rest, err := find(strings.Fields(command)...)
	if err != nil || len(rest) > 0 || c.Flag(name) == nil {
		return "", fmt.Errorf("there is no flag dcos %s", line)
	}
	return c.Flag(name).DefValue, nil
}

// schema is the part of a package's config.json that describes one option.
type schema struct {
	Properties map[string]schema
	Default    json.RawMessage
}

func optionDefault(pkg, name string) (string, error) {
	releases, _ := filepath.Glob(path.Join(root, "packages/*", pkg, "*/config.json")) // fails only for a bad pattern
	if len(releases) == 0 {
		return "", fmt.Errorf("there is no package %s", pkg)
	}
	var option schema
	text, err := os.ReadFile(releases[len(releases)-1])
	if err := errors.Join(err, json.Unmarshal(text, &option)); err != nil {
		return "", err
	}
	for part := range strings.SplitSeq(name, ".") {
		option = option.Properties[part]
	}
	if option.Default == nil {
		return "", fmt.Errorf("%s has no option %s with a default", pkg, name)
	}
	return strings.Trim(string(option.Default), `"`), nil
}

func inFile(name, pattern string) (string, error) {
	text, err := os.ReadFile(path.Join(root, name))
	if err != nil {
		return "", err
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return "", err
	}
	if m := re.FindSubmatch(text); len(m) > 1 {
		return string(m[1]), nil
	}
	return "", fmt.Errorf("nothing in %s matches a group of %s", name, pattern)
}

// Import type-checks a package from its source, so that unexported constants are known too.
// Of other modules it loads only what constants are made of, and ignores the errors that
// follow from that.
func (s *sources) Import(name string) (*types.Package, error) {
	if pkg, ok := s.packages[name]; ok {
		return pkg, nil
	}
	dir, ours := strings.CutPrefix(name, module)
	dir = path.Join(root, dir)
	if !ours {
		if name != "time" && name != "math" {
			return nil, errNotOurs
		}
		out, err := exec.Command("go", "list", "-f", "{{.Dir}}", name).Output()
		if err != nil {
			return nil, err
		}
		dir = strings.TrimSpace(string(out))
	}
	listed, err := build.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}
	var syntax []*ast.File
	for _, file := range slices.Concat(listed.GoFiles, listed.CgoFiles) {
		f, err := parser.ParseFile(s.set, path.Join(dir, file), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		syntax = append(syntax, f)
	}
	pkg, _ := (&types.Config{Importer: s, FakeImportC: true, Error: func(error) {}}).Check(name, s.set, syntax, s.info)
	s.packages[name], s.syntax[pkg] = pkg, syntax
	return pkg, nil
}

func (s *sources) constant(dir, expr string) (string, error) {
	pkg, err := s.Import(module + dir)
	if err != nil {
		return "", err
	}
	var values []string
	for _, f := range s.syntax[pkg] {
		if v, err := types.Eval(s.set, pkg, f.Name.Pos(), expr); err == nil && v.Value != nil {
			return format(v.Value), nil
		}
		nodes := []ast.Node{f}
		for name := range strings.SplitSeq(expr, ".") {
			nodes = given(nodes, name)
		}
		for _, n := range nodes {
			if e, ok := n.(ast.Expr); ok && s.info.Types[e].Value != nil {
				values = append(values, format(s.info.Types[e].Value))
			}
		}
	}
	if values = slices.Compact(values); len(values) != 1 {
		return "", fmt.Errorf("want one constant for %s in %s, found %q", expr, dir, values)
	}
	return values[0], nil
}

// given returns all that is declared as, or assigned to, a name within some nodes.
func given(within []ast.Node, name string) (found []ast.Node) {
	add := func(left ast.Expr, right ast.Node) {
		if strings.HasSuffix("."+types.ExprString(left), "."+name) {
			found = append(found, right)
		}
	}
	for _, top := range within {
		for n := range ast.Preorder(top) {
			switch n := n.(type) {
			case *ast.FuncDecl:
				add(n.Name, n)
			case *ast.KeyValueExpr:
				add(n.Key, n.Value)
			case *ast.ValueSpec:
				for i, v := range n.Values {
					add(n.Names[i], v)
				}
			case *ast.AssignStmt:
				for i, v := range n.Rhs {
					add(n.Lhs[i], v)
				}
			}
		}
	}
	return found
}

func format(v constant.Value) string {
	switch v.Kind() {
	case constant.String:
		return constant.StringVal(v)
	case constant.Float:
		f, _ := constant.Float64Val(v)
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	return v.String()
}
