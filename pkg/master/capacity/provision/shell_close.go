package provision

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// CloseWithin is how long a cluster that ends waits for its machines to go.
const CloseWithin = 30 * time.Second

// Close is for a cluster that ends for good. It removes all pools, returns their machines whatever runs
// on them, and waits for that while the controller goes on. Machines that hold data stay. Unreturned names what is left.
func (k *Provisioner) Close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, CloseWithin)
	defer cancel()
	for said := false; ctx.Err() == nil; sleep.For(ctx, 200*time.Millisecond) {
		cmds, left := closing(k.c.Feed.View())
		if len(cmds) == 0 && left == 0 {
			return
		}
		if left > 0 && !said {
			said = true
			k.c.Log.Warn("returning the rented machines before the cluster ends", "machines", left)
		}
		if len(cmds) > 0 {
			_, _ = k.c.Proposer.Propose(ctx, state.Origin{}, cmds...) // the next round tries again
		}
	}
}

// closing returns what Close has yet to propose, and the number of machines to wait for.
func closing(v state.View) (cmds []state.Command, left int) {
	add := func(c state.Command) bool {
		_, res, _ := v.Try(now(), c)
		if res.Err() == nil {
			cmds = append(cmds, c)
		}
		return res.Err() == nil
	}
	for p := range v.Pools() {
		if !p.Removing && !add(state.RemovePool{Name: p.Name}) && p.Max > 0 {
			shut := *p
			shut.Min, shut.Max, shut.Schedules = 0, 0, nil
			add(state.PutPool{Pool: shut})
		}
	}
	for r := range v.RentalsOf(state.AllPools) {
		if r.Phase == dcos.RentalReturning || add(state.ReturnRental{ID: r.ID, Why: "its cluster ends", Force: true}) {
			left++
		}
	}
	return cmds, left
}

// Unreturned returns a line for each machine that may cost money, by which it can be found at its provider.
func Unreturned(v state.View) string {
	var b strings.Builder
	for r := range v.RentalsOf(state.AllPools) {
		fmt.Fprintf(&b, "  %s of pool %s (%s, %s)\n", cmp.Or(r.Instance, "a machine for the rental "+r.ID), r.Pool, r.Type, r.Phase)
	}
	return b.String()
}
