package check

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dcos-go/dcos/pkg/cli"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
)

var record = flag.String("record", "", "write the record of a release with this name")

// Programs that use pkg/client need these of pkg/dcos. .ci/released compares pkg/client.
var _ = []error{
	dcos.ErrInvalid, dcos.ErrNotFound, dcos.ErrConflict, dcos.ErrDenied, dcos.ErrUnauthenticated, dcos.ErrUnavailable, dcos.ErrExhausted,
	dcos.ErrUnknown, dcos.ErrReset,
}

func TestReleasedCommandsFlagsKeysAndRoutesStillExist(t *testing.T) {
	now := surface(t)
	if *record != "" {
		if err := os.WriteFile(filepath.Join("released", *record+".txt"), []byte(strings.Join(now, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	records, err := filepath.Glob("released/*.txt")
	if err != nil || len(records) == 0 {
		t.Fatalf("no release has a record: %v", err)
	}
	for _, name := range records {
		for line := range strings.Lines(read(t, "docs/check/"+name)) {
			if _, found := slices.BinarySearch(now, strings.TrimSpace(line)); !found {
				t.Errorf("%s has this, but the program does not: %s", name, strings.TrimSpace(line))
			}
		}
	}
}

var (
	routeRow = regexp.MustCompile("(?m)^\\| `(/[^`]*)` \\| ([^|]+) \\|")
	wildcard = regexp.MustCompile(`\{\w+`)
)

// surface returns a sorted line for each name that scripts and programs may rely on. The
// routes are those of the reference, which an integration test compares with a master's.
func surface(t *testing.T) []string {
	tree, _ := cli.Commands(&cmdline.Env{})
	out := commandSurface(tree)
	for _, k := range config.Keys() {
		for _, role := range k.Roles {
			out = append(out, fmt.Sprintf("key %s %s %s", k.Name, k.Kind, role))
		}
	}
	for _, row := range routeRow.FindAllStringSubmatch(read(t, "docs/reference/routes.md"), -1) {
		for method := range strings.SplitSeq(row[2], ", ") {
			out = append(out, "route "+method+" "+wildcard.ReplaceAllString(row[1], "{"))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func commandSurface(c *cobra.Command) []string {
	out := []string{"command " + c.CommandPath()}
	for _, alias := range c.Aliases {
		out = append(out, "command "+c.Parent().CommandPath()+" "+alias)
	}
	c.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
		out = append(out, fmt.Sprintf("flag %s --%s %s", c.CommandPath(), f.Name, f.Value.Type()))
		if f.Shorthand != "" {
			out = append(out, fmt.Sprintf("flag %s -%s --%s", c.CommandPath(), f.Shorthand, f.Name))
		}
	})
	for _, below := range c.Commands() {
		out = append(out, commandSurface(below)...)
	}
	return out
}
