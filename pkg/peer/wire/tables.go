package wire

import (
	"bytes"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func encodeTables(e *encoder, m Tables) {
	e.uint(1, uint64(m.Index))
	for _, u := range m.Updates {
		e.b = protowire.AppendBytes(protowire.AppendTag(e.b, 2, protowire.BytesType), u)
	}
}

func (d *decoder) tables(f field) (Msg, error) {
	var m Tables
	err := d.each(f.b, func(f field) error {
		switch f.num {
		case 1:
			m.Index = dcos.Index(f.u)
		case 2:
			m.Updates = append(m.Updates, append([]byte(nil), f.b...))
			return d.count()
		}
		return nil
	})
	return m, err
}

func (d *decoder) tableReport(f field) (Msg, error) {
	var m TableReport
	err := d.each(f.b, func(f field) error {
		if f.num == 1 && len(f.b) > 0 {
			m.Body = bytes.Clone(f.b)
		}
		return nil
	})
	return m, err
}
