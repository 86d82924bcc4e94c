package scheduler_test

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
)

func TestWhatIfSaysWhenItHasNotReachedTheEnd(t *testing.T) {
	t.Parallel()
	const oneByOne = `,"upgradeStrategy":{"minimumHealthCapacity":1,"maximumOverCapacity":0}`
	for instances, want := range map[int]bool{3: false, 300: true} {
		w := newWorld(t)
		w.addNodes(20, 64)
		w.define("/web", instances, oneByOne)
		w.settle()
		w.define("/web", instances, oneByOne+`,"env":{"A":"1"}`)
		if _, fates, err := scheduler.WhatIf(w.store.View(), w.now, scheduler.Scenario{}); err != nil || len(fates) != 1 || fates[0].CutShort != want {
			t.Errorf("%d instances: %+v, %v", instances, fates, err)
		}
	}
}
