package cmdline

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestTablesAlignNumbersAndKeepToTheTerminal(t *testing.T) {
	t.Parallel()
	tb := NewTable("NAME", "MEM", "NOTE")
	tb.Add("a", "1.5", "x")
	tb.Add("long-name", "128", "evil \x1b[2J\ntext that is rather long")
	tb.Add("c", "", "")
	var out bytes.Buffer
	e := &Env{Out: &out, Err: &out, Width: 30}
	if err := tb.Write(e, ""); err != nil {
		t.Fatal(err)
	}
	want := "NAME       MEM  NOTE\na          1.5  x\nlong-name  128  evil \ufffd[2J tex\u2026\nc            -  -\n"
	if d := cmp.Diff(want, out.String()); d != "" {
		t.Errorf("(-want +got)\n%s", d)
	}
}
