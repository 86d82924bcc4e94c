package excerpt

import (
	"encoding/base64"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestSecretsAreHiddenHoweverTheyArePrinted(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ secret, log, want string }{
		{"tiger-lily-42\n", "login tiger-lily-42 refused\n", "login [secret] refused"},
		{"tiger-lily-42", "begins with tiger-li...", "begins with [secret]..."},
		{"tiger-lily-42", "tiger-\x1b[1;31mlily-42\x1b[0m", "[secret]"},
		{"pin", "the pin", "the [secret]"},
		{"a@b/c d:e", "db://u:a%40b%2Fc%20d%3Ae@host", "db://u:[secret]@host"},
		{`ab"cd\ef"g`, `{"p":"ab\"cd\\ef\"g"}`, `{"p":"[secret]"}`},
		{"tiger-lily-42", "Basic " + base64.StdEncoding.EncodeToString([]byte("u:tiger-lily-42")), "Basic dTp0[secret]"},
		{"AAAABBBBCCCC\nDDDD\n", "1: AAAABBBBCCCC;\n2: DDDD", "1: [secret];\n2: [secret]"},
		{"port 1\nrequirepass \"s3cr3t\"\n", "AUTH s3cr3t", "AUTH [secret]"},
		{"", "nothing\x00to\xffhide", "nothing to\uFFFDhide"},
	} {
		if got := Of([]byte(c.log), true, [][]byte{[]byte(c.secret)}); got != c.want {
			t.Errorf("%q in %q: got %q, want %q", c.secret, c.log, got, c.want)
		}
	}
	if got := Of([]byte("lily-42\nend"), false, [][]byte{[]byte("tiger-lily-42")}); got != "end" {
		t.Errorf("a log that was cut within a secret: %q", got)
	}
}

func TestAnErrorIsNotDisplacedByItsStackTrace(t *testing.T) {
	t.Parallel()
	got := Of([]byte(strings.Repeat("fine\n", 100)+"NoSuchFile\n"+strings.Repeat("\tat a.b\n", 80)), true, nil)
	if !strings.HasSuffix(got, "fine\nNoSuchFile\n at a.b\n at a.b\n ...") || strings.Count(got, "\n") != maxLines-1 {
		t.Error(got)
	}
}

func FuzzAnExcerptIsBoundedTextWithoutTheSecret(f *testing.F) {
	f.Add("a", "b", true)
	f.Add(strings.Repeat("ü", 5000), strings.Repeat(strings.Repeat("\xff", 300)+"\n", 20), false)
	f.Fuzz(func(t *testing.T, before, after string, whole bool) {
		const secret = "tiger-lily-42"
		got := Of([]byte(before+secret+after), whole, [][]byte{[]byte(secret)})
		if len(got) > dcos.MaxLastLines || !utf8.ValidString(got) || strings.Contains(got, secret) || strings.Contains(got, "\x1b") {
			t.Errorf("%q", got)
		}
	})
}
