package dcos

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/resource"
)

// BackupSeries is the backups of one service, or of the volumes of one app, in one target. It
// outlives what it is of.
type BackupSeries struct {
	// ID is the name of its folder in the target. It has a random part.
	ID       string `cbor:"1,keyasint"`
	Revision uint64 `cbor:"2,keyasint"` // set by state
	Of       AppID  `cbor:"3,keyasint"`
	// Origin tells Of from its namesakes: a service's time of creation, or an app's incarnation.
	Origin uint64 `cbor:"4,keyasint"`
	// Package, without its definition, or App is what Of was when the last backup began.
	Package *Package `cbor:"5,keyasint,omitempty"`
	App     *App     `cbor:"6,keyasint,omitempty"`

	Target   BackupPlace `cbor:"7,keyasint"`
	Schedule string      `cbor:"8,keyasint,omitempty"` // cron in UTC; "" means on demand
	Keep     uint32      `cbor:"9,keyasint"`
	Stopped  bool        `cbor:"10,keyasint,omitempty"`
	// Rules is nil if none is set.
	Rules *BackupRules `cbor:"704,keyasint,omitempty" json:",omitempty" since:"5"`
	// Inherits means that target, schedule and retention follow those of the cluster's backups.
	Inherits bool `cbor:"705,keyasint,omitempty" json:",omitempty" since:"5"`
	// Hooks is nil if an app has none.
	Hooks *BackupHooks `cbor:"750,keyasint,omitempty" json:",omitempty" since:"5"`

	// Due is when the next backup is to begin, 0 for never.
	Due Time `cbor:"11,keyasint,omitempty"`
	// Begun counts the attempts, and BegunAt is the time of the last.
	Begun   uint64         `cbor:"12,keyasint,omitempty"`
	BegunAt Time           `cbor:"13,keyasint,omitempty"`
	Attempt *BackupAttempt `cbor:"14,keyasint,omitempty"` // nil unless one is under way
	// Problem says how the last attempt has failed, or why one is overdue.
	Problem   string `cbor:"15,keyasint,omitempty"`
	ProblemAt Time   `cbor:"16,keyasint,omitempty"`
	// Backups are those that were verified and are kept, the oldest first.
	Backups []Backup `cbor:"17,keyasint,omitempty"`
	// Behind is set while the target may have later backups, since the masters were restored. It is
	// the number of the first attempt after that.
	Behind uint64 `cbor:"534,keyasint,omitempty" json:",omitempty" since:"5"`
	// Era is the index at which Behind was last set. Each backup is sealed with it, since names tell
	// which masters have made a backup only if their clocks were right.
	Era Index `cbor:"538,keyasint,omitempty" json:",omitempty" since:"5"`
	// Locked means that the target has refused to delete old backups, the last time.
	Locked bool `cbor:"751,keyasint,omitempty" json:",omitempty" since:"5"`
	// Saved has the Instance of each home in the last backup of an app, by its number there.
	Saved []string `cbor:"758,keyasint,omitempty" json:",omitempty" since:"5"`
	// Trials is nil if it would be zero.
	Trials *BackupTrials `cbor:"759,keyasint,omitempty" json:",omitempty" since:"5"`
}

// BackupRules are the settings that a series may have besides its target, schedule and Keep.
type BackupRules struct {
	// Days, Weeks and Months each keep the last backup of so many periods that have one.
	Days   uint32 `cbor:"1,keyasint,omitempty" since:"5"`
	Weeks  uint32 `cbor:"2,keyasint,omitempty" since:"5"`
	Months uint32 `cbor:"3,keyasint,omitempty" since:"5"`
	// Trials is the schedule of trial restores, as cron in UTC, or "".
	Trials string `cbor:"4,keyasint,omitempty" since:"5"`
}

// Place returns the series' own folder.
func (s *BackupSeries) Place() BackupPlace {
	p := s.Target
	p.URL += "/" + s.ID
	return p
}

// Before returns the BackupSource.Before for the newest backup, or 0 if the list has that. Backups
// that begin from now on are not before it, so all tasks of a restore choose the same.
func (s *BackupSeries) Before() Index {
	if s.Behind == 0 {
		return 0
	}
	return s.Era
}

// BackupAttempt is a backup in the making.
type BackupAttempt struct {
	Name string `cbor:"1,keyasint"`
	// Oldest is the first backup that is kept once this one is verified.
	Oldest string `cbor:"2,keyasint"`
	// Volumes, by instance, and the number of the present Step are for an app.
	Volumes [][]VolumeID `cbor:"3,keyasint,omitempty"`
	Step    uint32       `cbor:"4,keyasint,omitempty"`
	// Also are backups that are kept though they may lie before Oldest.
	Also []string `cbor:"752,keyasint,omitempty" json:",omitempty" since:"5"`
	// Together means that one step saves all volumes of an instance.
	Together bool `cbor:"753,keyasint,omitempty" json:",omitempty" since:"5"`
}

// Keeps reports whether a backup stays once the attempt is verified, even if it is not spared.
func (a *BackupAttempt) Keeps(name string) bool {
	return name >= a.Oldest || slices.Contains(a.Also, name)
}

// Backup is a verified backup.
type Backup struct {
	Name  string `cbor:"1,keyasint"` // when it began, like 20260131T030000Z
	At    Time   `cbor:"2,keyasint"` // when it was complete
	Bytes int64  `cbor:"3,keyasint"`
	// Changed means that files changed while they were copied.
	Changed bool `cbor:"4,keyasint,omitempty"`
	// Instances is how many instances of an app it has the volumes of.
	Instances uint32 `cbor:"5,keyasint,omitempty"`
	// Spared means that it stays because no later one replaces it.
	Spared bool `cbor:"535,keyasint,omitempty" json:",omitempty" since:"5"`
	// Added is how many bytes the target has grown by, if the task has reported that.
	Added        int64   `cbor:"754,keyasint,omitempty" json:",omitempty" since:"5"`
	Instant      Instant `cbor:"755,keyasint,omitempty" json:",omitempty" since:"5"`
	PausedMillis int64   `cbor:"756,keyasint,omitempty" json:",omitempty" since:"5"`
	// Alone means that the logs which followed it are gone.
	Alone bool `cbor:"757,keyasint,omitempty" json:",omitempty" since:"5"`
}

// BackupProgress is how far an attempt has come.
type BackupProgress struct {
	// Sealed is set once the backup is verified. Report is the message of the task that did it.
	Sealed bool
	Report string
	// Pruned is the message of the task that has removed older ones.
	Pruned string
	// Over means that the attempt has ended, with Failure unless all went well.
	Over    bool
	Failure string
}

// BackupReport begins the line of standard error with which a command of a service reports the
// backup that it has sealed: its bytes, and whether files changed. BackupReportDetails may follow, with
// the Instant "none" for "", and then BackupReportSpares, with
// the names of earlier backups that stay however many are kept.
const (
	BackupReport        = "backup verified: "
	BackupReportFormat  = BackupReport + "%d bytes, changed: %t"
	BackupReportSpares  = " spares: "
	BackupReportDetails = " added: %d instant: %s paused: %dms"
)

// BackupsLocked is the line of standard error of a task that has pruned nothing, through no fault.
const BackupsLocked = "the target forbids deleting"

// BackupWanted is the last line of standard error of a service's command that succeeds and asks for a backup.
const BackupWanted = "the service needs a new backup"

// BackupSource is what a restore reads.
type BackupSource struct {
	Place BackupPlace `cbor:"1,keyasint" since:"4"` // of a series
	Name  string      `cbor:"2,keyasint" since:"4"`
	// At is the point in time to restore, or 0.
	At Time `cbor:"3,keyasint,omitempty" since:"4"`
	// Before, if set, leaves the choice to the target: its newest backup of an era before this
	// takes the place of Name.
	Before Index `cbor:"536,keyasint,omitempty" json:",omitempty" since:"5"`
}

// VolumeRestore fills new volumes from a backup, and then creates the app that uses them.
type VolumeRestore struct {
	App      App          `cbor:"1,keyasint"`
	Revision uint64       `cbor:"2,keyasint"` // set by state
	Source   BackupSource `cbor:"3,keyasint"`
	// Volumes are the new ones by instance, of which the first Step are filled.
	Volumes [][]VolumeID `cbor:"4,keyasint,omitempty"`
	Step    uint32       `cbor:"5,keyasint,omitempty"`
	// Pod is the one that fills a volume at present, or "".
	Pod       AppID  `cbor:"6,keyasint,omitempty"`
	Problem   string `cbor:"7,keyasint,omitempty"`
	ProblemAt Time   `cbor:"8,keyasint,omitempty"`
}

// MakeRoomFor raises the limits of a container to what the work on a place takes. That of an encrypted
// one holds an index, and hashes beside reading.
func (c *PodContainer) MakeRoomFor(p BackupPlace) {
	if p.Key != "" && c.Limits != nil {
		c.Limits = &ResourceLimits{CPUs: max(c.Limits.CPUs, resource.Whole(2)), Mem: max(c.Limits.Mem, resource.Whole(1024))}
	}
}

// SeedContainer is the name of the container that puts restored data into an instance.
const SeedContainer = "restore-backup"

// Seeded reports whether the app is an instance that starts from a backup.
func (a *App) Seeded() bool {
	return a.IsInstance() && a.Pod != nil && len(a.Pod.Containers) > 0 && a.Pod.Containers[0].Name == SeedContainer
}
