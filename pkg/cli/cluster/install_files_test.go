package cluster

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestAManPageShowsTextAsItIs(t *testing.T) {
	t.Parallel()
	root := &cobra.Command{Use: "dcos"}
	c := &cobra.Command{Use: "try FILE", Short: "Try it", Long: "Look:\n  dcos try --fast\n.dot\n'quote\nC:\\x", Run: func(*cobra.Command, []string) {}}
	root.AddCommand(c)
	page := manPages(root)["dcos-try.1"]
	for _, want := range []string{
		`.TH "DCOS-TRY" 1 `, "\ndcos\\-try \\- Try it\n", "\n  dcos try \\-\\-fast\n\\&.dot\n\\&'quote\nC:\\ex\n", ".SH SEE ALSO\ndcos(1)\n",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("want %q in:\n%s", want, page)
		}
	}
}
