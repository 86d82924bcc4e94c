package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/alert"
	"github.com/dcos-go/dcos/pkg/state"
)

// In some runs the cluster has a receiver of alerts that often fails. Problems appear during the
// faults and stay. Whatever happens to the masters, the receiver must hear of each.
const (
	receiverName = "chat"
	problemCount = 4
)

func problemTitle(n int) string { return fmt.Sprint("problem ", n) }

func (c *client) addReceiver() {
	if c.w.rules.alerts {
		to := dcos.Receiver{Name: receiverName, Kind: dcos.ReceiverSlack, Sealed: []byte("an address")}
		c.send(state.AddReceiver{Receiver: to}, func(state.Item, error) {})
	}
}

func (w *world) problems(state.View) func(dcos.AppID) []alert.Problem {
	var all []alert.Problem
	for n := range min(problemCount, int(w.now*(problemCount+1)/(w.length-w.rules.calm))) {
		p := alert.Problem{Topic: problemTitle(n)}
		p.Kind, p.Title = "test", problemTitle(n)
		all = append(all, p)
	}
	return func(dcos.AppID) []alert.Problem { return all }
}

// tell is the receiver. It recovers a minute before the faults end, which is the longest wait for a retry.
func (w *world) tell(_ context.Context, _ state.View, _ *dcos.Receiver, alerts []dcos.Alert, _ map[string]uint64) error {
	if w.now < w.length-w.rules.calm-time.Minute && w.bad(50) {
		return dcos.ErrUnavailable
	}
	for _, a := range alerts {
		if a.Ended != 0 {
			w.fail("the receiver is told that %s is over", a.Title)
		} else if a.Untold != 0 {
			w.told = append(w.told, a.Title)
		}
	}
	return nil
}

// alertsUnrest names a problem that the receiver has not heard of. A restore may have removed the receiver.
func (w *world) alertsUnrest(v state.View) string {
	_, listens := v.Receiver(receiverName)
	for n := range problemCount {
		if listens && !slices.Contains(w.told, problemTitle(n)) {
			return "the receiver has not heard of " + problemTitle(n)
		}
	}
	return ""
}
