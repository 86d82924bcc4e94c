package framework_test

import "testing"

func TestRefusedLaunchesAreCountedUntilOneSucceeds(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		s := l.subscribe("", "")
		for i, task := range []string{"a", "a", "a", "b"} {
			s.launch(task)
			if got := l.snapshot().Sessions[0].RefusedInARow; got != i%3 {
				t.Errorf("after launch %d: %d refusals in a row", i, got)
			}
		}
	})
}
