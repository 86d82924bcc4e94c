package dcos

// KeyStep is the progress of a rotation of the cluster's keys.
type KeyStep uint8

// The steps of a rotation, in order. Machines that are one step apart accept each other.
const (
	KeysTrust    KeyStep = iota + 1 // machines accept the new keys beside the old ones
	KeysUse                         // the new keys sign and seal
	KeysRetire                      // machines refuse the old CA
	KeysRenew                       // gossip, sealed values and what services trust follow
	KeysGrace                       // clients have time to learn the new CAs
	KeysServices                    // services change to their new CAs
	KeysDone
)

// String returns the step's name.
func (s KeyStep) String() string {
	if s < KeysTrust || s > KeysDone {
		return "none"
	}
	return [...]string{"trust", "use", "retire", "renew", "grace", "services", "done"}[s-1]
}

// Rotation is the newest rotation of the cluster's keys. It has no key, not even a sealed one:
// whoever has the old keys may get hold of a later snapshot.
type Rotation struct {
	// Serial grows with each change of another field than Waiting.
	Serial uint64 `cbor:"1,keyasint"`
	// Generation counts the rotations, and CA is the SHA-256 of the new CA in hexadecimal.
	Generation int     `cbor:"2,keyasint"`
	CA         string  `cbor:"3,keyasint"`
	Step       KeyStep `cbor:"4,keyasint"`
	Since      Time    `cbor:"5,keyasint"` // of the step
	// The grace begins at Retired.
	GraceMillis int64 `cbor:"6,keyasint,omitempty"`
	Retired     Time  `cbor:"7,keyasint,omitempty"`
	// OldLogins keeps logins valid that the old keys have signed. OldClients serves those who know
	// only the old CA, and the machines of pools with old user data.
	OldLogins  bool `cbor:"8,keyasint,omitempty"`
	OldClients bool `cbor:"9,keyasint,omitempty"`
	// Gossip is the serial number from which the gossip keys are new.
	Gossip   uint64       `cbor:"10,keyasint,omitempty"`
	Services ServiceTrust `cbor:"11,keyasint,omitempty"`
	// Secret is nil unless the keys follow from a cluster secret that somebody keeps.
	Secret *SecretLogins `cbor:"12,keyasint,omitempty" json:"-"`
	// Skipped are the ids of nodes and services for which no step waits.
	Skipped []string `cbor:"13,keyasint,omitempty"`
	Waiting KeyWaits `cbor:"14,keyasint"`
}

// UnderWay reports whether the rotation has begun and not ended.
func (r *Rotation) UnderWay() bool { return r.Step != 0 && r.Step != KeysDone }

// FirstAdmin is the name of the first user of a cluster.
const FirstAdmin = "admin"

// SecretLogins are the ways into the cluster that follow from a cluster secret.
type SecretLogins struct {
	Tokens []JoinToken `cbor:"1,keyasint"`
	// AdminHash replaces the first admin's password, if that was never changed or its hash is AdminWas.
	AdminHash string `cbor:"2,keyasint"`
	AdminWas  string `cbor:"3,keyasint,omitempty"`
	// Admin is the password, sealed with the new keys, for the file on the first master.
	Admin []byte `cbor:"4,keyasint"`
}

// Replaces reports whether a user gets the password of the secret.
func (l *SecretLogins) Replaces(u *User) bool {
	return u.ID == FirstAdmin && u.PasswordHash != "" && (u.Generation == 0 || u.PasswordHash == l.AdminWas)
}

// KeyWaits says what holds up a step.
type KeyWaits struct {
	First []KeyWait `cbor:"1,keyasint,omitempty"`
	Count int       `cbor:"2,keyasint,omitempty"`
}

// KeyWait is a master, node or service that holds up a step, or the cluster itself.
type KeyWait struct {
	Kind string `cbor:"1,keyasint"`
	ID   string `cbor:"2,keyasint"`
	Name string `cbor:"3,keyasint"`
	Why  string `cbor:"4,keyasint"`
}

// ServiceTrust says from which generations of the cluster's keys the CAs of services derive. A
// rotation raises it three times: both CAs are trusted, the new one signs, the old one is dropped.
type ServiceTrust uint32

// TrustOnly returns the value at the end of the rotation to a generation.
func TrustOnly(generation int) ServiceTrust { return ServiceTrust(3 * generation) }

// Trusted returns the oldest and the newest generation that are trusted.
func (t ServiceTrust) Trusted() [2]int { return [2]int{int(t / 3), int((t + 2) / 3)} }

// Signer returns the generation that signs.
func (t ServiceTrust) Signer() int { return int((t + 1) / 3) }

// SuccessorPrefix comes before the certificate of a new CA in what the old CA signs.
const SuccessorPrefix = "dcos successor 1\x00"
