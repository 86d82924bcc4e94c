package quote

import (
	"encoding/json"
	"encoding/xml"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func write(name, s string) (string, error) {
	f, _ := Named(name)
	out, err := f.Escape(s)
	return f.Open + out + f.Close, err
}

func TestEachFormatEscapesWhatItsReaderWouldChange(t *testing.T) {
	t.Parallel()
	for _, c := range [][3]string{
		{Property, ` ^u\d+$ a=b`, `\ ^u\\d+$ a=b`},
		{Property, "Köln\n😀", `K\u00F6ln\u000A\uD83D\uDE00`},
		{PropertyKey, "#a b=c:d!", `\#a\ b\=c\:d\!`},
		{"jvm", "-Da=\"b\\c\"\t#\nö", `"-Da=\"b\\c\"\t#\nö"`},
		{"awk", "a\\\"\n", `"a\\\"\n"`},
		{"cql", `it's "x"`, `'it''s "x"'`},
		{"cqlName", `it's "x"`, `"it's ""x"""`},
		{"shell", `it's $x`, `'it'\''s $x'`},
		{"line", `a b\ö`, `a b\ö`},
	} {
		if got, err := write(c[0], c[1]); err != nil || got != c[2] {
			t.Errorf("%s of %q is %s, %v; want %s", c[0], c[1], got, err, c[2])
		}
	}
}

func TestWhatAFormatCannotHoldIsRefusedWithoutBeingShown(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{{"line", "hush\nb"}, {"line", "hush "}, {"xml", "hush\x01"}, {"shell", "hush\x00"}, {Property, "hush\xff"}} {
		if _, err := write(c[0], c[1]); err == nil || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s of %q: %v", c[0], c[1], err)
		}
	}
}

func FuzzReadersGetTheTextBack(f *testing.F) {
	f.Add("a \"b\" \\ <c> & \r\n\t\u0085\u2028\uFEFF\x7f ö😀 ")
	f.Fuzz(func(t *testing.T, s string) {
		for _, c := range []struct {
			format, before, after string
			read                  func([]byte, any) error
		}{{"quote", "", "", json.Unmarshal}, {"quote", "", "", yaml.Unmarshal}, {"xml", "<a>", "</a>", xml.Unmarshal}} {
			text, err := write(c.format, s)
			if err != nil {
				continue
			}
			var got string
			if err := c.read([]byte(c.before+text+c.after), &got); err != nil || got != s {
				t.Errorf("%s: %q was written as %s and read as %q, %v", c.format, s, text, got, err)
			}
		}
	})
}
