package packages_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A name node that creates a file system where there was one before loses all files.
func TestOnlyTheFirstNameNodeCreatesTheFileSystem(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		names    int
		index    uint32
		previous string
		want     bool
	}{
		{2, 0, "", true},
		{2, 1, "", false},
		{2, 0, "10.0.0.9", false},
		{1, 0, "", true},
		{1, 0, "10.0.0.9", false},
	} {
		d := define(t, "hdfs", fmt.Sprintf(`{"names": {"count": %d}}`, c.names))
		cmd := instance(t, d, "name", c.index, c.previous).Pod.Containers[0].Cmd
		if strings.Contains(cmd, " create ") != c.want {
			t.Errorf("name-%d of %d, previously %q, creates it: %v, want %v", c.index, c.names, c.previous, !c.want, c.want)
		}
	}
}

func TestNothingOfHDFSRestartsForMoreDataNodes(t *testing.T) {
	t.Parallel()
	few, many := define(t, "hdfs", `{"data": {"count": 3}}`), define(t, "hdfs", `{"data": {"count": 9}}`)
	for _, pod := range []string{"journal", "name", "data"} {
		if diff := cmp.Diff(instance(t, few, pod, 1, ""), instance(t, many, pod, 1, "")); diff != "" {
			t.Errorf("%s-1 (-few +many):\n%s", pod, diff)
		}
	}
}
