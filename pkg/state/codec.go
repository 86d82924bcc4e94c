package state

import (
	"fmt"
	"reflect"

	"github.com/fxamacker/cbor/v2"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// All applies its commands atomically: if one of them fails, none has an
// effect. Installing a package uses it for PutApp and PutPackage.
type All struct {
	Commands []Command
}

func (All) isCommand() {}

// commandWire is a command in the log.
type commandWire struct {
	_      struct{} `cbor:",toarray"`
	Number uint64
	Body   cbor.RawMessage
}

func encodeCommands(cmds []Command, nested bool) (out []commandWire, level uint64, err error) {
	level = 1
	for _, c := range cmds {
		kind, ok := byType[reflect.TypeOf(c)]
		if !ok {
			return nil, 0, fmt.Errorf("%w: %T is not a command", dcos.ErrInvalid, c)
		}
		var body any = c
		if all, ok := c.(All); ok {
			if nested {
				return nil, 0, fmt.Errorf("%w: all within all", dcos.ErrInvalid)
			}
			inner, l, err := encodeCommands(all.Commands, true)
			if err != nil {
				return nil, 0, err
			}
			body, level = inner, max(level, l)
		}
		b, err := encMode.Marshal(body)
		if err != nil {
			return nil, 0, fmt.Errorf("%w: encode %s: %w", dcos.ErrInvalid, kind.name, err)
		}
		needs, _ := requiredLevel(c)
		out, level = append(out, commandWire{Number: kind.number, Body: b}), max(level, needs)
	}
	return out, level, nil
}

// decodeCommands fails if this build does not know a command. The process must
// then stop.
func decodeCommands(in []commandWire, nested bool) ([]Command, error) {
	out := make([]Command, 0, len(in))
	for i, w := range in {
		c, err := decodeCommand(w, nested)
		if err != nil {
			return nil, fmt.Errorf("command %d: %w", i, err)
		}
		out = append(out, c)
	}
	return out, nil
}

func decodeCommand(w commandWire, nested bool) (Command, error) {
	kind, ok := byNumber[w.Number]
	switch {
	case !ok:
		return nil, fmt.Errorf("%w: command number %d is not known to this build (%s): install the version that the other masters run",
			dcos.ErrInvalid, w.Number, config.Version)
	case w.Number != allNumber:
		c, err := kind.decode(w.Body)
		if err != nil {
			return nil, fmt.Errorf("%w: decode %s: %w", dcos.ErrInvalid, kind.name, err)
		}
		return c, nil
	case nested:
		return nil, fmt.Errorf("%w: all within all", dcos.ErrInvalid)
	}
	var inner []commandWire
	if err := decMode.Unmarshal(w.Body, &inner); err != nil {
		return nil, fmt.Errorf("%w: decode all: %w", dcos.ErrInvalid, err)
	}
	cmds, err := decodeCommands(inner, true)
	return All{Commands: cmds}, err
}

// Limits of the decoder. EncodeProposal refuses proposals that exceed them, so
// that no leader can commit an entry that stops its followers.
const (
	maxNesting  = 16
	maxElements = 1 << 17
	maxPairs    = 1 << 16
)

var (
	encMode = must(cbor.CoreDetEncOptions().EncMode())
	decMode = must(cbor.DecOptions{
		DupMapKey:         cbor.DupMapKeyEnforcedAPF,
		IndefLength:       cbor.IndefLengthForbidden,
		TagsMd:            cbor.TagsForbidden,
		ExtraReturnErrors: cbor.ExtraDecErrorUnknownField,
		// Strings come from programs, which may write any bytes.
		UTF8:             cbor.UTF8DecodeInvalid,
		MaxNestedLevels:  maxNesting,
		MaxArrayElements: maxElements,
		MaxMapPairs:      maxPairs,
	}.DecMode())
)

// must panics if options that are fixed at compile time are wrong.
func must[T any](v T, err error) T {
	if err != nil {
		panic("state: codec options: " + err.Error())
	}
	return v
}

// encodeRow encodes a row as in snapshots. It cannot fail, because rows are
// plain values that the same codec has decoded.
func encodeRow(row any) []byte {
	if r, ok := row.(*AppRow); ok {
		row = r.wire()
	}
	b, err := encMode.Marshal(row)
	if err != nil {
		panic("state: a row cannot be encoded: " + err.Error())
	}
	return b
}

// appendRowTo appends a row to b as encodeRow encodes it.
func appendRowTo(b []byte, row any) []byte {
	if k, ok := row.(*dcos.Task); ok {
		if b, ok := dcos.AppendTask(b, k); ok {
			return b
		}
	}
	return append(b, encodeRow(row)...)
}

func decodeRow[T any](body []byte) (*T, error) {
	row := new(T)
	return row, decMode.Unmarshal(body, row)
}

// appendRow adds a row whose key must be the highest of its table.
func appendRow[T any](to *table[T], key string, row *T) error {
	if last, _, ok := to.Max(); key == "" || ok && key <= last {
		return fmt.Errorf("key %q is not valid or not in order", key)
	}
	to.Load(key, row)
	return nil
}
