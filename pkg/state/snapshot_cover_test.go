package state

import (
	"bytes"
	"iter"
	"slices"
	"strings"
	"testing"
)

func rowsIn[T any](all iter.Seq[T]) int { return len(slices.Collect(all)) }

func TestCoverCountsTheSameRowsAtLevelTwoAndIsOfAnotherCluster(t *testing.T) {
	t.Parallel()
	whole := populated(t).s.View()
	var b bytes.Buffer
	if err := whole.WriteCover(&b); err != nil {
		t.Fatal(err)
	}
	s, err := Restore(&b)
	if err != nil {
		t.Fatal(err)
	}
	counts := func(v View) []int {
		return []int{int(v.Index()), rowsIn(v.Masters()), rowsIn(v.Nodes()), rowsIn(v.AllApps()), rowsIn(v.Tasks()), rowsIn(v.Packages()), rowsIn(v.Users())}
	}
	if got, want := counts(s.View()), counts(whole); !slices.Equal(got, want) || slices.Contains(want, 0) {
		t.Errorf("the cover has %v, the state %v", got, want)
	}
	cover, _ := s.View().Cluster()
	info, _ := whole.Cluster()
	if cover.Level != 2 || !strings.HasPrefix(cover.ID, info.ID+" [restore it with") {
		t.Errorf("the cover is of cluster %+v", cover)
	}
}
