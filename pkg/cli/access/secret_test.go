package access

import (
	"testing"
)

func TestOneLineOfInputLosesWhatShellsAdd(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"word": "word", "word\n": "word", "word\r\n": "word", " two words \n": " two words ", "\uFEFFword\r\n": "word", "\xff\xfew\x00\r\x00\n\x00": "w",
		"two\nlines\n": "two\nlines\n", "word\n\n": "word\n\n", "\xffbytes\n": "\xffbytes\n", "zero\x00 byte\n": "zero\x00 byte\n",
	} {
		if got := string(singleLine([]byte(in))); got != want {
			t.Errorf("%q becomes %q, want %q", in, got, want)
		}
	}
}
