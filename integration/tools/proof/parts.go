package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

const partsFile = "integration/parts.txt"

// part is a list of checks. A check is known by its text.
type part struct {
	name     string
	commands []string // calls of make
	tests    []string // of the package integration
}

// claim gives a part the things of a kind whose names begin with prefix.
type claim struct {
	part         *part
	kind, prefix string
	used         bool
}

// readParts returns the parts in the order of their file. It fails if a test or a
// fuzz target is in no part, or if a prefix selects nothing.
func readParts(tree fs.FS) ([]*part, error) {
	text, err := fs.ReadFile(tree, partsFile)
	if err != nil {
		return nil, err
	}
	var parts []*part
	var claims []*claim
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		if len(words) < 3 {
			return nil, fmt.Errorf("%s: %q: want a part, a kind and what to run", partsFile, words)
		}
		p := named(parts, words[0])
		if p == nil {
			p = &part{name: words[0]}
			parts = append(parts, p)
		}
		if words[1] == "make" {
			p.commands = append(p.commands, strings.Join(words[1:], " "))
			continue
		}
		for _, prefix := range words[2:] {
			claims = append(claims, &claim{part: p, kind: words[1], prefix: prefix})
		}
	}
	things, err := findThings(tree)
	if err != nil {
		return nil, err
	}
	return parts, assign(things, claims)
}

// assign gives each thing to the claim with the longest prefix.
func assign(things []thing, claims []*claim) error {
	slices.SortStableFunc(claims, func(a, b *claim) int { return len(b.prefix) - len(a.prefix) })
	var errs []error
	for _, t := range things {
		i := slices.IndexFunc(claims, func(c *claim) bool { return c.kind == t.kind && strings.HasPrefix(t.name, c.prefix) })
		if i < 0 {
			errs = append(errs, fmt.Errorf("%s %s is in no part: add it to %s", t.kind, t.name, partsFile))
			continue
		}
		claims[i].used = true
		if p := claims[i].part; t.kind == "test" {
			p.tests = append(p.tests, t.check)
		} else {
			p.commands = append(p.commands, t.check)
		}
	}
	for _, c := range claims {
		if !c.used {
			errs = append(errs, fmt.Errorf("%s: %s %s selects nothing: correct or remove it", partsFile, c.kind, c.prefix))
		}
	}
	return errors.Join(errs...)
}

// thing is something in the tree that a part must run.
type thing struct{ kind, name, check string }

func findThings(tree fs.FS) (things []thing, err error) {
	function := regexp.MustCompile(`\nfunc (Test|Fuzz)(\w+)\(\s*\w* ?\*\w+\.[TF]\b`)
	err = fs.WalkDir(tree, ".", func(file string, d fs.DirEntry, err error) error {
		dir := path.Dir(file)
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "bin", "node_modules", "testdata"}, d.Name()):
			return fs.SkipDir
		}
		if !strings.HasSuffix(file, "_test.go") {
			return nil
		}
		text, err := fs.ReadFile(tree, file)
		if strings.HasPrefix(string(text), "//go:build guest\n") { // `make guest` runs its tests
			return err
		}
		for _, m := range function.FindAllStringSubmatch(string(text), -1) {
			if fuzz := (thing{"fuzz", dir, "make fuzz UNIT=./" + dir}); m[1] == "Fuzz" && !slices.Contains(things, fuzz) {
				things = append(things, fuzz)
			} else if m[1] == "Test" && dir == "integration" {
				things = append(things, thing{"test", m[2], "Test" + m[2]})
			}
		}
		return err
	})
	return things, err
}

func named(parts []*part, name string) *part {
	if i := slices.IndexFunc(parts, func(p *part) bool { return p.name == name }); i >= 0 {
		return parts[i]
	}
	return nil
}

// choose returns the named parts, or all if there are no names.
func choose(all []*part, names []string) (chosen []*part, _ error) {
	if len(names) == 0 {
		return all, nil
	}
	for _, name := range names {
		p := named(all, name)
		if p == nil {
			return nil, fmt.Errorf("there is no part %q: see %s", name, partsFile)
		}
		chosen = append(chosen, p)
	}
	return chosen, nil
}
