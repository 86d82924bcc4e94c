package dcos

import (
	"strings"

	"github.com/dcos-go/dcos/pkg/resource"
)

// Survey says whether restored masters know what is on a node's disks.
type Survey uint8

// The states of a node's survey.
const (
	Surveyed      Survey = iota
	SurveyOpen           // the node is still to be asked, but no instance waits for that
	SurveyAwaited        // no volume is made until it has answered
)

// Finding is what restored masters have learned about a volume from its disk.
type Finding uint8

// The findings about a volume, of which it may have several. They end when a task gets it.
const (
	VolumeAsKnown Finding = 0
	VolumeFound   Finding = 1 // the masters did not know it, or have found a rival of it
	VolumeSent    Finding = 2 // a move has left its data in two places, and the other one may have gone on
	VolumeMissing Finding = 4 // it was moved or destroyed, or never made; this one stands alone
	VolumeDoubted Finding = 8 // the snapshot has it as dropped, but it may have been used since
)

// Has reports whether a finding is among f.
func (f Finding) Has(one Finding) bool { return f&one != 0 }

// DiskVolume is a volume as its disk describes it.
type DiskVolume struct {
	ID   VolumeID        `cbor:"1,keyasint" json:"id"`
	Size resource.Scalar `cbor:"2,keyasint" json:"size"` // MiB
	Disk string          `cbor:"3,keyasint,omitempty" json:"disk,omitempty"`
	// Epoch is that of the last task that had its data, here or before a move, or 0.
	Epoch Epoch `cbor:"4,keyasint,omitempty" json:"epoch,omitempty"`
	// Sealed is the round in which a move completed it, and Instance the one that it was made for.
	Sealed   uint64 `cbor:"5,keyasint,omitempty" json:"sealed,omitempty"`
	Instance string `cbor:"6,keyasint,omitempty" json:"instance,omitempty"`
	Sent     bool   `cbor:"7,keyasint,omitempty" json:"sent,omitempty"` // see VolumeSent
	// FreedAt is when its last task ended, by the node's clock, or 0.
	FreedAt Time `cbor:"8,keyasint,omitempty" json:"freedAt,omitempty"`
}

// Inventory is a node's answer to a survey.
type Inventory struct {
	Volumes []DiskVolume `cbor:"1,keyasint,omitempty" json:"volumes,omitempty"`
	// Gone are those that it was asked about, and that it does not expect on any disk.
	Gone []VolumeID `cbor:"2,keyasint,omitempty" json:"gone,omitempty"`
	// Partial means that there may be more volumes.
	Partial bool `cbor:"3,keyasint,omitempty" json:"partial,omitempty"`
}

// Origin returns what NewVolumeID was given. It reports false if the id does not tell.
func (id VolumeID) Origin() (app AppID, containerPath string, ok bool) {
	name, rest, _ := strings.Cut(string(id), "#")
	end := strings.LastIndexByte(rest, '#')
	app = AppID("/" + strings.ReplaceAll(name, "_", "/"))
	if end <= 0 || len(name) >= maxVolumeApp || app.Check() != nil {
		return "", "", false
	}
	return app, rest[:end], true
}
