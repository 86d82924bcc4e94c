package hunt

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
)

// overlay has the texts that replace files in a build, by their paths.
type overlay map[string]string

// plant returns the source with the bug. It returns an error unless the source
// has the text to be replaced exactly once.
func (m mutant) plant(source string) (string, error) {
	if n := strings.Count(source, m.before); n != 1 {
		return "", fmt.Errorf("sim: mutant %s: the text to be replaced occurs %d times in %s, expected once: update the mutant", m.name, n, m.file)
	}
	return strings.Replace(source, m.before, m.after, 1), nil
}

// buildAlone builds the simulator with this bug only.
func (m mutant) buildAlone(ctx context.Context, root, program string) error {
	place := filepath.Join(root, m.file)
	source, err := os.ReadFile(place)
	if err != nil {
		return fmt.Errorf("sim: mutant %s: %w", m.name, err)
	}
	text, err := m.plant(string(source))
	if err != nil {
		return err
	}
	return overlay{place: text}.build(ctx, root, program)
}

// switchFile is added to each package with dormant bugs.
const switchFile = "package %s\n\nimport (\"os\"; \"path/filepath\")\n\nvar plantedBug = filepath.Base(os.Args[0])\n"

// dormant plants bugs so that each is active only in a program that has its name. Then one
// build serves them all: compiling takes much longer than finding most bugs. It leaves out
// those that do not fit their file, or change more than the body of one function.
func dormant(root string, all []mutant) (o overlay, planted map[string]bool) {
	o, planted = overlay{}, map[string]bool{}
	branches := map[string]map[int]string{} // by file and offset
	for _, m := range all {
		place := filepath.Join(root, m.file)
		source, err := os.ReadFile(place)
		if err != nil {
			continue // buildAlone reports it
		}
		pkg, at, branch := m.branch(string(source))
		if branch == "" {
			continue
		}
		if branches[place] == nil {
			branches[place] = map[int]string{}
		}
		branches[place][at] += branch
		o[place], o[filepath.Join(filepath.Dir(place), "planted_bug.go")] = string(source), fmt.Sprintf(switchFile, pkg)
		planted[m.name] = true
	}
	for place, byOffset := range branches {
		for _, at := range slices.Backward(slices.Sorted(maps.Keys(byOffset))) {
			o[place] = o[place][:at] + byOffset[at] + o[place][at:]
		}
	}
	return o, planted
}

// branch returns the statement that runs the body of a function with the bug in place of the
// real one, and the offset at which that body starts. It returns "" if there is no such function.
func (m mutant) branch(source string) (pkg string, at int, statement string) {
	text, err := m.plant(source)
	if err != nil {
		return "", 0, ""
	}
	file, err := parser.ParseFile(token.NewFileSet(), m.file, text, parser.SkipObjectResolution)
	if err != nil {
		return "", 0, ""
	}
	offset := func(p token.Pos) int { return int(p - file.FileStart) }
	for _, d := range file.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok || f.Body == nil {
			continue
		}
		start, end := offset(f.Body.Lbrace)+1, offset(f.Body.End())
		if !strings.HasPrefix(source, text[:start]) || !strings.HasSuffix(source, text[end:]) {
			continue
		}
		// The directive makes errors of the compiler name the bug.
		format := "if plantedBug == %[1]q { /*line %[1]s:1*/ return func()%[2]s() }; /*line %[3]s:%[4]d*/"
		if f.Type.Results == nil {
			format = "if plantedBug == %[1]q { /*line %[1]s:1*/ func()%[2]s(); return }; /*line %[3]s:%[4]d*/"
		}
		line := 1 + strings.Count(source[:start], "\n")
		return file.Name.Name, start, fmt.Sprintf(format, m.name, text[offset(f.Type.Params.End()):end], filepath.Base(m.file), line)
	}
	return "", 0, ""
}

// build builds the simulator. It writes files beside program, and none in the source tree.
func (o overlay) build(ctx context.Context, root, program string) error {
	replace := map[string]string{}
	for place, text := range o {
		file := fmt.Sprintf("%s.%d.go", program, len(replace))
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			return err
		}
		replace[place] = file
	}
	spec, err := json.Marshal(map[string]any{"Replace": replace})
	if err := errors.Join(err, os.WriteFile(program+".json", spec, 0o600)); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-overlay", program+".json", "-o", program)
	cmd.Dir = root
	cmd.Args = append(append(cmd.Args, ownBuildFlags()...), "./pkg/sim/simmain")
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("sim: build with planted bugs: %w\n%s", err, text)
	}
	return nil
}

// ownBuildFlags returns the flags with which a build finds this program's packages in the cache.
func ownBuildFlags() (flags []string) {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "-tags" || s.Key == "-trimpath" {
				flags = append(flags, s.Key+"="+s.Value)
			}
		}
	}
	return flags
}
