package state

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableSnapshotSchedule holds the schedule of snapshots, if there is one.
const TableSnapshotSchedule Table = 96

const scheduleKey = "snapshots"

var scheduleRows = plain[SnapshotSchedule]{table: TableSnapshotSchedule, name: "snapshot-schedule", key: func(*SnapshotSchedule) string { return scheduleKey }}

var snapshotScheduleObject = object{
	rows: scheduleRows.kind(),
	commands: []*command{
		define(605, "schedule-snapshots", (*txn).scheduleSnapshots, func(c ScheduleSnapshots) string { return c.Schedule.Target.URL }).since(4),
		define(606, "stop-snapshots", (*txn).stopSnapshots, nil).since(4),
	},
}

// SnapshotSchedule says when and where the leader saves the state, and how that has gone.
type SnapshotSchedule struct {
	Revision dcos.Index       `cbor:"1,keyasint,omitempty"` // set by state
	Target   dcos.BackupPlace `cbor:"2,keyasint"`
	Cron     string           `cbor:"3,keyasint"`
	Keep     int              `cbor:"4,keyasint"`
	// Due is when the next snapshot is to be made; 0 means at once.
	Due dcos.Time `cbor:"5,keyasint,omitempty"`
	// Problem says how the last attempt has failed, and FailingSince when the first in a row did.
	Problem      string    `cbor:"6,keyasint,omitempty"`
	FailingSince dcos.Time `cbor:"7,keyasint,omitempty"`
	// Files were in the target at SavedAt, the oldest first. Bytes is the size of the one saved then.
	Files   []string  `cbor:"8,keyasint,omitempty"`
	SavedAt dcos.Time `cbor:"9,keyasint,omitempty"`
	Bytes   int64     `cbor:"10,keyasint,omitempty"`
}

// ScheduleSnapshots replaces the schedule if it still has that revision, which is 0 for none.
type ScheduleSnapshots struct {
	Schedule SnapshotSchedule `cbor:"1,keyasint"`
}

// StopSnapshots removes the schedule. The files stay.
type StopSnapshots struct{}

func (ScheduleSnapshots) isCommand() {}
func (StopSnapshots) isCommand()     {}

// SnapshotSchedule returns the schedule of snapshots.
func (v View) SnapshotSchedule() (*SnapshotSchedule, bool) {
	return scheduleRows.in(v.t).Get(scheduleKey)
}

func (x *txn) scheduleSnapshots(c ScheduleSnapshots) error {
	s := c.Schedule
	if old, ok := scheduleRows.in(x.t).Get(scheduleKey); ok && old.Revision != s.Revision || !ok && s.Revision != 0 {
		return fmt.Errorf("%w: the schedule of snapshots has changed meanwhile", dcos.ErrConflict)
	}
	if s.Keep < 1 || s.Target.URL == "" {
		return fmt.Errorf("%w: snapshots need a target, and at least one is kept", dcos.ErrInvalid)
	}
	s.Revision = x.t.index
	scheduleRows.put(x, &s)
	return nil
}

func (x *txn) stopSnapshots(StopSnapshots) error {
	return scheduleRows.removeOrFail(x, scheduleKey, "schedule of snapshots")
}
