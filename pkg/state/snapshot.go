package state

import (
	"fmt"
	"io"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/rowfile"
)

// A snapshot is a file of package rowfile: a header, followed by the rows of all
// objects in CBOR, each table in the order of its keys.
const (
	snapshotMagic  = "dcos state 1\n"
	snapshotFormat = 1
)

// snapshotHeader is the first frame.
type snapshotHeader struct {
	Format uint64      `cbor:"1,keyasint"`
	Level  uint64      `cbor:"2,keyasint"` // feature level needed to read it
	Index  dcos.Index  `cbor:"3,keyasint"`
	Time   dcos.Time   `cbor:"4,keyasint"`
	Rows   uint64      `cbor:"5,keyasint"`
	Sum    rowfile.Sum `cbor:"6,keyasint"`
}

// WriteSnapshot writes the state of the view. The store may apply entries at
// the same time.
func (v View) WriteSnapshot(to io.Writer) error {
	t := v.t
	header := snapshotHeader{Format: snapshotFormat, Level: t.level(), Index: t.index, Time: t.time, Sum: t.sum}
	for _, o := range objects {
		header.Rows += uint64(o.rows.count(t))
	}
	w := rowfile.NewWriter(to, snapshotMagic)
	w.Frame(encodeRow(header))
	for _, o := range objects {
		o.rows.scan(t, func(key string, row any) bool {
			return w.Row(uint8(o.rows.table), key, func(b []byte) []byte { return appendRowTo(b, row) })
		})
	}
	if err := w.Close(); err != nil {
		return fmt.Errorf("write snapshot at index %d: %w", t.index, err)
	}
	return nil
}

// errDamaged is wrapped by all errors about the contents of a snapshot.
var errDamaged = fmt.Errorf("%w: snapshot is damaged", dcos.ErrInvalid)

// Restore reads a snapshot and verifies its checksum and its rows. It returns
// either the complete state or an error that says what is wrong.
func Restore(from io.Reader) (*Store, error) {
	r, err := rowfile.NewReader(from, snapshotMagic, errDamaged)
	if err != nil {
		return nil, fmt.Errorf("restore: %w", err)
	}
	header, err := readHeader(r)
	if err != nil {
		return nil, fmt.Errorf("restore: %w", err)
	}
	t := newTables()
	t.index, t.time, t.texts = header.Index, header.Time, dcos.Interner{}
	if err := readRows(r, t, header); err != nil {
		return nil, fmt.Errorf("restore index %d: %w", header.Index, err)
	}
	for n := range t.nodes.All() {
		t.updateOvercommitted(n.ID)
		t.reindexNode(nil, n)
	}
	t.texts = nil
	return newStore(t), nil
}

func readHeader(r *rowfile.Reader) (snapshotHeader, error) {
	var h snapshotHeader
	frame, err := r.Frame()
	if err != nil {
		return h, err
	}
	if err := decMode.Unmarshal(frame, &h); err != nil {
		return h, r.Damage("header: %w", err)
	}
	if err := checkLevel(h.Level); err != nil {
		return h, err
	}
	switch {
	case h.Format != snapshotFormat:
		return h, r.Damage("format %d, expected %d", h.Format, snapshotFormat)
	case h.Time < 0 || h.Time > maxTime:
		return h, r.Damage("time %d", int64(h.Time))
	}
	return h, nil
}

// readRows reads the rows after the header and compares their number and hash
// with it.
func readRows(r *rowfile.Reader, t *tables, h snapshotHeader) error {
	at, count := 0, uint64(0)
	sums := newHasher()
	for {
		frame, err := r.Frame()
		if err != nil {
			return err
		}
		if len(frame) == 0 {
			break
		}
		table, key, body, err := rowfile.SplitRow(frame)
		for at < len(objects) && objects[at].rows.table != Table(table) {
			at++
		}
		if at == len(objects) {
			return r.Damage("row of table %d, which is not known or not in order", table)
		}
		kind := objects[at].rows
		var row any
		if err == nil {
			row, err = kind.read(t, key, body)
		}
		if err != nil {
			return r.Damage("%s row: %w", kind.name, err)
		}
		sums.Use(t.hashFunction()) // the row of the cluster is the first one
		t.sum.Add(sums.Of(table, row))
		count++
	}
	if err := r.Close(); err != nil {
		return err
	}
	if count != h.Rows || t.sum != h.Sum {
		return r.Damage("%d rows with hash %x, the header says %d with %x", count, t.sum.Lo, h.Rows, h.Sum.Lo)
	}
	return nil
}

// newHasher returns a hasher of rows. Tasks are by far the most frequent rows
// and have their own encoding; all others are encoded as in snapshots.
func newHasher() *rowfile.Hasher {
	return &rowfile.Hasher{Append: func(b []byte, row any) []byte {
		switch t := row.(type) {
		case *dcos.Task:
			return dcos.AppendTaskHash(b, t)
		case *dcos.FrameworkTask:
			return t.AppendHash(b)
		}
		return append(b, encodeRow(row)...)
	}}
}
