package state

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// ResealWithCopies is Reseal for several values, and for all their copies in definitions. What had
// equal bytes before has equal bytes afterwards, so no service sees a change. A value that is only in
// definitions has TableServiceConfigs or TableFrameworkTasks, and no key.
type ResealWithCopies struct {
	Values []Reseal `cbor:"1,keyasint"`
}

func (ResealWithCopies) isCommand() {}

// swap returns the new bytes of a value, or nil if it stays. Its methods change nothing: they
// return their argument itself, or a changed copy.
type swap func(SealedValue) []byte

// option returns nil if a secret option of a service stays.
func (s swap) option(old []byte) []byte {
	id, sealed, named := dcos.SplitOption(old)
	if !named {
		return s(SealedValue{Table: TableServiceConfigs, Bytes: old})
	}
	if next := s(SealedValue{TableSecrets, string(id), sealed}); next != nil {
		return slices.Concat(bytes.TrimSuffix(old, sealed), next)
	}
	return nil
}

func (s swap) config(c *dcos.ServiceConfig) *dcos.ServiceConfig {
	if c == nil {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(c.Secrets)) {
		if next := s.option(c.Secrets[key]); next != nil {
			c = new(*c)
			c.Secrets = maps.Clone(c.Secrets)
			c.Secrets[key] = next
		}
	}
	return c
}

// passwords takes the values that were made for a service. Those that are no passwords do not open, and stay.
func (s swap) passwords(values map[string]string) (_ map[string]string, changed bool) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		sealed, err := base64.StdEncoding.DecodeString(values[name])
		if err != nil {
			continue
		}
		if next := s(SealedValue{Table: TableServiceConfigs, Bytes: sealed}); next != nil {
			values, changed = maps.Clone(values), true
			values[name] = base64.StdEncoding.EncodeToString(next)
		}
	}
	return values, changed
}

func (s swap) definition(old Definition) (d Definition, changed bool) {
	d = old
	d.Service = s.config(old.Service)
	d.Values, changed = s.passwords(old.Values)
	return d, changed || d.Service != old.Service
}

func (s swap) files(files []dcos.File) (_ []dcos.File, changed bool) {
	for i := range files {
		for j, part := range files[i].Parts {
			if next := s.option(part.Secret); next != nil {
				files, changed = slices.Clone(files), true
				files[i].Parts = slices.Clone(files[i].Parts)
				files[i].Parts[j].Secret = next
			}
		}
	}
	return files, changed
}

func (s swap) app(a *dcos.App) *dcos.App {
	for _, key := range slices.Sorted(maps.Keys(a.Secrets)) {
		ref := a.Secrets[key]
		sealed, _ := base64.StdEncoding.DecodeString(ref.Sealed) // what is damaged does not open, and stays
		if next := s(SealedValue{Table: TableFrameworkTasks, Bytes: sealed}); next != nil {
			a, ref.Sealed = new(*a), base64.StdEncoding.EncodeToString(next)
			a.Secrets = maps.Clone(a.Secrets)
			a.Secrets[key] = ref
		}
	}
	for i := 0; a.Pod != nil && i < len(a.Pod.Containers); i++ {
		if files, changed := s.files(a.Pod.Containers[i].Files); changed {
			a = new(*a)
			a.Pod = new(*a.Pod)
			a.Pod.Containers = slices.Clone(a.Pod.Containers)
			a.Pod.Containers[i].Files = files
		}
	}
	return a
}

// swapCopies asks s about the sealed values of all definitions, and returns the writes that follow.
func (t *tables) swapCopies(s swap) (writes []func(*txn)) {
	for c := range serviceConfigRows.in(t).All() {
		if next := s.config(c); next != c {
			writes = append(writes, func(x *txn) { x.replaceConfig(next) })
		}
	}
	for row := range serviceRows.in(t).All() {
		if next, changed := s.passwords(row.Values); changed {
			writes = append(writes, func(x *txn) { x.replacePasswords(row.ID, next) })
		}
	}
	for a := range t.versions.Scan {
		if next := s.app(a); next != a {
			writes = append(writes, func(x *txn) { x.replaceVersion(a, next) })
		}
	}
	for a := range groupActionRows.in(t).All() {
		put, newPut := s.definition(a.Put)
		if before, newBefore := s.definition(a.Before); newPut || newBefore {
			next := *a
			next.Put, next.Before = put, before
			writes = append(writes, func(x *txn) { groupActionRows.put(x, &next) })
		}
	}
	for m := range frameworkTaskRows.in(t).All() {
		if sealed := s(SealedValue{Table: TableFrameworkTasks, Bytes: m.Sealed}); sealed != nil {
			next := *m
			next.Sealed = sealed
			writes = append(writes, func(x *txn) { x.setFrameworkTask(m, &next) })
		}
	}
	return writes
}

// replaceConfig also raises the service's revision, which refuses what was rendered from the old bytes.
func (x *txn) replaceConfig(c *dcos.ServiceConfig) {
	serviceConfigRows.put(x, c)
	if s, ok := serviceRows.in(x.t).Get(string(c.Service)); ok {
		s = new(*s)
		s.Revision++
		serviceRows.put(x, s)
	}
}

// replacePasswords is replaceConfig for the values that were made at a service's installation.
func (x *txn) replacePasswords(id dcos.AppID, values map[string]string) {
	old, _ := serviceRows.in(x.t).Get(string(id)) // resealing removes no service
	s := *old
	s.Values, s.Revision = values, s.Revision+1
	serviceRows.put(x, &s)
}

func (x *txn) replaceVersion(old, a *dcos.App) {
	x.t.versions.Set(a)
	x.recordChange(TableVersions, versionKey(a), old, a)
	if row, ok := x.t.apps.Get(string(a.ID)); ok && row.App.Version == a.Version {
		next := *row
		next.App = a
		x.setAppRow(row, &next)
	}
}

// appendCopies appends the values of definitions that a list lacks.
func (t *tables) appendCopies(list []SealedValue) []SealedValue {
	listed := map[string]bool{"": true}
	for _, s := range list {
		listed[string(s.Bytes)] = true
	}
	t.swapCopies(func(s SealedValue) []byte {
		if !listed[string(s.Bytes)] {
			list, listed[string(s.Bytes)] = append(list, s), true
		}
		return nil
	})
	return list
}

func (x *txn) resealWithCopies(c ResealWithCopies) error {
	next := map[string][]byte{}
	for _, r := range c.Values {
		if len(r.New) == 0 || len(r.New) != len(r.Old.Bytes) {
			return fmt.Errorf("%w: reseal %d bytes as %d", dcos.ErrInvalid, len(r.Old.Bytes), len(r.New))
		}
		next[string(r.Old.Bytes)] = r.New
	}
	for _, t := range x.t.sealedTables() {
		for _, r := range c.Values {
			if t.table == r.Old.Table {
				t.replace(x, Reseal{r.Old, next[string(r.Old.Bytes)]}) // a restored value is listed twice
			}
		}
	}
	for _, write := range x.t.swapCopies(func(s SealedValue) []byte { return next[string(s.Bytes)] }) {
		write(x)
	}
	return nil
}
