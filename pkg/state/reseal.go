package state

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// SealedValue is a sealed value and the row that has it.
type SealedValue struct {
	Table Table  `cbor:"1,keyasint"`
	Key   string `cbor:"2,keyasint"`
	Bytes []byte `cbor:"3,keyasint"`
}

// Reseal replaces a sealed value by the same one under a newer key. That makes no new version
// and restarts nothing. If the row does not have the value any more, it does nothing.
type Reseal struct {
	Old SealedValue `cbor:"1,keyasint"`
	New []byte      `cbor:"2,keyasint"`
}

func (Reseal) isCommand() {}

// resealable lists the tables whose values a rotation seals anew. Those of other tables keep their
// key until they are written again.
var resealable = []sealedTable{
	sealedIn(secretRows, func(s *dcos.Secret) (out []*[]byte) {
		s.Versions = slices.Clone(s.Versions)
		for i := range s.Versions {
			out = append(out, &s.Versions[i].Sealed)
		}
		return out
	}),
	sealedIn(certificateRows, func(c *dcos.Certificate) []*[]byte { return []*[]byte{&c.SealedKey} }),
	sealedIn(issuerRows, func(i *dcos.Issuer) []*[]byte { return []*[]byte{&i.SealedKey} }),
	sealedIn(receiverRows, func(r *dcos.Receiver) []*[]byte { return []*[]byte{&r.Sealed} }),
}

// resealableSince5 continues resealable from feature level 5 on.
var resealableSince5 = []sealedTable{
	sealedIn(recoveryKeyRows, func(k *dcos.RecoveryKey) []*[]byte { return []*[]byte{&k.Sealed} }),
	sealedIn(repositoryRows, func(r *dcos.Repository) []*[]byte { return []*[]byte{&r.Sealed} }),
	sealedIn(issuerRows, func(i *dcos.Issuer) []*[]byte {
		if i.Former == nil {
			return []*[]byte{&i.SealedBinding}
		}
		i.Former = new(*i.Former)
		return []*[]byte{&i.SealedBinding, &i.Former.SealedKey, &i.Former.SealedBinding}
	}),
}

func (t *tables) sealedTables() []sealedTable {
	if t.level() < 5 {
		return slices.Clone(resealable)
	}
	return slices.Concat(resealable, resealableSince5)
}

type sealedTable struct {
	table   Table
	list    func(*tables) []SealedValue
	replace func(*txn, Reseal)
}

// sealedIn describes a table. fields gets a shallow copy of a row, and returns fields that may be set.
func sealedIn[T any](p plain[T], fields func(*T) []*[]byte) sealedTable {
	return sealedTable{
		table: p.table,
		list: func(t *tables) (out []SealedValue) {
			for row := range p.in(t).All() {
				for _, f := range fields(new(*row)) {
					if len(*f) > 0 {
						out = append(out, SealedValue{p.table, p.key(row), *f})
					}
				}
			}
			return out
		},
		replace: func(x *txn, c Reseal) {
			old, ok := p.in(x.t).Get(c.Old.Key)
			if !ok {
				return
			}
			row := *old
			for _, f := range fields(&row) {
				if bytes.Equal(*f, c.Old.Bytes) {
					*f = c.New
				}
			}
			p.put(x, &row)
		},
	}
}

// Resealable returns the values that ResealWithCopies can replace, or Reseal below feature level 5.
// There it leaves out those of which a service has a copy, since the service would take other bytes
// for another password, and restart.
func (v View) Resealable() (out []SealedValue) {
	for _, t := range v.t.sealedTables() {
		out = append(out, t.list(v.t)...)
	}
	if v.t.level() >= 5 {
		return v.t.appendCopies(out)
	}
	copied := map[string]bool{}
	for c := range serviceConfigRows.in(v.t).All() {
		for _, option := range c.Secrets {
			_, sealed, _ := dcos.SplitOption(option)
			copied[string(sealed)] = true
		}
	}
	return slices.DeleteFunc(out, func(s SealedValue) bool { return copied[string(s.Bytes)] })
}

func (x *txn) reseal(c Reseal) error {
	found := slices.DeleteFunc(x.t.sealedTables(), func(t sealedTable) bool { return t.table != c.Old.Table })
	if len(found) == 0 || len(c.New) != len(c.Old.Bytes) {
		return fmt.Errorf("%w: reseal %d bytes of table %d as %d", dcos.ErrInvalid, len(c.Old.Bytes), c.Old.Table, len(c.New))
	}
	for _, t := range found {
		t.replace(x, c)
	}
	return nil
}
