package auth

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestAnAttemptKeepsItsKeyThroughARotation(t *testing.T) {
	t.Parallel()
	old, at := rotating(t)
	placed := dcos.TimeOf(time.Now())
	key := func(s *ClusterKeys, run dcos.RunID, attempt uint32, placed dcos.Time) string {
		key, err := s.GangKey(run, attempt, placed)
		must(t, err)
		return string(key)
	}
	first, later := key(old, "a", 1, placed), placed.Add(time.Hour)
	retired, err := at(dcos.KeysUse, false).Follow(dcos.Rotation{
		Serial: 2, Generation: 1, CA: at(dcos.KeysUse, false).Rotation().CA, Step: dcos.KeysRetire, Retired: placed.Add(time.Minute),
	})
	must(t, err)
	for i, s := range []*ClusterKeys{at(dcos.KeysTrust, false), at(dcos.KeysUse, false), retired} {
		if key(s, "a", 1, placed) != first {
			t.Errorf("step %d changes the key", i)
		}
	}
	if key(old, "a", 2, placed) == first || key(old, "b", 1, placed) == first {
		t.Error("another attempt or run has the same key")
	}
	if key(retired, "a", 1, later) == key(old, "a", 1, later) {
		t.Error("retired keys give the key of a later attempt")
	}
}
