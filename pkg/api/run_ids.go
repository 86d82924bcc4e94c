package api

import (
	"crypto/rand"
	"sync"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// runIDs holds the ids that this process has given in the current second. At 1,000 runs a second,
// chance alone would repeat one every two minutes, and the state would refuse that run.
var runIDs struct {
	sync.Mutex
	second int64
	given  map[dcos.RunID]bool
}

// NewRunID returns the id for a run that starts now.
func (s State) NewRunID() dcos.RunID {
	runIDs.Lock()
	defer runIDs.Unlock()
	now := s.Time()
	if second := now.Std().Unix(); runIDs.given == nil || second != runIDs.second {
		runIDs.second, runIDs.given = second, map[dcos.RunID]bool{}
	}
	for {
		if id := dcos.NewRunID(now, rand.Text()); !runIDs.given[id] {
			runIDs.given[id] = true
			return id
		}
	}
}
