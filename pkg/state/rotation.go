package state

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableRotation holds the newest rotation of the cluster's keys.
const TableRotation Table = 84

const rotationKey = "keys"

var rotationRows = plain[dcos.Rotation]{table: TableRotation, name: "rotation", key: func(*dcos.Rotation) string { return rotationKey }}

var rotationObject = object{
	rows: rotationRows.kind(),
	commands: []*command{
		define(540, "rotate-keys", (*txn).putRotation, func(c PutRotation) string { return c.What }).since(4),
		define(541, "note-key-waits", (*txn).noteKeyWaits, nil).since(4),
		define(542, "reseal", (*txn).reseal, nil).since(4),
		define(650, "reseal-with-copies", (*txn).resealWithCopies, nil).since(5),
	},
}

// PutRotation begins or continues a rotation, unless the row has another serial than After.
// The join tokens and the first admin's password change together with it.
type PutRotation struct {
	After    uint64        `cbor:"1,keyasint,omitempty"`
	Rotation dcos.Rotation `cbor:"2,keyasint"`
	What     string        `cbor:"3,keyasint,omitempty"` // for the audit
}

// NoteKeyWaits records what holds up the rotation with a serial.
type NoteKeyWaits struct {
	Serial  uint64        `cbor:"1,keyasint"`
	Waiting dcos.KeyWaits `cbor:"2,keyasint"`
}

func (PutRotation) isCommand()  {}
func (NoteKeyWaits) isCommand() {}

// Rotation returns the newest rotation of the cluster's keys. It is zero if there was none.
func (v View) Rotation() dcos.Rotation {
	if r, ok := rotationRows.in(v.t).Get(rotationKey); ok {
		return *r
	}
	return dcos.Rotation{}
}

var errRotationMoved = fmt.Errorf("%w: the rotation of the keys has just moved on: try again", dcos.ErrConflict)

func (x *txn) putRotation(c PutRotation) error {
	v := View{x.t}
	old, r := v.Rotation(), c.Rotation
	switch {
	case c.After != old.Serial:
		return errRotationMoved
	case r.Serial <= old.Serial || r.Generation < max(old.Generation, 1) || r.CA == "" || r.Step < dcos.KeysTrust || r.Step > dcos.KeysDone:
		return fmt.Errorf("%w: step %d of rotation %d with serial %d", dcos.ErrInvalid, r.Step, r.Generation, r.Serial)
	}
	if r.CA != old.CA && r.Secret != nil {
		if err := x.admitSecret(r.Secret); err != nil {
			return err
		}
	}
	if r.Step >= dcos.KeysRetire && (r.CA != old.CA || old.Step < dcos.KeysRetire) {
		for _, t := range slices.Collect(v.Tokens()) {
			if r.Secret == nil || !slices.ContainsFunc(r.Secret.Tokens, func(k dcos.JoinToken) bool { return k.ID == t.ID }) {
				tokenRows.remove(x, t.ID)
			}
		}
	}
	if r.Services != old.Services {
		x.wakeCertifiedServices()
	}
	if r.Step == dcos.KeysDone {
		x.auditOwn("rotate-keys", "done")
	}
	rotationRows.put(x, &r)
	return nil
}

func (x *txn) admitSecret(l *dcos.SecretLogins) error {
	for _, t := range l.Tokens {
		if err := t.Check(); err != nil {
			return err
		}
	}
	for _, t := range l.Tokens {
		t.CreatedAt = x.t.time
		tokenRows.put(x, &t)
	}
	if old, ok := (View{x.t}).User(dcos.FirstAdmin); ok && l.Replaces(old) {
		u := *old
		u.PasswordHash = l.AdminHash // its logins end with the key that has signed them
		userRows.put(x, &u)
	}
	return nil
}

// wakeCertifiedServices changes the rows of the services that have certificates, so that the
// scheduler looks at them.
func (x *txn) wakeCertifiedServices() {
	for _, old := range slices.Collect(View{x.t}.Services()) {
		if old.Certificates != nil {
			s := *old
			s.Revision++
			serviceRows.put(x, &s)
		}
	}
}

func (x *txn) noteKeyWaits(c NoteKeyWaits) error {
	r := View{x.t}.Rotation()
	if r.Serial != c.Serial || !r.UnderWay() {
		return errRotationMoved
	}
	r.Waiting = c.Waiting
	rotationRows.put(x, &r)
	return nil
}
