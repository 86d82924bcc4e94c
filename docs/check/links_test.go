package check

import (
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

type target struct{ file, anchor string }

// links returns where the links of a page lead within the repository.
func (p page) links() (all []target) {
	for _, m := range link.FindAllStringSubmatch(span.ReplaceAllString(p.prose, ""), -1) {
		switch file, anchor, _ := strings.Cut(m[1], "#"); {
		case file == "":
			all = append(all, target{p.path, anchor})
		case !strings.Contains(file, "://"):
			all = append(all, target{path.Join(path.Dir(p.path), file), anchor})
		}
	}
	return all
}

func exists(name string) bool {
	_, err := os.Stat(path.Join(root, name))
	return err == nil
}

func TestLinksLeadSomewhere(t *testing.T) {
	all := pages(t)
	check := func(p page) (found []string) {
		for _, to := range p.links() {
			if !exists(to.file) {
				found = append(found, "there is no file "+to.file)
			} else if to.anchor != "" && !slices.Contains(all[to.file].anchors, to.anchor) {
				found = append(found, fmt.Sprintf("%s has no heading #%s", to.file, to.anchor))
			}
		}
		return found
	}
	eachPage(t, check)
	finds(t, check, "[a](nowhere.md)", "[a](install.md#nowhere)")
}

func TestEveryPageIsInAnIndex(t *testing.T) {
	all, listed := pages(t), map[string]bool{}
	var list func(name string)
	list = func(name string) {
		if listed[name] {
			return
		}
		if listed[name] = true; path.Base(name) == "README.md" {
			for _, to := range all[name].links() {
				list(to.file)
			}
		}
	}
	list("README.md")
	eachPage(t, func(p page) []string {
		if !listed[p.path] {
			return []string{"no index leads from the README to this page: list it in a README.md"}
		}
		return nil
	})
}

func TestPagesThatTheProgramNamesExist(t *testing.T) {
	named := regexp.MustCompile(`\bdocs/[\w/-]+\.md`)
	for file, text := range readAll(t, `^(pkg|installer|packages|ui)/`) {
		if !strings.Contains(text, "docs/") { // far quicker than the expression
			continue
		}
		for _, name := range named.FindAllString(text, -1) {
			if !exists(name) {
				t.Errorf("%s names %s, which does not exist", file, name)
			}
		}
	}
}

// An integration test that reads a page, or a section of one, fails unless it takes all of its sh blocks.
func TestEveryExampleHasATestThatRunsIt(t *testing.T) {
	call, run := regexp.MustCompile(`readRunbook\(t, "([^)]+)"\)`), map[string]bool{}
	for _, text := range readAll(t, `^integration/\w+_test\.go$`) {
		for _, m := range call.FindAllStringSubmatch(text, -1) {
			for place := range strings.SplitSeq(m[1], `", "`) {
				run[path.Join("docs", place)] = true
			}
		}
	}
	stale := maps.Clone(run)
	check := func(p page) (found []string) {
		for _, s := range p.sections() {
			if !slices.ContainsFunc(s.blocks, func(b block) bool { return b.language == "sh" }) {
				continue
			}
			delete(stale, p.path)
			delete(stale, s.path)
			if !run[p.path] && !run[s.path] {
				found = append(found, "no integration test calls readRunbook for "+s.path)
			}
		}
		return found
	}
	eachPage(t, check)
	for place := range stale {
		t.Errorf("an integration test reads %s, where there are no examples", place)
	}
	finds(t, check, "```sh\ndcos status\n```", "# A\n\n## B\n\n```sh\ndcos status\n```")
}

func anyContains(texts map[string]string, part string) bool {
	for _, text := range texts {
		if strings.Contains(text, part) {
			return true
		}
	}
	return false
}
