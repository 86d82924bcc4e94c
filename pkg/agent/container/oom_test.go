//go:build root

package container

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The loop stands for the CPU time that a task owes after the kernel has searched for memory.
func TestAKillByTheMemoryLimitDoesNotAgeWhileTheTaskIsThrottled(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	if !b.r.caps.Memory {
		notEnforced(t, b, "mem:")
		return
	}
	tasks := map[dcos.TaskID]string{"throttled": "timeout 1.2 sh -c 'while :; do :; done'", "idle": "sleep 2"}
	for id, then := range tasks {
		s := b.spec(dcos.KindCommand, id, "dd if=/dev/zero of=/dev/null bs=64M count=1; "+then+"; exit 3")
		s.Limits.MemBytes, s.Limits.CPUs = 8<<20, 50
		b.start(s)
	}
	for id := range tasks {
		if exit := b.wait(id); exit.Code != 3 || exit.OOM != (id == "throttled" && b.r.caps.CPULimit) {
			t.Errorf("%s: exit %#v", id, exit)
		}
	}
}
