package check

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/dcos-go/dcos/pkg/cli"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/config"
)

// programWords returns all words in the sources of the program and in facts/external.txt.
func programWords(t *testing.T) map[string]bool {
	t.Helper()
	words := map[string]bool{}
	between := func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	for name, text := range readAll(t, `^(pkg|installer|packages|\.ci)/|^docs/check/facts/external\.txt$`) {
		if !strings.HasSuffix(name, "_test.go") && !strings.Contains(name, "/testdata/") {
			for w := range strings.FieldsFuncSeq(text, between) {
				words[w] = true
			}
		}
	}
	for _, k := range config.Keys() {
		words[k.Env()] = true
	}
	return words
}

// routed returns a function that reports whether "METHOD /path" is in the reference of
// routes, which an integration test compares with a running master.
func routed(t *testing.T) func(string) bool {
	t.Helper()
	mux, known := http.NewServeMux(), map[string]bool{}
	for _, m := range regexp.MustCompile("(?m)^\\| `(/[^`]+)` \\| ([A-Z, ]+) \\|").FindAllStringSubmatch(read(t, "docs/reference/routes.md"), -1) {
		for method := range strings.SplitSeq(m[2], ", ") {
			// The API of services and the apps behind the login share a pattern.
			if pattern := method + " " + strings.Replace(m[1], "{name...}", "{path...}", 1); !known[pattern] {
				known[pattern] = true
				mux.Handle(pattern, http.NotFoundHandler())
			}
		}
	}
	return func(request string) bool {
		method, path, _ := strings.Cut(request, " ")
		_, pattern := mux.Handler(&http.Request{Method: method, URL: &url.URL{Path: strings.TrimPrefix(path, "/service/marathon")}})
		return pattern != ""
	}
}

func TestNamesInCodeSpansExist(t *testing.T) {
	words, tests, makefile := programWords(t), readAll(t, `^(pkg|installer|packages|ui|integration)/.*_test\.go$`), read(t, "Makefile")
	tree, _ := cli.Commands(&cmdline.Env{})
	tree.InitDefaultHelpFlag()
	external := strings.Fields(read(t, "docs/check/facts/external.txt"))
	kinds := map[string]struct {
		form   *regexp.Regexp
		exists func(string) bool
	}{
		"flag": {regexp.MustCompile(`^--([\w-]+)`), func(name string) bool {
			return slices.Contains(external, "--"+name) || slices.ContainsFunc(commands(tree), func(c *cobra.Command) bool { return c.Flag(name) != nil })
		}},
		"key, field or variable": {regexp.MustCompile(`^[$"]?([a-z]+[_A-Z]\w+|DCOS_\w+)"?(?:$|[:=])`), func(name string) bool { return words[name] }},
		"route":                  {regexp.MustCompile(`^((?:GET|POST|PUT|PATCH|DELETE) /[^?\s]*)`), routed(t)},
		"test":                   {regexp.MustCompile(`^((?:Test|Fuzz|Benchmark)[A-Z]\w+)`), func(name string) bool { return anyContains(tests, "func "+name) }},
		"file":                   {regexp.MustCompile(`^((?:pkg|docs|installer|integration|packages|\.ci)/[a-z0-9_/.-]+)$`), exists},
		"target of make":         {regexp.MustCompile(`^make ([a-z]+)`), func(name string) bool { return strings.Contains(makefile, "\n"+name+":") }},
	}
	check := func(p page) (found []string) {
		for _, kind := range slices.Sorted(maps.Keys(kinds)) {
			for _, s := range p.spans {
				if m := kinds[kind].form.FindStringSubmatch(s); m != nil && !kinds[kind].exists(m[1]) {
					found = append(found, fmt.Sprintf("`%s`: there is no such %s", s, kind))
				}
			}
		}
		return found
	}
	eachPage(t, check)
	finds(t, check, "`--loud`", "`history_weeks: 2`", "`maxInstanceCount`", "`DCOS_LOUD`", "`PUT /dcos/v1/nodes`",
		"`GET /dcos/v1/nothing`", "`TestOfNothing`", "`pkg/util`", "`make tea`")
}
