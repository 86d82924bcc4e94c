package state

import "github.com/dcos-go/dcos/pkg/dcos"

// BackoffRow is the current launch delay of an app. As in Marathon, it grows by the
// app's backoff factor with each task that fails or finishes.
type BackoffRow struct {
	DelayMillis int64     `cbor:"1,keyasint,omitempty"`
	Until       dcos.Time `cbor:"2,keyasint,omitempty"` // no task is placed before
	Failures    uint32    `cbor:"3,keyasint,omitempty"` // how often instances have ended in a row, including with exit code 0
	Reference   dcos.Time `cbor:"4,keyasint,omitempty"` // last failure or progress
}

// LastFailure is Marathon's lastTaskFailure.
type LastFailure struct {
	Task    dcos.TaskID    `cbor:"1,keyasint"`
	Host    string         `cbor:"2,keyasint"`
	Node    dcos.NodeID    `cbor:"3,keyasint"`
	State   dcos.TaskState `cbor:"4,keyasint"`
	Message string         `cbor:"5,keyasint"`
	At      dcos.Time      `cbor:"6,keyasint"`
	Version dcos.Version   `cbor:"7,keyasint"`
}

// ResetBackoff lets the waiting tasks of an app be placed immediately.
type ResetBackoff struct {
	App dcos.AppID `cbor:"1,keyasint"`
}

func (ResetBackoff) isCommand() {}

// expired reports whether the longest possible delay has passed since the last
// failure or progress.
func (b BackoffRow) expired(now dcos.Time, rule dcos.Backoff) bool {
	return b.Reference+dcos.Time(rule.MaxDelay()) < now
}

// sameConfig reports whether a task runs the configuration that the backoff of
// its app is about. Scaling keeps the backoff, any other change resets it.
func (x *txn) sameConfig(row *AppRow, k *dcos.Task) bool {
	def, ok := x.t.definition(row, k.Version)
	return ok && def.LastConfigChange == row.App.LastConfigChange
}

// recordFailure records the end of a task that was meant to run. A task that
// ends by itself delays the next ones, even with exit code 0. A task that was
// lost or killed does not, unless it was killed because it was unhealthy.
func (x *txn) recordFailure(k *dcos.Task) {
	old, ok := x.t.apps.Get(string(k.App))
	if !ok {
		return
	}
	row := *old
	x.noteLasted(&row, k)
	unhealthy := k.State == dcos.TaskKilled && k.Reason == dcos.ReasonHealth
	switch {
	case unhealthy, k.State == dcos.TaskFailed, k.State == dcos.TaskError, k.State == dcos.TaskLost:
		row.LastFailure = &LastFailure{
			Task: k.ID, Node: k.Node, State: k.State, Message: k.Message, At: x.t.time, Version: k.Version,
		}
		if n, ok := x.t.nodes.Get(string(k.Node)); ok {
			row.LastFailure.Host = n.Hostname
		}
	}
	switch {
	case unhealthy, k.State == dcos.TaskFailed, k.State == dcos.TaskError, k.State == dcos.TaskFinished:
		current := x.sameConfig(old, k)
		if current {
			x.countFailure(old, k)
		}
		if current || x.inTrial(old) { // which starts the old version again
			row.Backoff = x.nextBackoff(row.Backoff, row.App.Backoff)
		}
	}
	x.setAppRow(old, &row)
}

func (x *txn) nextBackoff(b BackoffRow, rule dcos.Backoff) BackoffRow {
	if b.expired(x.t.time, rule) {
		b = BackoffRow{}
	}
	b.DelayMillis = rule.Next(b.DelayMillis)
	b.Failures++
	b.Reference = x.t.time
	b.Until = x.t.time + dcos.Time(b.DelayMillis)
	return b
}

// refreshBackoff records the progress of a task. If the backoff of its app has
// expired by then, it is reset.
func (x *txn) refreshBackoff(k *dcos.Task) {
	old, ok := x.t.apps.Get(string(k.App))
	if !ok || old.Backoff.Failures == 0 || old.Backoff.Reference == x.t.time || !x.sameConfig(old, k) {
		return
	}
	row := *old
	if row.Backoff.expired(x.t.time, row.App.Backoff) {
		row.Backoff = BackoffRow{}
	} else {
		row.Backoff.Reference = x.t.time
	}
	x.setAppRow(old, &row)
}

func (x *txn) resetBackoff(c ResetBackoff) error {
	old, err := x.visibleApp(c.App)
	if err != nil {
		return err
	}
	if old.Backoff != (BackoffRow{}) {
		row := *old
		row.Backoff = BackoffRow{}
		x.setAppRow(old, &row)
	}
	return nil
}
