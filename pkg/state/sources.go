package state

import (
	"fmt"
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableOrigins holds for each thing that `dcos apply` has made the source of its definition.
const TableOrigins Table = 34

// The limits of origins.
const (
	MaxSourceName = 200 // of a name, and of a place
	maxOrigins    = 200_000
)

// environmentLevel is the feature level of environments.
const environmentLevel = 5

// KindSecret is the kind of a secret's origin. No action has it.
const KindSecret Kind = "secret"

var originRows = plain[Made]{table: TableOrigins, name: "origins", key: func(m *Made) string { return m.Target.String() }}

var originObject = object{
	rows: originRows.kind(),
	commands: []*command{
		define(215, "record-source", (*txn).recordSource, func(c RecordSource) string { return c.Source.Name }).since(groupLevel),
	},
}

// Source identifies a folder or a file of definitions.
type Source struct {
	Name  string `cbor:"1,keyasint"`
	Place string `cbor:"2,keyasint,omitempty"` // tells sources of one name apart
	// Environment tells copies of one application apart.
	Environment string `cbor:"708,keyasint,omitempty" json:",omitempty" since:"5"`
}

// Made tells which source has made a thing, or is about to. The row goes when an app or a job is
// removed, and when anything but that source's deployment creates it: it never outlives the
// identity of what pruning may remove.
type Made struct {
	Target Target    `cbor:"1,keyasint"`
	Source Source    `cbor:"2,keyasint"`
	At     dcos.Time `cbor:"3,keyasint"`
	// Expires is when the thing is removed, or 0.
	Expires dcos.Time `cbor:"709,keyasint,omitempty" json:",omitempty" since:"5"`
}

// RecordSource records what a source has made. It stands in one All before the group deployment
// that makes it.
type RecordSource struct {
	Source Source   `cbor:"1,keyasint"`
	Made   []Target `cbor:"2,keyasint,omitempty"`
	// Pruned are the rows of what that deployment removes, and Gone those of things that do not exist.
	// The command fails with ErrOutdated unless all of them are as given.
	Pruned []Made `cbor:"3,keyasint,omitempty"`
	Gone   []Made `cbor:"4,keyasint,omitempty"`
	// Expires is for the rows of Made, and for Renewed, which must be as given too.
	Expires dcos.Time `cbor:"709,keyasint,omitempty" since:"5"`
	Renewed []Made    `cbor:"708,keyasint,omitempty" since:"5"`
}

func (RecordSource) isCommand() {}

// MadeBy returns the origin of a thing.
func (v View) MadeBy(t Target) (*Made, bool) { return lookUp(v, originRows.in(v.t), t.String()) }

// Origins yields the origins of all things, by kind and id.
func (v View) Origins() iter.Seq[*Made] { return visible(v, originRows.in(v.t).All()) }

func (x *txn) recordSource(c RecordSource) error {
	if s := c.Source; s.Name == "" || max(len(s.Name), len(s.Place), len(s.Environment)) > MaxSourceName {
		return fmt.Errorf("%w: a source needs a name, and that and its place have at most %d bytes", dcos.ErrInvalid, MaxSourceName)
	}
	for _, rows := range [][]Made{c.Pruned, c.Gone, c.Renewed} {
		for _, seen := range rows {
			if now, ok := (View{x.t}).MadeBy(seen.Target); !ok || *now != seen {
				return fmt.Errorf("%w: %s has another origin now: try again", ErrOutdated, seen.Target)
			}
		}
	}
	if originRows.in(x.t).Len()+len(c.Made)-len(c.Gone) > maxOrigins {
		return fmt.Errorf("%w: the cluster remembers the sources of %d things, which is the most: remove some", dcos.ErrExhausted, maxOrigins)
	}
	for _, m := range c.Gone {
		originRows.remove(x, m.Target.String())
	}
	for _, t := range c.Made {
		originRows.put(x, &Made{Target: t, Source: c.Source, At: x.t.time, Expires: c.Expires})
	}
	for _, m := range c.Renewed {
		m.Expires = c.Expires
		originRows.put(x, &m)
	}
	return nil
}

// noteExistence keeps the origin of an app or a job true when it has come to exist, or has ceased to.
func (x *txn) noteExistence(t Target, exists bool) {
	if originRows.in(x.t).Len() == 0 {
		return
	}
	if m, ok := (View{x.t}).MadeBy(t); ok && (!exists || x.group == nil || x.group.StartedAt != m.At) {
		originRows.remove(x, t.String())
	}
}
