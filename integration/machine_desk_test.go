package integration

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

var exampleAddress = regexp.MustCompile(`\b10\.0\.0\.|example\.com`)

// localize replaces texts in an example, given as pairs of old and new. It ends the test if
// an example address remains, since that may be somebody's machine.
func localize(t *testing.T, example string, pairs ...string) string {
	t.Helper()
	example = strings.NewReplacer(pairs...).Replace(example)
	if exampleAddress.MatchString(example) {
		t.Fatalf("an address is not that of a test host:\n%s", example)
	}
	return example
}

// using localizes the page's next block.
func (b *runbook) using(t *testing.T, pairs ...string) *runbook {
	t.Helper()
	if b.next < len(b.blocks) {
		b.blocks[b.next].commands = localize(t, b.blocks[b.next].commands, pairs...)
	}
	return b
}

// follow localizes the next block of a page and runs it on the desk.
func (d *desk) follow(b *runbook, where string, pairs ...string) string {
	d.t.Helper()
	return b.shell(d.t, d.home, d.env(), b.using(d.t, pairs...).take(d.t, where))
}

func (d *desk) env() []string { return []string{"HOME=" + d.home, "PATH=" + os.Getenv("PATH")} }

// rewrite replaces a text that a file must have.
func rewrite(t *testing.T, file, from, to string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil || !strings.Contains(string(text), from) {
		t.Fatalf("%s has no %q: %v", file, from, err)
	}
	must(t, os.WriteFile(file, []byte(strings.Replace(string(text), from, to, 1)), 0o600))
}
