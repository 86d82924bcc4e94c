package present

import (
	"strings"
	"testing"
)

func TestTheLastLineOfAnErrorIsShort(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"": "", "one": "one", "\x1b[1;31mred\x1b[0m": "red", "one\n two \n\n": "two", strings.Repeat("é", 400): strings.Repeat("é", maxErrorLine/2) + "\u2026",
	} {
		if got := LastLine(text); got != want {
			t.Errorf("%.20q: %q, want %q", text, got, want)
		}
	}
}
