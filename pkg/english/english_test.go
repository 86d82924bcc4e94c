package english

import "testing"

func TestWords(t *testing.T) {
	t.Parallel()
	for want, got := range map[string]string{
		"0 nodes":         Count(0, "node"),
		"1 node has":      CountOf(1, "node has", "nodes have"),
		"1,234,567 tasks": Many(1234567, "task"),
		"\u00c9t\u00e9.":  Sentence("\u00e9t\u00e9"),
		"Why?":            Sentence("why?"),
		"a, b":            First(2, []string{"a", "b"}),
		"a and 1 more":    First(1, []string{"a", "b"}),
		"caf":             Cut("caf\u00e9", 4),
		"caf...":          Shorten("caf\u00e9", 4),
		"caf\u00e9":       Shorten("caf\u00e9", 5),
		"a [1m b?":        OneLine(" a\x1b[1m\r\n b\xff"),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
