package dcos

import (
	"fmt"
	"strings"
)

// Refill gives the data of one instance in a backup to the next instance of an app that needs new
// volumes. That instance is placed, but its task is not launched before they are filled.
type Refill struct {
	App      AppID        `cbor:"1,keyasint"`
	Revision uint64       `cbor:"2,keyasint"` // set by state
	Source   BackupSource `cbor:"3,keyasint"`
	// Number is the instance's in the backup, which has so many Instances.
	Number    uint32 `cbor:"4,keyasint"`
	Instances uint32 `cbor:"5,keyasint"`
	// CreatedAt and Instance are those of the new home. They give it its place among the others.
	CreatedAt Time   `cbor:"6,keyasint"`
	Instance  string `cbor:"7,keyasint,omitempty"`
	// Replaces is the home whose node was lost at LostAt, or "".
	Replaces ReservationID `cbor:"8,keyasint,omitempty"`
	LostAt   Time          `cbor:"9,keyasint,omitempty"`
	// Home is the new one, or "". Its first Step volumes are filled.
	Home      ReservationID `cbor:"10,keyasint,omitempty"`
	Step      uint32        `cbor:"11,keyasint,omitempty"`
	Problem   string        `cbor:"12,keyasint,omitempty"`
	ProblemAt Time          `cbor:"13,keyasint,omitempty"`
	// FilledAt is when all were filled. The row then lasts as long as the home that it Replaces.
	FilledAt Time `cbor:"14,keyasint,omitempty"`
}

// Pod returns the id of the pod that fills the volumes, which identifies the refill too.
func (r *Refill) Pod() AppID {
	return AppID(fmt.Sprintf("%s/restore.%s.%d", r.App, strings.ToLower(r.Source.Name), r.Number))
}

// Anew returns the refill as it begins again, in another home.
func (r *Refill) Anew() Refill {
	next := *r
	next.Home, next.Step = "", 0
	return next
}

// BackupTrials is what a series knows of its trial restores.
type BackupTrials struct {
	// Due is when the next is to begin, or 0. Schedule is the one from which that follows.
	Due      Time   `cbor:"1,keyasint,omitempty" since:"5"`
	Schedule string `cbor:"2,keyasint,omitempty" since:"5"`
	// NoStart is the user's wish that no copy of the app is started.
	NoStart bool   `cbor:"3,keyasint,omitempty" since:"5"`
	Ended   uint64 `cbor:"4,keyasint,omitempty" since:"5"` // how many have
	// Present and Last are zero if there is none.
	Present BackupTrial `cbor:"5,keyasint,omitempty" since:"5"`
	Last    BackupTrial `cbor:"6,keyasint,omitempty" since:"5"`
}

// BackupTrial is a restore that only shows whether a backup works.
type BackupTrial struct {
	Backup string `cbor:"1,keyasint,omitempty" since:"5"`
	// At is when it began, and in the end when it ended.
	At Time `cbor:"2,keyasint,omitempty" since:"5"`
	// NotStarted is why no program is run on the data. If it is "", each of the backup's Instances is
	// restored into a copy of the app in turn, of which Passed have become healthy.
	NotStarted string `cbor:"3,keyasint,omitempty" since:"5"`
	Instances  uint32 `cbor:"4,keyasint,omitempty" since:"5"`
	Passed     uint32 `cbor:"5,keyasint,omitempty" since:"5"`
	// Copy is the app or pod that has the data at present, or "". Leaving means that it is being removed.
	Copy    AppID  `cbor:"6,keyasint,omitempty" since:"5"`
	Leaving bool   `cbor:"7,keyasint,omitempty" since:"5"`
	Failure string `cbor:"8,keyasint,omitempty" since:"5"`
}

// IsTrial reports whether the app is the Copy of a BackupTrial: a command that is its own owner, so
// that neither users nor a service change it, and no name leads to it.
func (a *App) IsTrial() bool { return a.IsCommand() && a.Owner() == a.ID }

// CutOff reports whether the app's tasks must reach nothing over the network but themselves.
func (a *App) CutOff() bool { return a.IsTrial() && a.Network == NetworkBridge }
