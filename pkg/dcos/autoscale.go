package dcos

import (
	"fmt"
	"math"
)

// Autoscale lets the leader choose an app's number of instances. It is no part of the
// configuration: changing it replaces no task.
type Autoscale struct {
	Min uint32 `cbor:"1,keyasint,omitempty"`
	Max uint32 `cbor:"2,keyasint"`
	// The targets are for one instance, and 0 where there is none. The one that needs the most
	// instances decides. CPU and Memory are percentages of what an instance asks for, and Requests
	// are those that reach the edges in a second.
	CPU      float64 `cbor:"3,keyasint,omitempty"`
	Memory   float64 `cbor:"4,keyasint,omitempty"`
	Requests float64 `cbor:"5,keyasint,omitempty"`
	Metric   *Metric `cbor:"6,keyasint,omitempty"`
	// CalmMillis is how long fewer instances must have been enough before any is stopped.
	CalmMillis int64 `cbor:"7,keyasint"`
	// WarmUpMillis is how long an instance may use CPU and memory for its start; 0 for the default.
	WarmUpMillis int64 `cbor:"571,keyasint,omitempty" json:",omitempty" since:"5"`
	// Schedules narrow Min and Max at certain times.
	Schedules []ScaleWindow `cbor:"8,keyasint,omitempty"`
	// Suspended means that a user has scaled the app to 0. Nothing else starts it again.
	Suspended bool `cbor:"9,keyasint,omitempty"`
	// ByHand marks a write that means its Instances and Suspended. Any other write keeps those of
	// the stored app. The app that the state stores never has it.
	ByHand bool `cbor:"10,keyasint,omitempty"`
}

// Metric is a number that each instance reports over HTTP.
type Metric struct {
	Path      string `cbor:"1,keyasint"`
	PortIndex uint16 `cbor:"2,keyasint,omitempty"`
	// Name selects samples in Prometheus' text format. Without it the answer is a plain number.
	Name   string  `cbor:"3,keyasint,omitempty"`
	Target float64 `cbor:"4,keyasint"`
	// Shared means that every instance reports the total, such as the length of a common queue.
	// Otherwise each reports its own part.
	Shared bool `cbor:"5,keyasint,omitempty"`
}

// ScaleWindow holds bounds that apply from each time of one cron expression to the next time
// of another.
type ScaleWindow struct {
	From  string `cbor:"1,keyasint"`
	Until string `cbor:"2,keyasint"`
	Zone  string `cbor:"3,keyasint,omitempty"`
	Min   uint32 `cbor:"4,keyasint,omitempty"`
	Max   uint32 `cbor:"5,keyasint,omitempty"` // 0 leaves the app's
}

// MaxScaleWindows bounds the schedules of an app.
const MaxScaleWindows = 16

// Scaling records that the leader has changed an app's number of instances.
type Scaling struct {
	At    Time       `cbor:"1,keyasint"`
	From  uint32     `cbor:"2,keyasint,omitempty"`
	To    uint32     `cbor:"3,keyasint,omitempty"`
	Cause ScaleCause `cbor:"4,keyasint"`
	Why   string     `cbor:"5,keyasint"` // continues "because"
}

// ScaleCause is the kind of reason for a scaling.
type ScaleCause string

// The causes of a scaling.
const (
	ScaleCPU      ScaleCause = "cpu"
	ScaleMemory   ScaleCause = "memory"
	ScaleRequests ScaleCause = "requests"
	ScaleMetric   ScaleCause = "metric"
	ScaleSchedule ScaleCause = "schedule"
	ScaleWake     ScaleCause = "wake"  // a request has come for a sleeping app
	ScaleSleep    ScaleCause = "sleep" // none has come for the calm period
)

// Scaled reports whether the leader chooses the app's number of instances at present.
func (a *App) Scaled() bool { return a.Autoscale != nil && !a.Autoscale.Suspended }

// Wakes reports whether the app may be without instances until a request comes.
func (a *App) Wakes() bool { return a.Scaled() && a.Autoscale.Min == 0 }

// Asleep reports whether the app is without instances until a request or a schedule wakes it.
func (a *App) Asleep() bool { return a.Scaled() && a.Instances == 0 }

// SetInstances sets the number of instances as a user does. With Autoscale, 0 suspends the app,
// and any other number is where the leader goes on from.
func (a *App) SetInstances(n uint32) {
	a.Instances = n
	if a.Autoscale != nil {
		rule := *a.Autoscale
		rule.ByHand, rule.Suspended, a.Autoscale = true, n == 0, &rule
	}
}

// KeepScale gives a definition with Autoscale the number of instances that it has once it has
// replaced stored, which is nil for a new app.
func (a *App) KeepScale(stored *App) {
	if a.Autoscale == nil {
		return
	}
	rule := *a.Autoscale
	if !rule.ByHand && stored != nil {
		a.Instances, rule.Suspended = stored.Instances, stored.Autoscale != nil && stored.Autoscale.Suspended
	}
	if a.Instances = min(max(a.Instances, rule.Min), rule.Max); rule.Suspended {
		a.Instances = 0
	}
	a.Autoscale = &rule
}

// checkAutoscale returns ErrInvalid if the leader could not follow Autoscale.
func (a *App) checkAutoscale() error {
	r := a.Autoscale
	if r == nil {
		return nil
	}
	target := func(x float64) bool { return x >= 0 && !math.IsInf(x, 0) } // also refuses NaN
	ok := r.Min <= r.Max && r.Max > 0 && r.Max <= MaxInstances && r.CalmMillis > 0 && r.CalmMillis <= MaxDelayMillis &&
		r.WarmUpMillis >= 0 && r.WarmUpMillis <= MaxDelayMillis &&
		target(r.CPU) && target(r.Memory) && target(r.Requests) && len(r.Schedules) <= MaxScaleWindows &&
		(r.Metric == nil || r.Metric.Target > 0 && target(r.Metric.Target))
	for _, w := range r.Schedules {
		ok = ok && w.Min <= r.Max && (w.Max == 0 || max(w.Min, r.Min) <= w.Max && w.Max <= r.Max)
	}
	switch {
	case a.EveryNode || a.Managed():
		return fmt.Errorf("%w: app %s cannot have autoscale: something else sets its instances", ErrInvalid, a.ID)
	case !ok:
		return fmt.Errorf("%w: app %s: the settings of autoscale are out of range", ErrInvalid, a.ID)
	}
	return nil
}
