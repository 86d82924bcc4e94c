package launch

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// LongestGrace returns the grace period of an app, or the longest of a pod's containers.
func LongestGrace(a *dcos.App) (longest time.Duration) {
	for _, ms := range KillGrace(a, a) {
		longest = max(longest, time.Duration(min(ms, maxKillGrace*1000))*time.Millisecond)
	}
	return longest
}
