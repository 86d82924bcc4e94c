package workloads

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestEscapeKeysLeaveASessionAndNothingElseDoes(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		typed, want string
		left        bool
	}{
		{"ls\r", "ls\r", false},
		{"\x10x\x10", "\x10x\x10", false},
		{"a\x10\x11b", "a", true},
		{"\x10\x10\x11", "\x10", true},
		{"\x11\x10", "\x11\x10", false},
	} {
		for _, in := range []io.Reader{strings.NewReader(tt.typed), iotest.OneByteReader(strings.NewReader(tt.typed)), iotest.DataErrReader(strings.NewReader(tt.typed))} {
			left := false
			got, err := io.ReadAll(&escapeReader{in: in, keys: []byte{0x10, 0x11}, detach: func() { left = true }})
			if string(got) != tt.want || left != tt.left || err != nil {
				t.Errorf("%q: %q, left %v, %v", tt.typed, got, left, err)
			}
		}
	}
}

func TestEscapeKeysAreReadAsDockersAre(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{"ctrl-p,ctrl-q": "\x10\x11", "ctrl-[,x": "\x1bx", "": "", "ctrl-": "", "ctrl-pq": "", "esc": ""} {
		got, err := escapeKeys(text)
		if string(got) != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

func TestAProgramMayBeSetApartByDashes(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{"-- ls -l": "ls -l", "ls -- -l": "ls -- -l", "-- -- x": "-- x"} {
		if got, err := program(strings.Fields(args)); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%q runs %q, %v, want %q", args, got, err, want)
		}
	}
	if got, err := program([]string{"--"}); err == nil {
		t.Errorf("nothing runs %q", got)
	}
}
