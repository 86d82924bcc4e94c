// Package scaleup finds the cheapest machines on which waiting work fits.
//
// A packer proposes machines with a load for each. Every load is then placed on an imagined node
// by package placement, so the packer holds no rule that decides where a task may run. The load is
// stored with the rental, and the scheduler places it first when the machine joins: that is why
// the work fits in whatever order the machines arrive. The same arguments give the same plan, and
// the effort is bounded by counting steps.
package scaleup

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Work is a number of equal tasks that wait for nothing but room.
type Work struct {
	App      dcos.AppID
	Priority dcos.Priority
	Request  placement.Request
	Count    int
	// Home is how many of them may take what is free now. For the others it is kept by guarantees.
	Home int
	// Shortfall is by how much the cluster must grow before guarantees let the first of them run.
	Shortfall resource.Set
	// Queued means that App is a service in the queue. It has no tasks yet, so no load names it.
	Queued bool
	// Whole means that the tasks run together or not at all, so a machine for some of them is of no use.
	Whole bool
}

// Options is what may be bought at present.
type Options struct {
	Supplies []Supply
	// Hourly is how much more all pools together may cost in an hour, or dcos.NoSpendLimit.
	Hourly int64
}

// Supply is what may be bought from one pool.
type Supply struct {
	Pool *dcos.Pool
	// Machines is how many more it may have, and AtLeast how many it lacks for its minimum.
	Machines, AtLeast int
	// Hourly is how much more it may cost in an hour, or dcos.NoSpendLimit.
	Hourly int64
	// Barred reports whether a type must not be asked for in a zone. It may be nil.
	Barred func(machineType, zone string) bool
}

// Purchase is one machine to ask for.
type Purchase struct {
	Pool, Type, Zone string
	Hourly           int64
	// Why, For and Load are for the fields of dcos.Rental.
	Why  string
	For  []dcos.AppID
	Load []dcos.Lot
}
