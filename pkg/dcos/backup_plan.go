package dcos

import "fmt"

// RecoveryKey is a key for backups, as masters keep it. Earlier ones stay, since their backups do.
type RecoveryKey struct {
	ID     string `cbor:"1,keyasint"`
	Sealed []byte `cbor:"2,keyasint"` // for RecoverySecret
	// Since is when it became the key for new backups. It is 0 for all but that one.
	Since Time `cbor:"3,keyasint,omitempty"`
}

// RecoverySecret is what recovery keys are sealed for. No secret has this id.
const RecoverySecret SecretID = "recovery key"

// BackupPlan says how the whole cluster is backed up: its state, and all data without a series of its own.
type BackupPlan struct {
	Revision Index       `cbor:"1,keyasint,omitempty"` // set by state
	Target   BackupPlace `cbor:"2,keyasint"`           // without a key: the newest counts
	// Random tells the plan's folders from those of all other clusters, restored ones included.
	Random   string       `cbor:"3,keyasint"`
	Schedule string       `cbor:"4,keyasint,omitempty"`
	Keep     uint32       `cbor:"5,keyasint"`
	Rules    *BackupRules `cbor:"6,keyasint,omitempty"`
	// Except are the apps, services and groups whose data needs no backup, sorted.
	Except []AppID `cbor:"7,keyasint,omitempty"`

	// Gaps are the first of the data that no backup covers, and MoreGaps counts the rest.
	Gaps     []BackupGap `cbor:"13,keyasint,omitempty"`
	MoreGaps int         `cbor:"14,keyasint,omitempty"`
	// Asked is when a copy of the state was last asked for, and Tried when the last attempt began.
	Asked Time `cbor:"8,keyasint,omitempty"`
	Tried Time `cbor:"9,keyasint,omitempty"`
	// AllAsked makes a backup due in each series that has begun none since.
	AllAsked Time `cbor:"15,keyasint,omitempty"`
	// Saved is the newest copy of the state in the present folder, or nil.
	Saved *SavedState `cbor:"10,keyasint,omitempty"`
	// Problem says how the last attempt has failed, and FailingSince when the first in a row did.
	Problem      string `cbor:"11,keyasint,omitempty"`
	FailingSince Time   `cbor:"12,keyasint,omitempty"`
}

// BackupGap is data that no backup covers. Why continues a sentence that begins with its id.
type BackupGap struct {
	Of  AppID  `cbor:"1,keyasint"`
	Why string `cbor:"2,keyasint"`
}

// SavedState is a verified copy of the masters' state and keys.
type SavedState struct {
	Name  string `cbor:"1,keyasint"`
	At    Time   `cbor:"2,keyasint"` // it has all that happened before
	Bytes int64  `cbor:"3,keyasint,omitempty"`
	// Folders are those for series that the masters have made in the target.
	Folders []string `cbor:"4,keyasint,omitempty"`
}

// FolderFor returns the folder that holds the series of a team, or with nil those of all others.
func (p *BackupPlan) FolderFor(team *Team) string {
	if team == nil {
		return p.Target.URL + "/data"
	}
	return fmt.Sprintf("%s/team-%s-%x", p.Target.URL, team.Name, int64(team.CreatedAt))
}

// Recovery records that the cluster was brought back from its backups on new machines.
type Recovery struct {
	At Time `cbor:"1,keyasint"`
	// From is the folder of the state, and Backup its name there.
	From      string `cbor:"2,keyasint"`
	Backup    string `cbor:"3,keyasint"`
	Rehearsal bool   `cbor:"4,keyasint,omitempty"`
	// Awaits is the number of nodes for which tasks wait, or all volumes would be made on the first.
	Awaits int             `cbor:"5,keyasint,omitempty"`
	Parts  []RecoveredPart `cbor:"6,keyasint,omitempty"`
	// Notes say what is left for the operator to do.
	Notes []string `cbor:"7,keyasint,omitempty"`
}

// RecoveredPart is a service or app that had data.
type RecoveredPart struct {
	Of AppID `cbor:"1,keyasint"`
	// Backup is "" if it has none, and starts empty.
	Backup string `cbor:"2,keyasint,omitempty"`
	// Logs means that the logs after that backup are replayed too.
	Logs bool `cbor:"3,keyasint,omitempty"`
	// LogsTo is when the last of them was stored, if that is known.
	LogsTo Time `cbor:"9,keyasint,omitempty"`
}
