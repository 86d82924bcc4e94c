package dcos

// The kinds of receivers.
const (
	ReceiverSlack        = "slack"
	ReceiverAlertmanager = "alertmanager"
	ReceiverMail         = "mail"
	ReceiverHeartbeat    = "heartbeat" // gets no alerts, but a call at intervals
)

// Receiver is a place outside the cluster to which alerts go.
type Receiver struct {
	Name string `cbor:"1,keyasint"`
	Kind string `cbor:"2,keyasint"`
	// Group limits it to the problems of what is in that group. "" means all problems.
	Group AppID `cbor:"3,keyasint,omitempty"`
	// Where is the part of its address that may be shown, and Sealed all of it.
	Where       string `cbor:"4,keyasint"`
	Sealed      []byte `cbor:"5,keyasint"`
	EveryMillis int64  `cbor:"6,keyasint,omitempty"` // of a heartbeat
	BadOnly     bool   `cbor:"7,keyasint,omitempty"` // it gets no warnings
	// Added tells it from earlier receivers of its name.
	Added Index `cbor:"8,keyasint,omitempty"`
}

// AlertBook is what one receiver has been told, and has yet to be told.
type AlertBook struct {
	Receiver string  `cbor:"1,keyasint"`
	Alerts   []Alert `cbor:"2,keyasint,omitempty"`
	// Failure says why messages do not arrive, or is "".
	Failure      string `cbor:"3,keyasint,omitempty"`
	FailingSince Time   `cbor:"4,keyasint,omitempty"`
}

// Alert is one problem, from its discovery until its end has been told.
type Alert struct {
	ID   uint64 `cbor:"1,keyasint"`
	Kind string `cbor:"2,keyasint"`
	// Cases has a hash for each thing that has the problem.
	Cases []uint64 `cbor:"3,keyasint"`
	// Object is the id of the thing with which it began, if that was only one.
	Object string `cbor:"4,keyasint,omitempty"`
	// Rest marks the alert that stands for all problems of its kind beyond a limit.
	Rest bool `cbor:"5,keyasint,omitempty"`
	Bad  bool `cbor:"6,keyasint,omitempty"`
	// Warned means that it was told while it was only a warning.
	Warned   bool      `cbor:"7,keyasint,omitempty"`
	Title    string    `cbor:"8,keyasint"`
	Evidence string    `cbor:"9,keyasint,omitempty"` // some lines
	Command  string    `cbor:"10,keyasint,omitempty"`
	Began    Time      `cbor:"11,keyasint"`
	Ended    Time      `cbor:"12,keyasint,omitempty"`
	Untold   AlertNews `cbor:"13,keyasint,omitempty"`
}

// AlertNews is what a receiver does not know about an alert. Each value includes the lower ones.
type AlertNews uint8

// The news of alerts. The zero value is none.
const (
	AlertSpread AlertNews = iota + 1 // more things have the problem
	AlertWorse                       // a warning has turned bad
	AlertNew
)

// Silence keeps problems from becoming alerts.
type Silence struct {
	// Of is the id of an app, job or group, the name of another thing, or Everything.
	Of string `cbor:"1,keyasint"`
	// Kind is that of the problems; "" means all.
	Kind   string `cbor:"2,keyasint,omitempty"`
	Until  Time   `cbor:"3,keyasint"`
	Reason string `cbor:"4,keyasint,omitempty"`
	By     string `cbor:"5,keyasint,omitempty"`
}

// Everything is what a silence of the whole cluster is of.
const Everything = "*"
