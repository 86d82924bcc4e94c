package agent

import (
	"time"

	"github.com/dcos-go/dcos/pkg/machine/coarse"
)

const (
	// smallClusterBeat is the time between beats that the leader of a small cluster asks for.
	smallClusterBeat = 2 * time.Second
	// beatSlot is the time between two bunches of beats in a large cluster.
	beatSlot = 100 * time.Millisecond
	// beatSlack keeps a timer that fires a moment early from moving a beat by a whole step.
	beatSlack = 2 * time.Millisecond
)

// beatSooner returns how much earlier than after every the next beat should leave to save
// wake-ups. In a small cluster it leaves at this process's tick. In a large one the leader's
// wake-ups matter more, so agents whose clocks agree send in bunches.
func beatSooner(every time.Duration) time.Duration {
	if every > smallClusterBeat {
		due := time.Now().Add(every)
		return due.Sub(due.Add(beatSlack).Truncate(beatSlot))
	}
	if every < smallClusterBeat {
		return 0
	}
	sooner := every - coarse.Round(every)
	if sooner < -beatSlack {
		sooner += coarse.Every
	}
	return sooner
}
