package app

import (
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Reconcile exposes reconcile.
var Reconcile = reconcile

// ReconcileAll exposes reconcileAll.
var ReconcileAll = reconcileAll

// FullestFirst exposes fullestFirst.
var FullestFirst = fullestFirst

// ByCounts reports whether reconcile can decide without examining every instance.
func ByCounts(v state.View, row *state.AppRow, now dcos.Time) bool {
	c := countedCensus(v, row, now)
	if c == nil {
		return false
	}
	c.decide()
	return !c.choose
}

// Stored returns the fields of an app that an update can reset with null.
func Stored() []string { return slices.Sorted(maps.Keys(unset)) }

// ParsePod is Reading.ParsePod with Strict set.
func ParsePod(doc []byte) (dcos.App, error) { return (&Reading{Strict: true}).ParsePod(doc) }

// Merge is Reading.Merge with Strict set.
func Merge(stored dcos.App, patch []byte) (dcos.App, error) {
	return (&Reading{Strict: true}).Merge(stored, patch)
}
