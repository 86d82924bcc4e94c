package input_test

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/input"
)

func TestWhatPastingAddsIsNamedOnlyWhereTheSyntaxIs(t *testing.T) {
	for text, want := range map[string]string{
		"id:\u00a0/a": "U+00A0", "\u00a0 b: c": "no-break", "-\u2003a": "U+2003", "```yaml": "fence", "\u200bid: a": "invisible", "a: [“b”]": "quotation", "– a": "dash",
		"a: b\u00a0c “d”": "", "# a:\u00a0b": "", "a: |\n  ```\n\n  “b”": "", "a:\n  - |\n    “b”": "",
	} {
		if line, words := input.Pasted([]byte("x: |\n  y\n" + text)); (line == 3) != (want != "") || (words == "") != (want == "") || !strings.Contains(words, want) {
			t.Errorf("%q: got line %d and %q, want %q", text, line, words, want)
		}
	}
	if err := input.CheckJSON([]byte("```json\n{}\n```")); err == nil || !strings.Contains(err.Error(), "fence") {
		t.Errorf("JSON: %v", err)
	}
}

func FuzzPasted(f *testing.F) {
	f.Add("a: |\n  b\n-\u00a0c")
	f.Fuzz(func(t *testing.T, text string) {
		if line, words := input.Pasted([]byte(text)); line > 1+strings.Count(text, "\n") || (line == 0) != (words == "") {
			t.Errorf("got line %d and %q", line, words)
		}
	})
}
