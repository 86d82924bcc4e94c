package dcos

// BackupHooks are shell commands that run in a task before and after its volumes are saved. Either may be "".
type BackupHooks struct {
	Before string `cbor:"1,keyasint,omitempty" since:"5"`
	After  string `cbor:"2,keyasint,omitempty" since:"5"`
}

// Instant says how a backup has got the files of an instance to show one moment. It is "" if it has not.
type Instant string

// The ways to one instant.
const (
	InstantIdle    Instant = "idle"    // nothing changed meanwhile
	InstantReflink Instant = "reflink" // the task was paused while the changed files were cloned
	InstantPaused  Instant = "paused"  // the task was paused while the changes were read
)
