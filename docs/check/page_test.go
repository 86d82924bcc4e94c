package check

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

const root = "../.."

var (
	fence   = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```$|\n\n()((?:    [^\n]*\n)+)")
	span    = regexp.MustCompile("`[^`]+`")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	item    = regexp.MustCompile(`(?m)^(#+ | *)\d+\. `)
)

// page is a Markdown file, taken apart.
type page struct {
	path    string // in the repository
	text    string
	prose   string // all but the blocks, in one line
	blocks  []block
	spans   []string
	anchors []string
}

type block struct{ language, text string }

func parsePage(name, text string) page {
	p := page{path: name, text: text}
	for _, m := range fence.FindAllStringSubmatch(text, -1) {
		p.blocks = append(p.blocks, block{m[1], m[2] + m[4]})
	}
	text = fence.ReplaceAllString(text, "\n")
	for _, m := range heading.FindAllStringSubmatch(text, -1) {
		p.anchors = append(p.anchors, anchor(m[1]))
	}
	p.prose = oneLine(item.ReplaceAllString(text, "$1"))
	for _, s := range span.FindAllString(p.prose, -1) {
		p.spans = append(p.spans, strings.ReplaceAll(strings.Trim(s, "`"), `\|`, "|"))
	}
	return p
}

// sections splits a page at its second-level headings. The path of each part ends in "#" and its
// anchor, except that of the part before the first heading.
func (p page) sections() []page {
	parts := strings.Split(p.text, "\n## ")
	all := []page{parsePage(p.path, parts[0])}
	for _, text := range parts[1:] {
		title, _, _ := strings.Cut(text, "\n")
		all = append(all, parsePage(p.path+"#"+anchor(title), text))
	}
	return all
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

var punctuation = regexp.MustCompile(`[^\pL\pN_ -]`)

// anchor returns the name by which links refer to a heading.
func anchor(title string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}

// files lists the files of the repository, without what is built or downloaded.
var files = sync.OnceValue(func() (all []string) {
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !d.IsDir():
			all = append(all, name)
		case slices.Contains([]string{".git", "bin", "dist", "node_modules"}, d.Name()):
			return fs.SkipDir
		}
		return nil
	})
	if err != nil {
		panic(err)
	}
	return all
})

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(path.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// readAll returns the text of all files whose path matches a pattern.
func readAll(t *testing.T, pattern string) map[string]string {
	t.Helper()
	re, all := regexp.MustCompile(pattern), map[string]string{}
	for _, name := range files() {
		if re.MatchString(name) {
			all[name] = read(t, name)
		}
	}
	if len(all) == 0 {
		t.Fatalf("no file matches %s", pattern)
	}
	return all
}

// parsedPages is shared by all tests, which run in turn and only read it.
var parsedPages map[string]page

// pages returns the manual and the pages in the top directory, by path.
func pages(t *testing.T) map[string]page {
	t.Helper()
	if parsedPages != nil {
		return parsedPages
	}
	all := map[string]page{}
	for name, text := range readAll(t, `^(docs/.*|[^/]*)\.md$`) {
		all[name] = parsePage(name, text)
	}
	parsedPages = all
	return all
}

// eachPage reports what a check finds, in a subtest for each page.
func eachPage(t *testing.T, check func(page) []string) {
	t.Helper()
	for name, p := range pages(t) {
		t.Run(strings.ReplaceAll(name, "/", ":"), func(t *testing.T) {
			for _, finding := range check(p) {
				t.Error(finding)
			}
		})
	}
}

// finds checks that a check finds the mistake in each of the texts.
func finds(t *testing.T, check func(page) []string, wrong ...string) {
	t.Helper()
	for _, text := range wrong {
		if len(check(parsePage("docs/planted.md", text))) == 0 {
			t.Errorf("the mistake in %q was not found", text)
		}
	}
}
